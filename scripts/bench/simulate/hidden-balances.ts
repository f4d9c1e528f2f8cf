/**
 * The true balances of all channels of a network. Outside this simulation, only the two nodes of a channel know them.
 */
import type { NodeId } from '../../../protocols/units.ts';
import { HashSeeded, type Seeded } from '../../../src/devnet/testing/seeded.ts';
import type { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';
import { directionOf } from '../../../src/lightning/routing/graph/channel.ts';
import { clampMsat, msatOf } from '../../../src/lightning/routing/msat.ts';
import type { LocalChannel } from '../../../src/lightning/routing/route-request.ts';
import { localChannelsOf } from '../routing/graph-pairs.ts';

/**
 * The balances of one side are drawn by one of these rules. `uniform`: each share of the capacity is equally likely.
 * `probed`: a share x of the capacity has the density 128 (1/256 + 9 (x - 1/2)^8). So half of all channels have any
 * share, and half nearly all or nothing. LDK's developers found that this fits the results of probing mainnet best
 * (rust-lightning's pull request 3495, `nonlinear_success_probability`).
 */
export const DISTRIBUTIONS = ['uniform', 'probed'] as const;
export type Distribution = (typeof DISTRIBUTIONS)[number];

/** A hop of a route, with the amount that it shall carry. */
export interface HopLoad {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly shortChannelId: bigint;
  readonly amountMsat: bigint;
}

const STEPS = 1_000_000;

export class HiddenBalances {
  readonly graph: ChannelGraph;
  /**
   * The balance in msat at the beginning of each edge. The amounts are integers below 2^53, so float64 is exact
   * (`msat.ts`).
   */
  readonly balances: Float64Array;
  /** The amount that HTLCs in flight hold on each edge. */
  readonly #held = new Map<number, number>();

  private constructor(graph: ChannelGraph, balances: Float64Array) {
    this.graph = graph;
    this.balances = balances;
  }

  static draw(graph: ChannelGraph, distribution: Distribution): HiddenBalances {
    const random = new HashSeeded(`balances ${distribution}`);
    const { capacity } = graph.arrays();
    const balances = new Float64Array(2 * graph.channelSlots);
    for (let c = 0; c < graph.channelSlots; c++) {
      const all = msatOf(capacity[c] as number);
      const own = (all * BigInt(shareOf(distribution, random))) / BigInt(STEPS);
      balances[2 * c] = clampMsat(own);
      balances[2 * c + 1] = clampMsat(all - own);
    }
    return new HiddenBalances(graph, balances);
  }

  /** Returns a copy of the balances, for a graph with the same channels in the same order. */
  copy(graph: ChannelGraph): HiddenBalances {
    return new HiddenBalances(graph, this.balances.slice());
  }

  /** Gives the whole capacity of a node's own channels to that node, as if it had just opened them. */
  fill(nodeId: NodeId): void {
    for (const scid of this.graph.channelsOf(nodeId)) {
      const edge = this.#edgeOf(scid, nodeId);
      this.balances[edge] = this.graph.arrays().capacity[edge >> 1] as number;
      this.balances[edge ^ 1] = 0;
    }
  }

  /** Returns a node's own channels, whose balances it knows. */
  localChannels(nodeId: NodeId): LocalChannel[] {
    return localChannelsOf(this.graph, nodeId).map((channel) => ({
      ...channel,
      spendableMsat: msatOf(this.#availableAt(this.#edgeOf(channel.shortChannelId, nodeId))),
    }));
  }

  /**
   * Sends one HTLC along a route. Returns undefined if all hops hold it now. Otherwise no hop holds it, and the result
   * is the index of the first hop that could not.
   */
  hold(hops: readonly HopLoad[]): number | undefined {
    const steps = hops.map(({ from, shortChannelId, amountMsat }) => ({
      edge: this.#edgeOf(shortChannelId, from),
      amount: clampMsat(amountMsat),
    }));
    const refusing = steps.findIndex(({ edge, amount }) => amount > this.#availableAt(edge));
    if (refusing !== -1) return refusing;
    for (const { edge, amount } of steps) this.#held.set(edge, (this.#held.get(edge) ?? 0) + amount);
    return undefined;
  }

  /** Moves all held amounts to the other sides of their channels. */
  settle(): void {
    for (const [edge, amount] of this.#held) {
      this.balances[edge] = (this.balances[edge] as number) - amount;
      this.balances[edge ^ 1] = (this.balances[edge ^ 1] as number) + amount;
    }
    this.#held.clear();
  }

  /** Gives all held amounts back. */
  release(): void {
    this.#held.clear();
  }

  #availableAt(edge: number): number {
    return (this.balances[edge] as number) - (this.#held.get(edge) ?? 0);
  }

  #edgeOf(shortChannelId: bigint, from: NodeId): number {
    const { nodeId1, nodeId2 } = this.graph.channel(shortChannelId) ?? { nodeId1: '', nodeId2: '' };
    const c = this.graph.channelIndex(shortChannelId);
    if (c === undefined || (from !== nodeId1 && from !== nodeId2))
      throw new Error(`expected a channel of ${from}, got ${shortChannelId}`);
    return 2 * c + directionOf(from, from === nodeId1 ? nodeId2 : nodeId1);
  }
}

/** Returns the share of the capacity in millionths. */
function shareOf(distribution: Distribution, random: Seeded): number {
  if (distribution === 'uniform' || random.below(2) === 0) return random.below(STEPS + 1);
  const fromMiddle = Math.round((STEPS / 2) * ((1 + random.below(STEPS)) / STEPS) ** (1 / 9));
  return random.below(2) === 0 ? STEPS / 2 - fromMiddle : STEPS / 2 + fromMiddle;
}
