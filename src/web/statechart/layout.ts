/** Gives every part of a chart its position. ELK lays out each sheet, and the sheets are put side by side. */
import Elk, { type ELK, type ElkExtendedEdge, type ElkNode } from 'elkjs';
import { attempts, type Attempt } from './attempts.ts';
import { labelBlock, stateBlock, type Block } from './block.ts';
import { framed, inBox, laidOutState, type Drawing } from './drawing.ts';
import { buildGraph, type Content, type Graph, type Line } from './elk-graph.ts';
import { groupsOf } from './groups.ts';
import type { Box, LaidOutChart, LaidOutEdge, Point } from './laid-out.ts';
import type { Chart, ChartState } from './model.ts';
import { pack } from './pack.ts';
import { divide, type Sheet, type SheetBox } from './sheets.ts';
import { bundlesOf, internalOf } from './transitions.ts';

/** The text at the top of a sheet may be this wide, also where the sheet is narrower. */
const HEADER_WIDTH = 330;
/** Sheets are arranged so that the ratio of width to height is near this one. */
const ASPECT = 0.8;
/** GitHub shrinks a picture in a page to 1012 pixels, and its text with it. Frame and margin take the rest. */
export const WIDEST_SHEET = 970;

/** Holds the drawing of a whole chart. If the chart is too large for one sheet, each sheet is also drawn alone. */
export interface Drawn {
  readonly chart: Chart;
  readonly whole: LaidOutChart;
  readonly parts: readonly LaidOutChart[];
}

/** Holds the drawing of a sheet, and the sheets that are opened beside it. */
interface DrawnSheet {
  readonly top: ChartState;
  readonly own: Drawing;
  readonly inner: readonly DrawnSheet[];
}

export async function layOut(chart: Chart): Promise<Drawn> {
  const elk = new Elk.default();
  const [root] = chart.states;
  const sheets: DrawnSheet[] = [];
  for (const sheet of divide(chart)) sheets.push(await drawSheet(chart, sheet, elk));
  const [only] = sheets;
  if (root === undefined || only === undefined) throw new TypeError(`the chart ${chart.name} has no states`);
  const order = new Map(chart.states.map(({ id }, index) => [id, index]));
  const finished = ({ id: name, label: title }: ChartState, drawing: Drawing): LaidOutChart => ({
    name,
    title,
    ...drawing,
    nodes: drawing.nodes.toSorted((a, b) => (order.get(a.id) ?? 0) - (order.get(b.id) ?? 0)),
  });
  const isLarge = sheets.some(({ inner }) => inner.length > 0);
  // The whole of a large chart is no page, so its sheets may lie side by side.
  const limit = isLarge ? Infinity : WIDEST_SHEET;
  const opened = ({ top, own, inner }: DrawnSheet): Drawing => inFrame(chart, top, [own, ...inner.map(opened)], limit);
  return {
    chart,
    whole: finished(root, only.top === root ? opened(only) : inFrame(chart, root, sheets.map(opened), limit)),
    parts: isLarge ? sheets.flatMap(withInner).map(({ top, own }) => finished(top, inFrame(chart, top, [own]))) : [],
  };
}

async function drawSheet(chart: Chart, sheet: Sheet, elk: ELK): Promise<DrawnSheet> {
  const [first, ...others] = attempts;
  let own = await attempted(chart, sheet, first, elk);
  for (const attempt of others) {
    if (own.width <= WIDEST_SHEET) break;
    own = await attempted(chart, sheet, attempt, elk);
  }
  const inner: DrawnSheet[] = [];
  for (const closed of sheet.inner) inner.push(await drawSheet(chart, closed, elk));
  return { top: sheet.top, own, inner };
}

async function attempted(
  chart: Chart,
  sheet: Sheet,
  { stateWidth, labelWidth, options }: Attempt,
  elk: ELK,
): Promise<Drawing> {
  const bundles = bundlesOf(sheet.arrows);
  const content: Content = {
    blocks: new Map(sheet.boxes.map((box) => [box.id, blockOf(chart, box, stateWidth)])),
    bundles: bundles.map((bundle) => ({ bundle, label: labelBlock(bundle.label, labelWidth) })),
    groups: groupsOf(sheet.boxes, bundles),
  };
  const graph = buildGraph(sheet, content, options);
  return read(chart, sheet, content, graph, (await elk.layout(graph.root)) as ElkNode);
}

const withInner = (sheet: DrawnSheet): DrawnSheet[] => [sheet, ...sheet.inner.flatMap(withInner)];

