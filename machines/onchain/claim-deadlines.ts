/**
 * Says by which height a block must hold a commitment or a claim, so that no money is lost (BOLT 2,
 * "`cltv_expiry_delta` Selection"). Where nothing is lost by waiting there is no deadline, and nothing is paid for haste.
 */
import type { ChannelContext } from '../channel/context.ts';
import { FULFILMENT_BLOCKS, GRACE_BLOCKS } from '../channel/ending/deadlines.ts';
import { GIVE_UP_BLOCKS } from '../forwarding/rules.ts';
import type { OutputHtlc, OutputRow } from './output.ts';

/** Returns the expiry of the incoming HTLC for which this node offered the one with this id; undefined for its own payments. */
export type UpstreamExpiryOf = (offeredId: bigint) => number | undefined;

export type ChannelHtlcs = Pick<ChannelContext, 'data' | 'htlcs'>;

/** A transaction may take this many blocks to confirm. */
const BLOCKS_TO_CONFIRM = 12;

/** Returns the deadline for the claim of an output. */
export function outputDeadline(
  context: ChannelContext,
  { kind, htlc, blockHeight, paymentPreimage }: OutputRow,
  upstreamExpiryOf: UpstreamExpiryOf,
): number | undefined {
  if (kind.startsWith('revoked')) return blockHeight + context.data.local.toSelfDelay;
  if (kind !== 'htlc' || htlc === undefined) return undefined;
  if (htlc.direction === 'received') return htlc.cltvExpiry;
  if (paymentPreimage !== undefined || isFulfilled(context, htlc)) return undefined;
  // The commitment may have been confirmed after the expiry.
  return timeoutDeadline(Math.max(htlc.cltvExpiry, blockHeight), upstreamExpiryOf(htlc.id));
}

/** Returns the deadline that an HTLC sets for its commitment, which gets the first half of the blocks that both have. */
export function commitmentDeadline(
  context: ChannelHtlcs,
  htlc: OutputHtlc,
  upstreamExpiryOf: UpstreamExpiryOf,
): number | undefined {
  const { direction, id, cltvExpiry } = htlc;
  if (direction === 'received') return isFulfilled(context, htlc) ? cltvExpiry - FULFILMENT_BLOCKS / 2 : undefined;
  const start = cltvExpiry + GRACE_BLOCKS;
  const end = isFulfilled(context, htlc) ? undefined : timeoutDeadline(start, upstreamExpiryOf(id));
  return end && Math.ceil((start + end) / 2);
}

/** Returns the deadline that an HTLC sets for an unconfirmed funding, which gets the first half of the commitment's blocks. */
export function fundingDeadline(
  context: ChannelHtlcs,
  htlc: OutputHtlc,
  upstreamExpiryOf: UpstreamExpiryOf,
): number | undefined {
  const start = htlc.cltvExpiry + (htlc.direction === 'received' ? -FULFILMENT_BLOCKS : GRACE_BLOCKS);
  const end = commitmentDeadline(context, htlc, upstreamExpiryOf);
  return end && Math.ceil((start + end) / 2);
}

/**
 * Returns the deadline for taking back a forwarded HTLC that can be claimed from `start` on. Until then the peer may still
 * show the preimage, and this node needs `FULFILMENT_BLOCKS` to enforce that upstream. If the expiries are too close for
 * both, the claim gets its usual time, but not beyond the height at which the forward is given up.
 */
function timeoutDeadline(start: number, upstreamExpiry: number | undefined): number | undefined {
  if (upstreamExpiry === undefined) return undefined;
  const usual = Math.min(start + BLOCKS_TO_CONFIRM, upstreamExpiry - GIVE_UP_BLOCKS);
  return Math.max(upstreamExpiry - FULFILMENT_BLOCKS, usual);
}

const isFulfilled = ({ htlcs }: ChannelHtlcs, { direction, id }: OutputHtlc): boolean =>
  htlcs.get(direction, id)?.removal?.kind === 'fulfilled';
