/**
 * Finds the transitions that a machine took for one event. A journal holds only the states before and after it, and the
 * machine may have passed through others. So this searches the chart for the way between them that best fits the event.
 */
import type { StateValue } from '../../../../api/fields.ts';
import type { ChartTransition } from '../../../statechart/model.ts';
import { activeStates } from './active.ts';
import { firstLeaves, isBelow, isWithin, type Tree } from './tree.ts';

/** The machine was in this state, and then got this event. */
export interface Step {
  readonly before: StateValue;
  readonly event: string;
  /** The machine may also have got these events within the step, from itself. */
  readonly others: readonly string[];
}

export interface Hop {
  readonly transition: ChartTransition;
  /** The transition's source. For one that leads from anywhere in a state, it is where the machine was. */
  readonly from: string;
  readonly to: string;
}

interface Way {
  readonly at: string;
  readonly cost: number;
  readonly hops: readonly Hop[];
}

/** Returns the hops of all regions, those of one region in their order. */
export function takenHops(tree: Tree, step: Step, after: StateValue): Hop[] {
  const leavesOf = (value: StateValue): Tree['nodes'] => {
    const active = activeStates(tree.nodes, value);
    return tree.nodes.filter(({ id, type }) => active.has(id) && (type === 'atomic' || type === 'final'));
  };
  const was = leavesOf(step.before).map(({ id }) => id);
  const hops = leavesOf(after).flatMap(({ id }) => (was.includes(id) ? [] : cheapestWay(tree, was, id, step)));
  return [...new Map(hops.map((hop) => [`${hop.transition.id} ${hop.to}`, hop])).values()];
}

/** Dijkstra's search goes from any of the states `starts` to `goal`. It finds no hop if the chart has no such way. */
function cheapestWay(
  { nodes, transitions }: Tree,
  starts: readonly string[],
  goal: string,
  step: Step,
): readonly Hop[] {
  const open: Way[] = starts.map((at) => ({ at, cost: 0, hops: [] }));
  const done = new Set<string>();
  for (let way = open.shift(); way !== undefined; way = open.sort((a, b) => a.cost - b.cost).shift()) {
    const { at, cost, hops } = way;
    if (at === goal) return hops;
    if (done.has(at)) continue;
    done.add(at);
    for (const transition of transitions.filter(({ source }) => isWithin(at, source))) {
      const added = costOf(transition, step, hops.length === 0);
      if (added === undefined) continue;
      for (const target of nodes.filter(({ id }) => transition.targets.includes(id))) {
        const hop = { transition, from: isBelow(target.id, transition.source) ? at : transition.source, to: target.id };
        const next = { cost: cost + added, hops: [...hops, hop] };
        open.push(...firstLeaves(nodes, target).map(({ id }) => ({ at: id, ...next })));
      }
    }
  }
  return [];
}

/** The step's event is the best reason for a first hop. Returns undefined if the step cannot take the transition. */
function costOf({ event, isAlways }: ChartTransition, step: Step, isFirst: boolean): number | undefined {
  if (event === step.event) return isFirst ? 1 : 20;
  if (isAlways || event === 'onDone') return 2;
  return step.others.includes(event) ? 20 : undefined;
}
