import type { Prices } from '../weights.ts';

/** A search keeps to these limits. Amounts are float64 msat, as everywhere in the router. */
export interface SearchLimits {
  /** The payee receives this. */
  readonly amount: number;
  /** The first HTLC may carry at most this: the amount plus the fee limit. */
  readonly maxAmount: number;
  readonly finalCltvDelta: number;
  readonly maxCltvDelta: number;
  readonly maxHops: number;
  readonly prices: Prices;
  readonly maxLabels: number;
}

/** A node needs this for the rest of a path. What it must receive also depends on the incoming channel's inbound fee. */
export interface Need {
  /** The node must receive at least this. If it gives discounts, this does not include its outbound fee. */
  readonly amount: number;
  /** The inbound fee applies to this sum of the forwarded amount and the outbound fee. It is 0 if none applies. */
  readonly charged: number;
  /** The payee receives this. */
  readonly delivered: number;
}

/** A search starts here and runs backwards: at the payee, or at a node from which the rest of the path is settled. */
export interface SearchStart extends Need {
  readonly node: number;
  /** Locked time and likely failures from there on have this price, in msat. */
  readonly risk: number;
  /** The HTLC that the node receives must expire at least this many blocks from now. */
  readonly cltv: number;
  readonly hops: number;
}

/** No path over these edges keeps to the limit, as far as the search had to look. */
export interface BrokenLimits {
  /** Raising the amount to a channel's minimum breaks the fee limit. */
  readonly htlc_minimum: ReadonlySet<number>;
  readonly fee_limit: ReadonlySet<number>;
  readonly cltv_limit: ReadonlySet<number>;
  readonly hop_limit: ReadonlySet<number>;
}
