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
