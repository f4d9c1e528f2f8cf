/**
 * Lets ELK give every shape, arrow and label its position. The build does this for each view that a reader can choose,
 * so that neither the package nor a page needs ELK's 1.6 MB.
 */
import Elk, { type ElkExtendedEdge, type ElkNode, type ElkShape, type LayoutOptions } from 'elkjs';
import { graphOf, inReadingOrder, type Graph } from './graph.ts';
import { hintsOf, seeds } from './hints.ts';
import { labelSize } from './labels.ts';
import type { Box, LaidOutChart, Link, Shape, Size, View } from './laid-out.ts';
import type { Chart, ChartState } from './model.ts';
import { isBelow, isWithin } from './sheets.ts';
import { LINE, widest } from './text.ts';
import { titleOf } from './titles.ts';

type Direction = 'RIGHT' | 'DOWN';

const elk = new Elk.default();

/** Where arrows lead down, long lines of text take less room than many. */
const TEXT_WIDTH_DOWN = 104;
/** A region that is big enough to start folded needs shorter lines, so that all of it fits a screen's width. */
const TEXT_WIDTH_CROWDED = 78;

/** A region keeps its direction while a reader unfolds a state. With several side by side it leads down, like a page. */
const isPage = (unfolded: readonly string[]): boolean => unfolded.some((id) => !isWithin(unfolded.at(-1) ?? id, id));

export async function layOut(chart: Chart): Promise<LaidOutChart> {
  const { name, title, states, transitions } = chart;
  const { width } = hintsOf(name);
  const [root] = states;
  if (root === undefined) throw new TypeError(`the chart ${name} has no states`);
  const views: View[] = [];
  for (const region of root.type === 'parallel' ? inReadingOrder(chart, root) : [root]) {
    const [first = [], ...others] = foldings(chart, region);
    const across = await viewOf(chart, region, first, 'RIGHT');
    const direction = across.width <= width ? 'RIGHT' : 'DOWN';
    views.push(direction === 'RIGHT' ? across : await viewOf(chart, region, first, direction));
    for (const unfolded of others)
      views.push(await viewOf(chart, region, unfolded, isPage(unfolded) ? 'DOWN' : direction));
  }
  const nodes = states.map((state) => ({
    ...state,
    title: titleOf(state),
    isInitial: states.some(({ initial }) => initial === state.id),
  }));
  return { name, title, width, nodes, transitions, views };
}

/** Returns the sets of states that can be unfolded together: none, each with those around it, and all. */
function foldings({ name, states }: Chart, region: ChartState): string[][] {
  const all = states
    .filter(({ id, type }) => isBelow(id, region.id) && (type === 'compound' || type === 'parallel'))
    .filter(({ parent }) => states.find(({ id }) => id === parent)?.type !== 'parallel')
    .map(({ id }) => id);
  const sets = [[], ...all.map((id) => all.filter((other) => isWithin(id, other))), all];
  if (!hintsOf(name).folded.includes(region.label)) sets.reverse();
  return [...new Map(sets.map((set) => [set.join(), set])).values()];
}

const optionsOf = (direction: Direction, seed: number, top: number, side: number): LayoutOptions => ({
  'elk.randomSeed': String(seed),
  'elk.padding': `[top=${top},left=${side},bottom=8,right=${side}]`,
  'elk.spacing.nodeNode': '15',
  'elk.spacing.edgeNode': '8',
  'elk.spacing.edgeEdge': '5',
  'elk.spacing.portPort': '8',
  // An arrow from above must miss the dot of an initial state.
  'elk.spacing.portsSurrounding': direction === 'RIGHT' ? '[top=10,bottom=10]' : '[top=22,left=22,bottom=12,right=12]',
  'elk.spacing.edgeLabel': '0',
  'elk.spacing.nodeSelfLoop': '26',
  'elk.layered.spacing.nodeNodeBetweenLayers': direction === 'RIGHT' ? '11' : '14',
  'elk.layered.spacing.edgeNodeBetweenLayers': '10',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '7',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
  'elk.layered.edgeLabels.centerLabelPlacementStrategy': 'SPACE_EFFICIENT_LAYER',
});

/** A state with several arrows on one side grows until they can be straight. */
const GROWING: LayoutOptions = { 'elk.layered.nodePlacement.networkSimplex.nodeFlexibility': 'NODE_SIZE' };

/** ELK fails to grow a state that has an arrow to itself. */
const mayGrow = (graph: Graph, shape: Shape): boolean =>
  mostOnOneSide(graph, shape) > 1 && !graph.links.some(({ from, to }) => from === shape.id && to === from);

function mostOnOneSide(graph: Graph, { id }: Shape): number {
  const own = graph.links.filter(({ from, to }) => from === id || to === id);
  const ahead = own.filter((link) => (link.from === id) !== leadsBack(graph, link)).length;
  return Math.max(ahead, own.length - ahead);
}

