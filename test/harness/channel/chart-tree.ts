import type { Tree } from '../../../src/web/dashboard/ui/chart/tree.ts';
import { chartOf } from '../../../src/web/statechart/charts.ts';
import type { ChartName } from '../../../src/web/statechart/names.ts';

/** Returns what a page knows of a chart's states and transitions, without the seconds that its layout takes. */
export async function treeOf(name: ChartName): Promise<Tree> {
  const { states, transitions } = await chartOf(name);
  const nodes = states.map((state) => ({ ...state, isInitial: states.some(({ initial }) => initial === state.id) }));
  return { nodes, transitions };
}
