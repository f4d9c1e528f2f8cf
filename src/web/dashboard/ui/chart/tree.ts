/** Answers how the states of a chart lie in each other. A state's id is its parent's id, a dot and its own name. */
import type { TitledState } from '../../../statechart/laid-out.ts';
import type { ChartTransition } from '../../../statechart/model.ts';

export type TreeState = Pick<TitledState, 'id' | 'path' | 'label' | 'type' | 'isInitial'>;

export interface Tree {
  /** The states, each before its substates. */
  readonly nodes: readonly TreeState[];
  readonly transitions: readonly ChartTransition[];
}

export const isLeaf = ({ type }: TreeState): boolean => type === 'atomic' || type === 'final';
export const isBelow = (id: string, ancestor: string): boolean => id.startsWith(`${ancestor}.`);
export const isWithin = (id: string, ancestor: string): boolean => id === ancestor || isBelow(id, ancestor);

/** Returns a state's substates, with the one that is entered first at the beginning. */
export function childrenOf<State extends TreeState>(nodes: readonly State[], parent: TreeState): State[] {
  return nodes
    .filter(({ id, path }) => isBelow(id, parent.id) && path.length === parent.path.length + 1)
    .toSorted((a, b) => Number(b.isInitial) - Number(a.isInitial));
}

/** Returns the innermost states in which a machine is when it has just entered `state`. */
export function firstLeaves(nodes: readonly TreeState[], state: TreeState): TreeState[] {
  const children = childrenOf(nodes, state);
  if (children.length === 0) return [state];
  return (state.type === 'parallel' ? children : children.slice(0, 1)).flatMap((child) => firstLeaves(nodes, child));
}
