/**
 * Places the nodes with d3's forces. The code that draws also advances the forces, so that nothing moves without being
 * drawn.
 */
import {
  forceCollide,
  forceLink,
  forceManyBody,
  forceSimulation,
  forceX,
  forceY,
  type Simulation,
  type SimulationLinkDatum,
  type SimulationNodeDatum,
} from 'd3-force';
import type { NodeColour } from '../../lib/node-colour.ts';
import { coloursOf, realNodes, type Mesh, type MeshChannel, type MeshNode } from './model.ts';

export interface PlacedNode extends SimulationNodeDatum {
  readonly id: string;
  node: MeshNode;
  colour?: NodeColour | undefined;
  degree: number;
  x: number;
  y: number;
}

export interface PlacedChannel extends SimulationLinkDatum<PlacedNode> {
  readonly key: string;
  channel: MeshChannel;
  readonly source: PlacedNode;
  readonly target: PlacedNode;
  /**
   * Channels between the same nodes are drawn side by side. This is the channel's place among them, with 0 in the
   * middle.
   */
  lane: number;
}

/** This is the golden angle. A spiral with it spreads nodes evenly, and the same mesh always begins in the same way. */
const ANGLE = Math.PI * (3 - Math.sqrt(5));
/** Up to this many nodes begin in a ring. If the mesh is mostly a ring itself, its lines then do not cross. */
const MOST_IN_RING = 24;
const CHANNEL_LENGTH = 170;

/** Returns the first position of one of `count` nodes. */
function beginning(index: number, count: number): { readonly x: number; readonly y: number } {
  const isRing = count <= MOST_IN_RING;
  const radius = isRing ? 20 * count : 18 * Math.sqrt(index + 0.5);
  const angle = isRing ? (2 * Math.PI * index) / count - Math.PI / 2 : index * ANGLE;
  return { x: radius * Math.cos(angle), y: radius * Math.sin(angle) };
}

export class Layout {
  readonly nodes: PlacedNode[] = [];
  readonly channels: PlacedChannel[] = [];
  readonly #byId = new Map<string, PlacedNode>();
  readonly #byKey = new Map<string, PlacedChannel>();
  readonly #simulation: Simulation<PlacedNode, PlacedChannel>;
  #isLine = false;

  constructor() {
    this.#simulation = forceSimulation<PlacedNode, PlacedChannel>([]).alphaMin(0.01).alphaDecay(0.03).stop();
  }

  node(id: string): PlacedNode | undefined {
    return this.#byId.get(id);
  }

  channel(key: string): PlacedChannel | undefined {
    return this.#byKey.get(key);
  }

  get isMoving(): boolean {
    return this.nodes.length > 0 && this.#simulation.alpha() >= this.#simulation.alphaMin();
  }

  tick(): void {
    this.#simulation.tick();
  }

