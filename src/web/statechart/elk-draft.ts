/** Builds the nodes, ports and edges that the layout library ELK takes, and holds the options for it. */
import type { ElkExtendedEdge, ElkNode, ElkPort, LayoutOptions } from 'elkjs';
import type { Block } from './block.ts';
import type { Size } from './pack.ts';

/** The space between a box's border and its text. */
export const PADDING = 12;
export const PADDING_ABOVE = 8;
/** The space below the text of a state that has substates. */
export const BELOW_HEADER = 10;
const DOT = 9;
const NARROWEST = 70;

const commonOptions: LayoutOptions = {
  'elk.algorithm': 'layered',
  'elk.direction': 'DOWN',
  'elk.randomSeed': '1',
  'elk.layered.thoroughness': '40',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.edgeLabels.placement': 'CENTER',
  'elk.layered.considerModelOrder.components': 'MODEL_ORDER',
  'elk.layered.spacing.nodeNodeBetweenLayers': '22',
  'elk.layered.spacing.edgeNodeBetweenLayers': '12',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '10',
  'elk.spacing.nodeNode': '24',
  'elk.spacing.edgeNode': '14',
  'elk.spacing.edgeEdge': '12',
  'elk.spacing.edgeLabel': '3',
  'elk.spacing.portPort': '20',
  'elk.spacing.componentComponent': '20',
  'elk.portConstraints': 'FIXED_SIDE',
  'elk.json.edgeCoords': 'ROOT',
  'elk.json.shapeCoords': 'ROOT',
};

/** Lines leave a box at the bottom and enter one at the top. */
const sides = { out: 'SOUTH', into: 'NORTH' } as const;
export type Way = keyof typeof sides;

type Node = ElkNode & { readonly ports: ElkPort[]; readonly edges: ElkExtendedEdge[]; readonly children: ElkNode[] };

/** Collects the parts of a graph. */
export class Draft {
  readonly root: Node;
  readonly #nodes = new Map<string, Node>();
  readonly #parents = new Map<string, string>();
  #count = 0;

  constructor(top: string, options: LayoutOptions) {
    this.root = {
      ...emptyNode(top),
      layoutOptions: { ...commonOptions, ...options, 'elk.padding': '[top=0,left=0,bottom=0,right=0]' },
    };
    this.#nodes.set(top, this.root);
  }

  /** Adds a node to its parent, before the node `before` or else at the end. */
  add(node: Node, parent: string, before?: string): void {
    const { children } = this.node(parent);
    const index = children.findIndex(({ id }) => id === before);
    children.splice(index < 0 ? children.length : index, 0, node);
    this.#nodes.set(node.id, node);
    this.#parents.set(node.id, parent);
  }

  node(id: string): Node {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new TypeError(`the sheet of ${this.root.id} has no box for ${id}`);
    return node;
  }

  /** Returns the nodes around a node, from the inside out. */
  around(id: string): string[] {
    const parent = this.#parents.get(id);
    return parent === undefined ? [] : [parent, ...this.around(parent)];
  }

  has(id: string): boolean {
    return this.#nodes.has(id);
  }

  /** Returns the ids of a node and of all nodes inside it, in reading order. */
  within(id: string): string[] {
    return [id, ...this.node(id).children.flatMap((child) => this.within(child.id))];
  }

  newId(): string {
    this.#count += 1;
    return `#${this.#count}`;
  }

  connect(frame: string, from: string, to: string, label?: Block): string {
    const id = this.newId();
    // ELK reserves no space for a label without text.
    const labels = label && [{ id: `${id} label`, text: ' ', width: label.width, height: label.height }];
    this.node(frame).edges.push({ id, sources: [from], targets: [to], ...(labels && { labels }) });
    return id;
  }

  /** Adds a port to the border of a frame, and returns its id. */
  port(frame: string, way: Way): string {
    const id = this.newId();
    const layoutOptions = { 'elk.port.side': sides[way], 'elk.port.borderOffset': '-1' };
    this.node(frame).ports.push({ id, width: 1, height: 1, layoutOptions });
    return id;
  }

  /**
   * Connects a box to the border of the outermost frame around it that is still inside `outer`. Returns the edges and
   * the port where they end. They begin at `from`, which is the box or one of its ports.
   */
  climb(id: string, outer: string, way: Way, from = id): { readonly pieces: readonly string[]; readonly end: string } {
    const pieces: string[] = [];
    let end = from;
    for (const frame of this.around(id)) {
      if (frame === outer) break;
      const port = this.port(frame, way);
      pieces.push(way === 'out' ? this.connect(frame, end, port) : this.connect(frame, port, end));
      end = port;
    }
    return { pieces: way === 'out' ? pieces : pieces.reverse(), end };
  }
}

const emptyNode = (id: string): Node => ({ id, ports: [], edges: [], children: [] });

export const dotNode = (id: string): Node => ({ ...emptyNode(id), width: DOT, height: DOT });

export const boxNode = (id: string, { width, height }: Size): Node => ({
  ...emptyNode(id),
  width: Math.max(NARROWEST, width + 2 * PADDING),
  height: height + 2 * PADDING_ABOVE,
});

/** Returns a node that holds others. They lie below a header of this size, or beside it. */
export function frameNode(id: string, options: LayoutOptions, { width, height }: Size, isBeside = false): Node {
  const top = isBeside ? PADDING : PADDING_ABOVE + height + BELOW_HEADER;
  const left = isBeside ? width + 2 * PADDING : PADDING;
  return {
    ...emptyNode(id),
    layoutOptions: {
      ...commonOptions,
      ...options,
      'elk.padding': `[top=${top},left=${left},bottom=${PADDING},right=${PADDING}]`,
      'elk.nodeSize.constraints': 'MINIMUM_SIZE',
      'elk.nodeSize.minimum': `(${width + 2 * PADDING},${height + 2 * PADDING_ABOVE})`,
    },
  };
}

/** Returns a node at which the lines of a bundle join. */
export function junctionNode(id: string): Node {
  const port = (way: Way): ElkPort => ({
    id: `${id} ${way}`,
    width: 0,
    height: 0,
    layoutOptions: { 'elk.port.side': sides[way] },
  });
  return {
    ...emptyNode(id),
    width: 1,
    height: 1,
    ports: [port('into'), port('out')],
    layoutOptions: { 'elk.portConstraints': 'FIXED_SIDE' },
  };
}
