import type { ChannelData, Confirmation } from '../data.ts';

/** Consensus: an output of a coinbase can be spent from the 100th block after its own. */
export const COINBASE_MATURITY = 100;

type Place = Pick<Confirmation, 'depth' | 'transactionIndex'>;

/**
 * Tells whether the funding is a coinbase that no commitment can spend yet, so that no HTLC can be enforced (BOLT 2,
 * "The channel_ready Message").
 */
export const isImmature = (place: Place | undefined): boolean =>
  place?.transactionIndex === 0 && place.depth < COINBASE_MATURITY;

/** Returns the confirmations that the funding needs, as far as is known. */
export const depthNeeded = ({ minimumDepth, confirmation }: ChannelData): number =>
  confirmation?.transactionIndex === 0 ? Math.max(minimumDepth, COINBASE_MATURITY) : minimumDepth;
