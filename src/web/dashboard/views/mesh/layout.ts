/**
 * Places the nodes. A small mesh is stretched to fill the canvas, and a larger one is laid out by d3's forces. The code
 * that draws also advances the forces, so that nothing moves without being drawn.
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
import { arrangement, type Pair } from './arrangement.ts';
import { FEW_NODES, marginOf, MAX_FIT, shapeScaleOf, textScaleOf, type Point } from './geometry.ts';
import { coloursOf, realNodes, type Mesh, type MeshChannel, type MeshNode } from './model.ts';

export interface PlacedNode extends SimulationNodeDatum {
  readonly id: string;
  node: MeshNode;
  colour?: NodeColour | undefined;
  degree: number;
  /** In pixels, at a zoom of 1. */
  radius: number;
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
/** Up to this many nodes are stretched to the canvas. */
const MAX_STRETCHED = 24;
const CHANNEL_LENGTH = 170;

function beginning(index: number): Point {
  const [radius, angle] = [18 * Math.sqrt(index + 0.5), index * ANGLE];
  return { x: radius * Math.cos(angle), y: radius * Math.sin(angle) };
}

export class Layout {
  readonly nodes: PlacedNode[] = [];
  readonly channels: PlacedChannel[] = [];
  readonly #byId = new Map<string, PlacedNode>();
  readonly #byKey = new Map<string, PlacedChannel>();
  readonly #simulation: Simulation<PlacedNode, PlacedChannel>;
  /** The place of each node in the unit square, if the mesh is small. */
  #places: ReadonlyMap<string, Point | undefined> | undefined;
  #size = { width: 900, height: 640 };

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

  resize(width: number, height: number): void {
    if (width === 0 || height === 0) return;
    this.#size = { width, height };
    this.#stretch();
  }

  /** Applies a new state of the mesh. Nodes move only if a node or a channel was added or removed. */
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
    this.#places = this.nodes.length > MAX_STRETCHED ? undefined : placesOf(mesh);
    this.#stretch();
    this.#simulation.alpha(before === '0 0' ? 1 : Math.max(this.#simulation.alpha(), 0.4));
  }

  #takeNodes(mesh: Mesh): boolean {
    let isChanged = false;
    for (const node of mesh.nodes.values()) {
      const known = this.#byId.get(node.id);
      if (known !== undefined) known.node = node;
      else {
        this.#byId.set(node.id, { id: node.id, node, degree: 0, radius: 0, ...beginning(this.#byId.size) });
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

  /** Moves the nodes of a small mesh to their places. On an upright canvas, left to right becomes top to bottom. */
  #stretch(): void {
    if (this.#places === undefined) return;
    for (const force of ['charge', 'link', 'collide', 'x', 'y']) this.#simulation.force(force, null);
    const { width, height } = this.#size;
    const { length } = this.nodes;
    const margins = 2 * marginOf(length, width, height);
    // With more nodes, the view must still be able to zoom in on a selection.
    const zoom = length > FEW_NODES ? 1 : MAX_FIT;
    for (const node of this.nodes) {
      const { x = 0, y = 0 } = this.#places.get(node.id) ?? {};
      const [across, down] = width < 0.9 * height ? [y, x] : [x, y];
      node.x = ((across - 0.5) * (width - margins)) / zoom;
      node.y = ((down - 0.5) * (height - margins)) / zoom;
      node.vx = node.vy = 0;
      if (length <= FEW_NODES) node.radius = 11 * shapeScaleOf(textScaleOf(length, width, height));
    }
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
    for (const node of this.nodes) node.radius = Math.min(13, 5 + Math.sqrt(node.degree) * 1.6);
    const isLarge = this.nodes.length > 120;
    // Many nodes keep a name's width apart, and spread sideways as a screen does.
    const isSpread = !isLarge;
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

function placesOf(mesh: Mesh): Map<string, Point | undefined> {
  const ids = realNodes(mesh).map(({ id }) => id);
  const towers = [...mesh.nodes.keys()].filter((id) => !ids.includes(id));
  const joined = new Set([...mesh.channels.values()].flatMap(({ a, b }) => [`${a} ${b}`, `${b} ${a}`]));
  const pairs = ids.flatMap((a, first) =>
    ids.flatMap((b, second): Pair[] => (first < second && joined.has(`${a} ${b}`) ? [[first, second]] : [])),
  );
  const points = arrangement(ids.length, pairs, towers.length > 0);
  return new Map([...ids, ...towers].map((id, index) => [id, points[index]]));
}
