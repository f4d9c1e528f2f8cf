/** Tells the ways out of a state in words, the usual one first. */
import type { LaidOutChart, LaidOutLink } from '../../../statechart/laid-out.ts';
import type { ChartTransition } from '../../../statechart/model.ts';
import { groupBy } from '../../../statechart/transitions.ts';
import { told } from './told.ts';
import { isBelow, isWithin } from './tree.ts';
import { isUnusual } from './unusual.ts';

/** `next` has the ids of the transitions that can come next, in any region. */
export function waysFrom(chart: LaidOutChart, state: string, next: ReadonlySet<string>): string[] {
  const links = chart.views.flatMap((view) => view.links);
  const idsOn = (some: readonly LaidOutLink[]): string[] =>
    some.flatMap(({ reasons }) => reasons.flatMap(({ transitions }) => transitions));
  const awaited = idsOn(links.filter(({ isRepeated, from }) => isRepeated && from === state));
  const main = idsOn(links.filter(({ isMain }) => isMain));
  const rank = (transition: ChartTransition): number => {
    const { id, source, targets } = transition;
    if (awaited.includes(id)) return 0;
    if (isUnusual(transition)) return 3;
    const isInner = targets.some((target) => isBelow(target, source.split('.', 3).join('.')));
    if (main.includes(id)) return 1;
    return isInner && transition.event !== 'fundingSpent' ? 0 : 2;
  };
  const all = chart.transitions.filter(({ id, source }) => next.has(id) && isWithin(state, source));
  // The picture hides a state's own arrows while it is folded. It always shows those that apply everywhere.
  const own = all
    .filter(({ id, source, targets }) => awaited.includes(id) || !targets.some((target) => isBelow(target, source)))
    .toSorted((a, b) => rank(a) - rank(b) || b.source.length - a.source.length);
  // A way into another compound state is named after that state, as the folded picture shows it.
  const goalOf = ({ targets: [to = ''] }: ChartTransition): string =>
    chart.nodes.find(({ id }) => id === to || (isBelow(to, id) && !isWithin(state, id)))?.title ?? to;
  const ways = groupBy(own, goalOf).map((alike) => {
    const reasons = groupBy(alike, ({ event, id }) => event || id).map(([first]) => told(first));
    return `${[...new Set(reasons)].join(' or ')} → ${goalOf(alike[0])}`;
  });
  return all.length > own.length ? [...ways, 'an arrow that leaves any state'] : ways;
}
