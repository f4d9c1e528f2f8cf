import type { Signal } from '@preact/signals';

/** Shows a row of buttons of which one is pressed. */
export function Choice<Key extends string>(props: {
  readonly label: string;
  readonly chosen: Signal<Key>;
  readonly names: Readonly<Record<Key, string>>;
}) {
  const { label, chosen, names } = props;
  return (
    <div class="one-of" role="group" aria-label={label}>
      {(Object.keys(names) as Key[]).map((key) => (
        <button key={key} type="button" aria-pressed={key === chosen.value} onClick={() => (chosen.value = key)}>
          {names[key]}
        </button>
      ))}
    </div>
  );
}