async function viewOf(chart: Chart, region: ChartState, unfolded: string[], direction: Direction): Promise<View> {
  const { textWidth, spine, folded } = hintsOf(chart.name);
  const which = isPage(unfolded) ? 'all' : unfolded.at(-1)?.split('.').at(-1);
  const seed = seeds[which ? `${region.id} ${which}` : region.id] ?? 1;
  const widthDown = folded.includes(region.label) ? TEXT_WIDTH_CROWDED : TEXT_WIDTH_DOWN;
  const graph = graphOf(chart, region, unfolded, direction === 'RIGHT' ? textWidth : widthDown);
  // ELK only grows a state that already has room for its arrows.
  const roomy = ({ width, height }: Size, least: number): Size =>
    direction === 'RIGHT' ? { width, height: Math.max(height, least) } : { width: Math.max(width, least + 24), height };
  const childrenOf = (id: string): ElkNode[] =>
    graph.shapes
      .filter(({ parent }) => parent === id)
      .map((shape) =>
        shape.kind === 'frame' || shape.kind === 'group'
          ? {
              id: shape.id,
              children: childrenOf(shape.id),
              layoutOptions:
                shape.kind === 'frame' && direction === 'RIGHT'
                  ? { ...optionsOf(direction, seed, 40, 14), 'elk.spacing.edgeNode': '16' }
                  : optionsOf(direction, seed, shape.kind === 'frame' ? 40 : 14, 8),
            }
          : {
              id: shape.id,
              ...roomy(sizeOf(chart, shape), 12 + 8 * mostOnOneSide(graph, shape)),
              layoutOptions: mayGrow(graph, shape) ? GROWING : {},
            },
      );
  const onSpine = (id: string): number => spine.indexOf(id.split('.')[region.path.length + 1] ?? '');
  const isMain = ({ from, to }: Link): boolean => onSpine(from) >= 0 && onSpine(to) === onSpine(from) + 1;
  const edges = graph.links.map((link, at): ElkExtendedEdge => {
    // ELK gets an arrow that leads back in the opposite direction, so that it keeps the reading order.
    const [from, to] = leadsBack(graph, link) ? [link.to, link.from] : [link.from, link.to];
    return {
      id: `link ${at}`,
      sources: [from],
      targets: [to],
      layoutOptions: {
        'elk.layered.priority.straightness': isMain(link) ? '20' : '1',
        'elk.layered.priority.shortness': link.isRepeated ? '4' : '1',
      },
      // ELK reserves no room for a label without text.
      labels: [{ text: '-', ...labelSize(link.reasons), layoutOptions: { 'elk.edgeLabels.inline': 'true' } }],
    };
  });
  const laidOut: ElkNode = await elk.layout({
    id: region.id,
    children: childrenOf(region.id),
    edges,
    layoutOptions: {
      'elk.direction': direction,
      'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
      'elk.json.shapeCoords': 'ROOT',
      'elk.json.edgeCoords': 'ROOT',
      ...optionsOf(direction, seed, 18, 10),
    },
  });
  const shapesIn = ({ children = [] }: ElkNode): View['shapes'] =>
    children.flatMap((node) => [
      ...graph.shapes.filter(({ id }) => id === node.id).map((shape) => ({ ...shape, ...boxOf(node) })),
      ...shapesIn(node),
    ]);
  const links = graph.links.map((link, at) => {
    const { sections: [section] = [], labels: [label] = [] } = laidOut.edges?.[at] ?? {};
    if (!section || !label) throw new TypeError(`ELK has not drawn the arrow from ${link.from} to ${link.to}`);
    const points = [section.startPoint, ...(section.bendPoints ?? []), section.endPoint]
      .map(boxOf)
      .map(({ x, y }) => ({ x, y }));
    return {
      ...link,
      isMain: isMain(link),
      points: leadsBack(graph, link) ? points.toReversed() : points,
      label: boxOf(label),
    };
  });
  const shapes = shapesIn(laidOut);
  // ELK leaves spare room below states that have grown.
  const boxes = [...shapes, ...links.flatMap(({ label, points }) => [label, ...points.map(boxOf)])];
  const height = Math.max(...boxes.map((box) => box.y + box.height)) + 12;
  return { region: region.id, unfolded, width: boxOf(laidOut).width, height, shapes, links };
}

const boxOf = ({ x = 0, y = 0, width = 0, height = 0 }: Omit<ElkShape, 'id'>): Box => ({
  x: Math.round(x),
  y: Math.round(y),
  width: Math.round(width),
  height: Math.round(height),
});

/** A folded state has two more lines, in which it names its active substate. */
function sizeOf({ states }: Chart, { id, kind, lines }: Shape): Size {
  if (kind === 'any') return { width: widest(lines, 'label') + 12, height: 20 };
  const width = widest(lines, 'title') + 14;
  if (kind === 'state') return { width: Math.max(width, 52), height: Math.max(34, lines.length * LINE + 12) };
  const inner = states.filter((state) => isBelow(state.id, id)).flatMap((state) => titleOf(state).split(' '));
  return { width: Math.max(width, 76, widest(inner, 'label') + 14), height: (lines.length + 2) * LINE + 20 };
}

function leadsBack({ shapes }: Graph, { from, to }: Link): boolean {
  const placesOf = (id: string): number[] => {
    const at = shapes.findIndex((shape) => shape.id === id);
    return at < 0 ? [] : [...placesOf(shapes[at]?.parent ?? ''), at];
  };
  const [source, target] = [placesOf(from), placesOf(to)];
  const fork = source.findIndex((place, depth) => place !== target[depth]);
  return (source[fork] ?? 0) > (target[fork] ?? Infinity);
}