function blockOf(chart: Chart, { state, kind }: SheetBox, width: number): Block {
  if (kind === 'from' || kind === 'to')
    return labelBlock([[{ kind: 'event', text: state.path.slice(1).join('.') }]], width);
  return stateBlock(state, kind === 'closed' ? [] : internalOf(state, chart), width);
}

/** Puts drawings into the frame of their parent state, with the state's text above them. */
function inFrame(chart: Chart, state: ChartState, drawings: readonly Drawing[], limit = WIDEST_SHEET): Drawing {
  const packing = pack(drawings, ASPECT, limit);
  const header = stateBlock(state, internalOf(state, chart), Math.max(packing.width, HEADER_WIDTH));
  return framed(chart, state, header, drawings, packing);
}

/** Reads the positions that ELK chose for a sheet. */
function read(
  chart: Chart,
  { boxes }: Sheet,
  { blocks, groups }: Content,
  { lines, beginnings }: Graph,
  root: ElkNode,
): Drawing {
  const nodes = new Map<string, ElkNode>();
  const edges = new Map<string, ElkExtendedEdge>();
  const visit = (node: ElkNode): void => {
    nodes.set(node.id, node);
    for (const edge of node.edges ?? []) edges.set(edge.id, edge);
    node.children?.forEach(visit);
  };
  visit(root);
  const pointsOf = (id: string): Point[] => {
    const section = edges.get(id)?.sections?.[0];
    if (section === undefined) throw new TypeError(`ELK has not drawn the edge ${id}`);
    return [section.startPoint, ...(section.bendPoints ?? []), section.endPoint].map(({ x, y }) => ({ x, y }));
  };
  const placeOf = (id: string): Box => {
    const { x = 0, y = 0, width = 0, height = 0 } = nodes.get(id) ?? {};
    return { x, y, width, height };
  };
  const blockAt = (id: string): Block => blocks.get(id) ?? { width: 0, height: 0, text: [] };
  const stateIds = new Map(boxes.map(({ id, state }) => [id, state.id]));
  return {
    width: root.width ?? 0,
    height: root.height ?? 0,
    nodes: boxes
      .filter(({ kind }) => kind === 'state' || kind === 'frame')
      .map(({ id, state }) => laidOutState(chart, state, placeOf(id), blockAt(id))),
    references: boxes
      .filter(({ kind }) => kind !== 'state' && kind !== 'frame')
      .map(({ id, state, kind }) => ({
        id,
        state: state.id,
        isClosed: kind === 'closed',
        ...placeOf(id),
        text: inBox(blockAt(id), placeOf(id)),
      })),
    groups: groups.map(({ id }) => placeOf(id)),
    edges: lines.map((line, index) => {
      const points = withoutRepeats(line.pieces.flatMap(pointsOf));
      const label = edges.get(line.labelled)?.labels?.[0];
      const edge = laidOutEdge(line, (id) => stateIds.get(id) ?? id, line.isReversed ? points.reverse() : points, {
        x: label?.x ?? 0,
        y: label?.y ?? 0,
      });
      return lines[index - 1]?.labelled === line.labelled ? { ...edge, text: [] } : edge;
    }),
    initials: beginnings.map(({ edge, target }) => ({ target, points: pointsOf(edge) })),
    junctions: [...edges.values()].flatMap(({ junctionPoints = [] }) => junctionPoints.map(({ x, y }) => ({ x, y }))),
  };
}

const withoutRepeats = (points: readonly Point[]): Point[] =>
  points.filter(({ x, y }, index) => x !== points[index - 1]?.x || y !== points[index - 1]?.y);

function laidOutEdge(
  line: Line,
  stateOf: (id: string) => string,
  points: readonly Point[],
  corner: Point,
): LaidOutEdge {
  const { source, target, isInwards, isFromGroup, arrows, label } = line;
  const transitions = arrows.map(({ transition }) => transition);
  const [first] = transitions;
  return {
    id: `${source} → ${target}: ${transitions.map(({ id }) => id).join(' ')}`,
    source: stateOf(source),
    target: stateOf(target),
    event: first?.event ?? '',
    ...(first?.guard !== undefined && { guard: first.guard }),
    actions: first?.actions ?? [],
    isAlways: transitions.every(({ isAlways }) => isAlways),
    isInwards,
    isFromGroup,
    transitions: transitions.map(({ id }) => id),
    label: label.text.map(({ runs }) => runs.map(({ text }) => text).join(' ')),
    labelX: corner.x,
    labelY: corner.y,
    labelWidth: label.width,
    labelHeight: label.height,
    text: label.text.map((text) => ({ ...text, x: text.x + corner.x, y: text.y + corner.y })),
    points,
  };
}
