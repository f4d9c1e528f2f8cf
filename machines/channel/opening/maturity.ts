import type { ChannelData, Confirmation } from '../data.ts';

/** The number of confirmations that a coinbase output needs before it can be spent. This is a consensus rule. */
export const COINBASE_MATURITY = 100;

type Place = Pick<Confirmation, 'depth' | 'transactionIndex'>;

/**
 * Returns whether the funding transaction is an immature coinbase. Until the coinbase matures, no commitment can spend
 * the funding output, so HTLCs cannot be enforced on chain (BOLT 2, "The channel_ready Message").
 */
export const isImmature = (place: Place | undefined): boolean =>
  place?.transactionIndex === 0 && place.depth < COINBASE_MATURITY;

/** Returns how many confirmations the funding transaction needs. A coinbase needs at least `COINBASE_MATURITY`. */
export const depthNeeded = ({ minimumDepth, confirmation }: ChannelData): number =>
  confirmation?.transactionIndex === 0 ? Math.max(minimumDepth, COINBASE_MATURITY) : minimumDepth;
