import { splitCitation } from '../../../statechart/bolt-links.ts';
import type { LaidOutChart, TitledState } from '../../../statechart/laid-out.ts';
import { codeOf } from '../../../statechart/transitions.ts';
import { Explained } from './explained.tsx';
import { toldHop, type Hop } from './told.ts';
import { isWithin } from './tree.ts';
import { waysFrom } from './ways.ts';

/** Returns a state's title after those of the states around it: `Lifecycle › Opening › Peer must accept`. */
export const titlePath = (nodes: readonly TitledState[], state: TitledState): string =>
  nodes
    .filter(({ id, path }) => path.length > 0 && isWithin(state.id, id))
    .map(({ title }) => title)
    .join(' › ') || state.title;

/** Explains a state of a chart in words, with its id and a link to its section of the BOLTs. */
export function StateText(props: {
  readonly chart: LaidOutChart;
  readonly state: TitledState;
  readonly hops: readonly Hop[];
  readonly next: ReadonlySet<string>;
}) {
  const { chart, state, hops, next } = props;
  const titleOf = (id: string | undefined): string | undefined => chart.nodes.find((node) => node.id === id)?.title;
  const came = hops.findLast(({ to }) => isWithin(state.id, to));
  const ways = waysFrom(chart, state.id, next);
  const { text, link } = splitCitation(state.description ?? '');
  const code = [
    `id: ${state.path.join('.') || state.id}`,
    ...codeOf(state, chart),
    ...(state.tags.length > 0 ? [`tags: ${state.tags.join(', ')}`] : []),
  ];
  return (
    <>
      <p class="state-name">
        <strong>{titlePath(chart.nodes, state)}</strong>
        {link !== undefined && (
          <a href={link.url} target="_blank" rel="noreferrer">
            {link.label}
          </a>
        )}
      </p>
      {text !== '' && <Explained text={text} />}
      <p>
        {came && (
          <>
            <span class="muted">Just now:</span>{' '}
            {`${titleOf(came.from)} → ${titleOf(came.to)} (${toldHop(chart, came)}). `}
          </>
        )}
        {ways.length > 0 && (
          <>
            <span class="muted">Next:</span> {ways.join('; or ')}.
          </>
        )}
      </p>
      <details>
        <summary>Its id, events, guards and actions</summary>
        {code.map((line, at) => (
          <p key={at} class="mono">
            {line}
          </p>
        ))}
      </details>
    </>
  );
}
