/** The rules for a forward about which a hook decides. The hook may settle it, so it is treated like a held payment. */
import { MIN_BLOCKS_TO_FULFILL } from '../invoice/rules.ts';
import type { CircuitData } from './circuit.ts';
import { MAX_HTLC_CLTV, type HtlcTerms } from './rules.ts';

/** Returns the first height at which a fulfill could no longer be removed before we would have to force close. */
export const failHeightOf = ({ cltvExpiry }: HtlcTerms): number => cltvExpiry - MIN_BLOCKS_TO_FULFILL + 1;

/**
 * Returns whether a hook may be asked. A hook that settles may pay out the amount that the onion names, so the incoming
 * HTLC must cover that amount.
 */
export const isInterceptable = ({ incoming, outgoing }: CircuitData, blockHeight: number): boolean =>
  incoming.amountMsat >= outgoing.amountMsat &&
  blockHeight < failHeightOf(incoming) &&
  incoming.cltvExpiry <= blockHeight + MAX_HTLC_CLTV;

export const isSettledByHook = ({ outgoing, paymentPreimage }: CircuitData): boolean =>
  paymentPreimage !== undefined && outgoing.channelIndex === undefined;