  /** Lets the nodes move again a little, because one was dragged or added. */
  warm(alpha = 0.3): void {
    if (this.#simulation.alpha() < alpha) this.#simulation.alpha(alpha);
  }

  /** Takes a new state of the mesh. Nodes that are already there keep their places. */
  take(mesh: Mesh): void {
    const before = `${this.#byId.size} ${this.#byKey.size}`;
    let isChanged = this.#takeNodes(mesh);
    const colours = coloursOf(mesh);
    for (const node of this.#byId.values()) node.colour = colours.get(node.id);
    isChanged = this.#takeChannels(mesh) || isChanged;
    if (!isChanged) return;
    this.nodes.splice(0, this.nodes.length, ...this.#byId.values());
    this.channels.splice(0, this.channels.length, ...this.#byKey.values());
    this.#arrange();
    const line = lineOf(mesh);
    // The forces could not unfold nodes that stand exactly in a row.
    const beginsAgain = this.#isLine && line === undefined;
    if (beginsAgain) this.nodes.forEach((node, index) => Object.assign(node, beginning(index, this.nodes.length)));
    this.#isLine = line !== undefined;
    if (line !== undefined) this.#lineUp(line);
    this.#simulation.alpha(
      before === '0 0' || beginsAgain || this.#isLine ? 1 : Math.max(this.#simulation.alpha(), 0.4),
    );
  }

  #takeNodes(mesh: Mesh): boolean {
    let isChanged = false;
    for (const node of mesh.nodes.values()) {
      const known = this.#byId.get(node.id);
      if (known !== undefined) known.node = node;
      else {
        this.#byId.set(node.id, { id: node.id, node, degree: 0, ...beginning(this.#byId.size, mesh.nodes.size) });
        isChanged = true;
      }
    }
    for (const id of this.#byId.keys()) if (!mesh.nodes.has(id)) isChanged = this.#byId.delete(id) || isChanged;
    return isChanged;
  }

  #takeChannels(mesh: Mesh): boolean {
    let isChanged = false;
    for (const channel of mesh.channels.values()) {
      const known = this.#byKey.get(channel.key);
      const [source, target] = [this.#byId.get(channel.a), this.#byId.get(channel.b)];
      if (known !== undefined) known.channel = channel;
      else if (source !== undefined && target !== undefined) {
        this.#byKey.set(channel.key, { key: channel.key, channel, source, target, lane: 0 });
        isChanged = true;
      }
    }
    for (const [key, { source, target }] of this.#byKey) {
      const isGone =
        !mesh.channels.has(key) || this.#byId.get(source.id) !== source || this.#byId.get(target.id) !== target;
      if (isGone) isChanged = this.#byKey.delete(key) || isChanged;
    }
    return isChanged;
  }

  /** Pulls each node to its place in a row, and a tower above the middle. */
  #lineUp(line: readonly string[]): void {
    const placeOf = ({ id }: PlacedNode): number => (line.includes(id) ? line.indexOf(id) - (line.length - 1) / 2 : 0);
    this.#simulation
      .force('charge', null)
      .force('link', null)
      .force('collide', null)
      .force('x', forceX<PlacedNode>((node) => placeOf(node) * CHANNEL_LENGTH).strength(0.5))
      .force('y', forceY<PlacedNode>(({ id }) => (line.includes(id) ? 0 : -CHANNEL_LENGTH)).strength(0.5));
  }

  #arrange(): void {
    const pairs = new Map<string, PlacedChannel[]>();
    for (const node of this.nodes) node.degree = 0;
    for (const channel of this.channels) {
      channel.source.degree++;
      channel.target.degree++;
      const pair = `${channel.source.id} ${channel.target.id}`;
      const beside = pairs.get(pair);
      if (beside === undefined) pairs.set(pair, [channel]);
      else beside.push(channel);
    }
    for (const beside of pairs.values())
      beside.forEach((channel, index) => (channel.lane = index - (beside.length - 1) / 2));
    const isLarge = this.nodes.length > 120;
    // Many nodes keep a name's width apart, and spread sideways as a screen does.
    const isSpread = !isLarge && this.nodes.length > MOST_IN_RING;
    this.#simulation
      .nodes(this.nodes)
      .force('x', forceX<PlacedNode>().strength(isSpread ? 0.03 : 0.05))
      .force('y', forceY<PlacedNode>().strength(isSpread ? 0.11 : 0.06))
      .force('collide', forceCollide<PlacedNode>(isSpread ? 72 : 16));
    this.#simulation.force(
      'charge',
      forceManyBody<PlacedNode>()
        .strength(isLarge ? -160 : -900)
        .distanceMax(isLarge ? 500 : 900)
        .theta(1),
    );
    this.#simulation.force(
      'link',
      forceLink<PlacedNode, PlacedChannel>(this.channels)
        .distance(isLarge ? 70 : CHANNEL_LENGTH)
        .iterations(1),
    );
  }
}

/** A longer line would leave its channels no room for their numbers. */
const MOST_IN_LINE = 8;

/**
 * Returns the ids of the nodes from left to right, if the mesh has neither a fork nor a ring. A line stays one when a
 * channel in it closes. It begins with the end that the mesh lists first.
 */
function lineOf(mesh: Mesh): string[] | undefined {
  const nodes = realNodes(mesh);
  if (nodes.length > MOST_IN_LINE || mesh.channels.size === 0) return undefined;
  const neighbours = new Map(nodes.map(({ id }) => [id, new Set<string>()]));
  for (const { a, b } of mesh.channels.values()) {
    if (!neighbours.has(a) || !neighbours.has(b)) continue;
    neighbours.get(a)?.add(b);
    neighbours.get(b)?.add(a);
  }
  const line: string[] = [];
  for (const [end, { size }] of neighbours) {
    if (size > 2) return undefined;
    let next = size === 2 || line.includes(end) ? undefined : end;
    while (next !== undefined) {
      line.push(next);
      next = [...(neighbours.get(next) ?? [])].find((id) => !line.includes(id));
    }
  }
  return line.length === nodes.length ? line : undefined;
}
