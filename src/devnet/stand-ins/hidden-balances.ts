/** The true balances of a graph's channels. On the real network, only the two nodes of a channel know them. */
import type { Msat } from '../../../protocols/units.ts';
import type { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import { msatOf } from '../../lightning/routing/msat.ts';
import { Seeded } from '../testing/seeded.ts';
import type { Model } from './model.ts';

const STEPS = 1_000_000;

/** Each balance is that of the node at which an edge begins, without the HTLCs in flight. */
export class HiddenBalances {
  readonly graph: ChannelGraph;
  /** What each edge has gained since the draw. */
  readonly #movedMsat: Record<number, Msat>;
  readonly #seed: string;
  readonly #distribution: Model['balances'];
  /** The first balance of each channel's first edge. It is drawn when it is first needed, and -1 until then. */
  readonly #drawnMsat: BigInt64Array;

  constructor(graph: ChannelGraph, seed: string, distribution: Model['balances'], movedMsat: Record<number, Msat>) {
    this.graph = graph;
    this.#movedMsat = movedMsat;
    this.#seed = seed;
    this.#distribution = distribution;
    this.#drawnMsat = new BigInt64Array(graph.channelSlots).fill(-1n);
  }

  at(edge: number): Msat {
    const c = edge >> 1;
    const { capacity, shortChannelId } = this.graph.arrays();
    const capacityMsat = msatOf(capacity[c] as number);
    if (this.#drawnMsat[c] === -1n) {
      const share = shareOf(this.#distribution, new Seeded(`${this.#seed} balance ${shortChannelId[c]}`));
      this.#drawnMsat[c] = (capacityMsat * BigInt(share)) / BigInt(STEPS);
    }
    const firstMsat = this.#drawnMsat[c] as Msat;
    return ((edge & 1) === 0 ? firstMsat : capacityMsat - firstMsat) + (this.#movedMsat[edge] ?? 0n);
  }

  add(edge: number, amountMsat: Msat): void {
    this.#movedMsat[edge] = (this.#movedMsat[edge] ?? 0n) + amountMsat;
  }

  /** Takes the amount of a new HTLC from an edge. Returns false if the edge has less. */
  offer(edge: number, amountMsat: Msat): boolean {
    if (this.at(edge) < amountMsat) return false;
    this.add(edge, -amountMsat);
    return true;
  }

  /** Gives the amount of an HTLC to its receiver if it is fulfilled, and else back to its sender. */
  resolve(edge: number, amountMsat: Msat, isFulfilled: boolean): void {
    this.add(isFulfilled ? edge ^ 1 : edge, amountMsat);
  }
}

/** Returns a share of the capacity in millionths. */
function shareOf(distribution: Model['balances'], random: Seeded): number {
  if (distribution === 'even') return STEPS / 2;
  if (distribution === 'uniform' || random.below(2) === 0) return random.below(STEPS + 1);
  const fromMiddle = Math.round((STEPS / 2) * ((1 + random.below(STEPS)) / STEPS) ** (1 / 9));
  return random.below(2) === 0 ? STEPS / 2 - fromMiddle : STEPS / 2 + fromMiddle;
}
