/** Works out what the picture shows and what stands out in it. A scene holds while only particles move. */
import { endsOf, FEW_NODES, marginOf, MAX_FIT, pointOf, textScaleOf, type Ends, type Transform } from './geometry.ts';
import type { Layout, PlacedChannel, PlacedNode } from './layout.ts';
import type { DrawnRoute, Leg } from './route.ts';

export interface Marks {
  readonly selectedNode?: string | undefined;
  readonly selectedChannel?: string | undefined;
  readonly route?: DrawnRoute | undefined;
}

export interface Viewport {
  readonly width: number;
  readonly height: number;
  readonly transform: Transform;
  readonly hovered?: string | undefined;
}

/** The nodes of a route, or else the selection with what it touches. */
interface Focus {
  readonly nodes: ReadonlySet<string>;
  readonly channels: ReadonlySet<string>;
  /** The focus fills the view, and the rest of the mesh fades. */
  readonly isAlone: boolean;
}

export interface Scene extends Marks, Viewport {
  readonly nodes: readonly PlacedNode[];
  readonly seenNodes: readonly PlacedNode[];
  readonly channels: readonly PlacedChannel[];
  /** These channels show their balances. The others are thin lines. */
  readonly detailed: readonly PlacedChannel[];
  readonly legs: readonly { readonly leg: Leg; readonly ends: Ends; readonly target: PlacedNode }[];
  readonly focus: Focus;
  /** There are too many nodes in view for every channel to show its balances. */
  readonly isCrowded: boolean;
  readonly textScale: number;
}

/** The picture is crowded if a node in view has less than this many square pixels. */
const ROOM = 140 * 140;

export function sceneOf(layout: Layout, viewport: Viewport, marks: Marks): Scene {
  const { width, height, transform } = viewport;
  const { selectedNode, route } = marks;
  const channels = layout.channels.filter(({ channel }) => channel.isOfRoute !== true);
  const seenNodes = layout.nodes.filter((node) => {
    const [x, y] = pointOf(node, transform);
    return x > -20 && y > -20 && x < width + 20 && y < height + 20;
  });
  const focus = focusOf(layout, marks);
  const legs = (route?.legs ?? []).flatMap((leg) => {
    const [source, target] = [layout.node(leg.from), layout.node(leg.to)];
    if (source === undefined || target === undefined) return [];
    const channel = layout.channel(leg.shortChannelId ?? '');
    const lane = (channel?.lane ?? 0) * (channel?.source === source ? 1 : -1);
    return [{ leg, target, ends: endsOf({ source, target, lane }, transform) }];
  });
  const isLarge = layout.nodes.length > FEW_NODES;
  const isCrowded = isLarge && seenNodes.length * ROOM > width * height;
  const seen = new Set(seenNodes);
  const isDetailed = ({ key, source, target }: PlacedChannel): boolean => {
    if (focus.isAlone) return focus.channels.has(key);
    return !isLarge || source.node.isOwn || target.node.isOwn || (!isCrowded && seen.has(source) && seen.has(target));
  };
  return {
    ...viewport,
    ...marks,
    selectedNode: route?.reader ?? selectedNode,
    nodes: layout.nodes,
    seenNodes,
    channels,
    legs,
    focus,
    detailed: channels.filter(isDetailed),
    isCrowded,
    textScale: textScaleOf(layout.nodes.length, width, height),
  };
}

function focusOf({ nodes, channels }: Layout, { selectedNode, selectedChannel, route }: Marks): Focus {
  if (route !== undefined) return { nodes: new Set(route.notes.keys()), channels: new Set(), isAlone: true };
  const touched = channels.filter(
    ({ key, source, target }) => key === selectedChannel || source.id === selectedNode || target.id === selectedNode,
  );
  return {
    nodes: new Set(touched.flatMap(({ source, target }) => [source.id, target.id])),
    channels: new Set(touched.map(({ key }) => key)),
    isAlone: nodes.length > FEW_NODES && touched.length > 0,
  };
}

/** Returns the view that has the whole mesh in it, or only the focus of a large mesh. */
export function fitted(layout: Layout, marks: Marks, width: number, height: number): Transform | undefined {
  const focus = focusOf(layout, marks);
  const { length } = layout.nodes;
  const nodes = layout.nodes.filter(({ id }) => length <= FEW_NODES || !focus.isAlone || focus.nodes.has(id));
  if (nodes.length === 0 || width === 0 || height === 0) return undefined;
  let [left, top, right, bottom] = [Infinity, Infinity, -Infinity, -Infinity];
  for (const { x, y } of nodes) {
    left = Math.min(left, x);
    right = Math.max(right, x);
    top = Math.min(top, y);
    bottom = Math.max(bottom, y);
  }
  // The labels of a route are larger than names.
  const forRoute = marks.route === undefined ? 0 : Math.min(110, width / 7, height / 6);
  const margins = 2 * Math.max(forRoute, marginOf(length, width, height));
  const k = Math.min(MAX_FIT, (width - margins) / (right - left || 1), (height - margins) / (bottom - top || 1));
  return { k, x: width / 2 - ((left + right) / 2) * k, y: height / 2 - ((top + bottom) / 2) * k };
}
