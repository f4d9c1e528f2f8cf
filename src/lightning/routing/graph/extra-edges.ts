import type { Estimate } from '../liquidity/mission-control.ts';
import type { ChannelDirection, Direction } from './channel.ts';

/**
 * A search uses extra edges beside those of the graph: our own channels, those of route hints, and channels for which
 * the payment has its own policy or limit.
 */
export interface ExtraEdge {
  readonly id: number;
  readonly from: number;
  readonly to: number;
  readonly shortChannelId: bigint;
  readonly direction: Direction;
  readonly isLocal: boolean;
  readonly htlcMinimum: number;
  readonly htlcMaximum: number;
  readonly capacity: number;
  /** True if `capacity` is what the request still allows, not what the channel has. */
  readonly isCapped: boolean;
  readonly feeBase: number;
  readonly feePpm: number;
  readonly cltvExpiryDelta: number;
  readonly disabled: boolean;
  readonly excluded: boolean;
  readonly estimate: Estimate;
}

const NONE: readonly ExtraEdge[] = [];

/** Finds the extra edges of one search by the nodes at their ends. */
export class ExtraEdges {
  readonly #firstId: number;
  readonly #all: ExtraEdge[] = [];
  readonly #into = new Map<number, ExtraEdge[]>();
  readonly #outOf = new Map<number, ExtraEdge[]>();

  /** The ids of extra edges count up from `firstId`. */
  constructor(firstId: number) {
    this.#firstId = firstId;
  }

  get nextId(): number {
    return this.#firstId + this.#all.length;
  }

  /** The edge's id must be `nextId`. */
  add(edge: ExtraEdge): void {
    this.#all.push(edge);
    append(this.#into, edge.to, edge);
    append(this.#outOf, edge.from, edge);
  }

  get(id: number): ExtraEdge {
    return this.#all[id - this.#firstId] as ExtraEdge;
  }

  into(node: number): readonly ExtraEdge[] {
    return this.#into.get(node) ?? NONE;
  }

  outOf(node: number): readonly ExtraEdge[] {
    return this.#outOf.get(node) ?? NONE;
  }

  /** Returns all extra edges for one direction of a channel: two hints may name the same one. */
  idsOf({ shortChannelId, direction }: ChannelDirection): number[] {
    return this.#all
      .filter((edge) => edge.shortChannelId === shortChannelId && edge.direction === direction)
      .map(({ id }) => id);
  }
}

function append(map: Map<number, ExtraEdge[]>, node: number, edge: ExtraEdge): void {
  const list = map.get(node);
  if (list === undefined) map.set(node, [edge]);
  else list.push(edge);
}
