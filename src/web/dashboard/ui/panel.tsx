import { createContext, type ComponentChildren } from 'preact';
import { useContext, useId } from 'preact/hooks';

/** Where this is true, a panel shows only its title until the reader unfolds it. */
export const FoldedPanels = createContext(false);

/** Shows a part of a page with its title. */
export function Panel(props: {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly class?: string;
  readonly id?: string;
  readonly children: ComponentChildren;
}) {
  const id = useId();
  const isFolded = useContext(FoldedPanels);
  const title = <h2 id={id}>{props.title}</h2>;
  return (
    <section id={props.id} class={`panel ${props.class ?? ''}`} aria-labelledby={id}>
      {isFolded ? (
        <details class="folded">
          <summary>{title}</summary>
          {props.aside && <header>{props.aside}</header>}
          {props.children}
        </details>
      ) : (
        <>
          <header>
            {title}
            {props.aside}
          </header>
          {props.children}
        </>
      )}
    </section>
  );
}

/** The title of a column. For a column of numbers it is aligned to the right. */
export type ColumnTitle = string | { readonly number: string };

/** Shows a table. If it is wider than the page it scrolls by itself, also with the keyboard. */
export function Table(props: {
  readonly label: string;
  readonly head: readonly ColumnTitle[];
  /** On a phone, each row becomes a card whose cells carry the titles of their columns. */
  readonly hasCards?: boolean;
  readonly children: ComponentChildren;
}) {
  const titles = props.head.map((title) => (typeof title === 'string' ? title : title.number));
  const style = Object.fromEntries(titles.map((title, index) => [`--title-${index + 1}`, JSON.stringify(title)]));
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- what scrolls must be reachable by keyboard
    <div class="table" role="group" aria-label={props.label} tabIndex={0}>
      <table {...(props.hasCards && { class: 'cards', style })}>
        <thead>
          <tr>
            {props.head.map((title, index) => (
              <th key={index} scope="col" class={typeof title === 'string' ? undefined : 'number'}>
                {titles[index]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </div>
  );
}

/** Shows names with their values. Names without a value are left out. */
export function Facts({ pairs }: { readonly pairs: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="facts">
      {Object.entries(pairs).map(
        ([name, value]) =>
          value !== undefined &&
          value !== '' && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
