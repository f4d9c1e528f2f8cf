/** Says which stand-ins are offline, how long each takes, and which HTLCs they hold. */
import { Seeded } from '../testing/seeded.ts';
import type { KeyedGraph } from './keyed-graph.ts';
import type { Conditions, Model } from './model.ts';

/** What a test has set, by the index of the node or channel. */
export interface Overrides {
  readonly nodes: Record<number, Conditions>;
  readonly channels: Record<number, Conditions>;
}

const around = (median: number, random: Seeded): number => median * 5 ** (2 * random.next() - 1);

/** Each value follows from the seed and the id in the file, so the order of the file and of the questions is irrelevant. */
export class NetworkConditions {
  readonly #keyed: KeyedGraph;
  readonly #model: Model;
  readonly #overrides: Overrides;
  readonly #isGatewayUp: (node: number) => boolean | undefined;

  /** `isGatewayUp` returns undefined for a node without a gateway. */
  constructor(
    keyed: KeyedGraph,
    model: Model,
    overrides: Overrides,
    isGatewayUp: (node: number) => boolean | undefined,
  ) {
    this.#keyed = keyed;
    this.#model = model;
    this.#overrides = overrides;
    this.#isGatewayUp = isGatewayUp;
  }

  isOffline(node: number): boolean {
    const isUp = this.#isGatewayUp(node);
    if (isUp !== undefined) return !isUp;
    return this.#overrides.nodes[node]?.offline ?? this.#random('offline', node).next() < this.#model.offlineShare;
  }

  /** Whether an HTLC cannot cross the edge, because the channel or the node at its far end is offline. */
  isCut(edge: number): boolean {
    return this.#overrides.channels[edge >> 1]?.offline === true || this.isOffline(this.#keyed.source(edge ^ 1));
  }

  /** Returns how long an HTLC takes to reach a node. Its resolution takes as long on the way back. */
  latencyMs(node: number, edge: number | undefined): number {
    return Math.round(
      this.#set('latencyMs', node, edge) ?? around(this.#model.latencyMs, this.#random('latency', node)),
    );
  }

  /** Returns for how long a node holds the HTLC with this serial number, or undefined if it does not hold it. */
  heldMs(node: number, edge: number | undefined, serial: number): number | undefined {
    const { heldShare, heldSeconds } = this.#model;
    const random = new Seeded(`${this.#keyed.seed} htlc ${serial}`);
    const seconds = this.#set('heldSeconds', node, edge);
    // A test that sets only the time means every HTLC.
    if (random.next() >= (this.#set('heldShare', node, edge) ?? (seconds === undefined ? heldShare : 1)))
      return undefined;
    return Math.round(1_000 * (seconds ?? around(heldSeconds, random)));
  }

  #set(key: Exclude<keyof Conditions, 'offline'>, node: number, edge: number | undefined): number | undefined {
    const { nodes, channels } = this.#overrides;
    return (edge === undefined ? undefined : channels[edge >> 1]?.[key]) ?? nodes[node]?.[key];
  }

  #random(purpose: string, node: number): Seeded {
    return new Seeded(`${this.#keyed.seed} ${purpose} ${this.#keyed.fileId(node)}`);
  }
}
