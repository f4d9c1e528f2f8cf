/** Puts parts of a drawing together. */
import type { Block } from './block.ts';
import { BELOW_HEADER, PADDING, PADDING_ABOVE } from './elk-draft.ts';
import type { Box, LaidOutChart, LaidOutState, Point, TextLine } from './laid-out.ts';
import type { Chart, ChartState } from './model.ts';
import type { Packing } from './pack.ts';
import { internalOf } from './transitions.ts';

/** Holds a part of a drawing, with positions from its own corner. */
export type Drawing = Omit<LaidOutChart, 'name' | 'title'>;

/** Puts drawings into the frame of their parent state, with a header above them. */
export function framed(
  chart: Chart,
  state: ChartState,
  header: Block,
  drawings: readonly Drawing[],
  packing: Packing,
): Drawing {
  const above = PADDING_ABOVE + header.height + BELOW_HEADER;
  const box = {
    x: 0,
    y: 0,
    width: Math.max(packing.width, header.width) + 2 * PADDING,
    height: above + packing.height + PADDING,
  };
  const moved = drawings.map((drawing, index) => {
    const { x = 0, y = 0 } = packing.corners[index] ?? {};
    return move(drawing, x + PADDING, y + above);
  });
  return {
    width: box.width,
    height: box.height,
    nodes: [laidOutState(chart, state, box, header), ...moved.flatMap(({ nodes }) => nodes)],
    references: moved.flatMap(({ references }) => references),
    groups: moved.flatMap(({ groups }) => groups),
    edges: moved.flatMap(({ edges }) => edges),
    initials: moved.flatMap(({ initials }) => initials),
    junctions: moved.flatMap(({ junctions }) => junctions),
  };
}

function move(drawing: Drawing, dx: number, dy: number): Drawing {
  const to = <P extends Point>(point: P): P => ({ ...point, x: point.x + dx, y: point.y + dy });
  const withText = <B extends Point & { readonly text: readonly TextLine[] }>(box: B): B => ({
    ...to(box),
    text: box.text.map(to),
  });
  return {
    ...drawing,
    nodes: drawing.nodes.map(withText),
    references: drawing.references.map(withText),
    groups: drawing.groups.map(to),
    edges: drawing.edges.map((edge) => ({
      ...edge,
      labelX: edge.labelX + dx,
      labelY: edge.labelY + dy,
      text: edge.text.map(to),
      points: edge.points.map(to),
    })),
    initials: drawing.initials.map((initial) => ({ ...initial, points: initial.points.map(to) })),
    junctions: drawing.junctions.map(to),
  };
}

export const inBox = (block: Block, box: Box): TextLine[] =>
  block.text.map((line) => ({ ...line, x: line.x + box.x + PADDING, y: line.y + box.y + PADDING_ABOVE }));

export function laidOutState(chart: Chart, state: ChartState, box: Box, block: Block): LaidOutState {
  const parent = chart.states.find(({ id }) => id === state.parent);
  const { id, path, label, type, description, tags, entry, exit } = state;
  return {
    id,
    path,
    label,
    type,
    ...box,
    depth: path.length,
    ...(description !== undefined && { description }),
    tags,
    entry,
    exit,
    isInitial: parent?.initial === id,
    isRegion: parent?.type === 'parallel',
    internal: internalOf(state, chart).map((runs) => runs.map(({ text }) => text).join(' ')),
    text: inBox(block, box),
  };
}
