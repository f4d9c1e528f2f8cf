/** Draws the overview of a large chart: every state by its name, in the frames around it, and no lines. */
import { labelBlock, stateBlock } from './block.ts';
import { framed, inBox, type Drawing } from './drawing.ts';
import { PADDING, PADDING_ABOVE } from './elk-draft.ts';
import type { LaidOutChart, Point } from './laid-out.ts';
import { WIDEST_SHEET } from './layout.ts';
import type { Chart, ChartState } from './model.ts';
import type { Packing, Size } from './pack.ts';
import { substates } from './sheets.ts';
import { internalOf } from './transitions.ts';

const GAP = 8;

export function overviewOf(chart: Chart): LaidOutChart {
  const [root] = chart.states;
  if (root === undefined) throw new TypeError(`the chart ${chart.name} has no states`);
  return { name: chart.name, title: chart.title, ...outline(chart, root, WIDEST_SHEET) };
}

function outline(chart: Chart, state: ChartState, limit: number): Drawing {
  const inside = substates(chart, state).map((substate) => outline(chart, substate, limit - 2 * PADDING));
  if (inside.length === 0) return nameBox(state);
  const packing = inRows(inside, limit);
  // No part shows the root, so its own transitions stand here.
  const header =
    state.path.length > 1
      ? labelBlock([[{ kind: 'title', text: state.label }]], limit)
      : stateBlock(state, state.parent === undefined ? internalOf(state, chart) : [], packing.width);
  return framed(chart, state, header, inside, packing);
}

function nameBox({ id, label }: ChartState): Drawing {
  const block = labelBlock([[{ kind: 'event', text: label }]], Infinity);
  const box = { x: 0, y: 0, width: block.width + 2 * PADDING, height: block.height + 2 * PADDING_ABOVE };
  return {
    width: box.width,
    height: box.height,
    nodes: [],
    references: [{ id, state: id, isClosed: false, ...box, text: inBox(block, box) }],
    groups: [],
    edges: [],
    initials: [],
    junctions: [],
  };
}

/** Arranges boxes like words on a page, which keeps their order. */
function inRows(boxes: readonly Size[], limit: number): Packing {
  const corners: Point[] = [];
  let [x, y, width, height] = [0, 0, 0, 0];
  for (const box of boxes) {
    if (x > 0 && x + box.width > limit) [x, y] = [0, height + GAP];
    corners.push({ x, y });
    width = Math.max(width, x + box.width);
    height = Math.max(height, y + box.height);
    x += box.width + GAP;
  }
  return { width, height, corners };
}
