/**
 * Computes the heights by which commitments and claims must confirm to avoid a loss of funds
 * (BOLT 2, "`cltv_expiry_delta` Selection"). If waiting costs nothing, there is no deadline and no extra fee is paid
 * for speed.
 */
import type { ChannelContext } from '../channel/context.ts';
import { FULFILMENT_BLOCKS, GRACE_BLOCKS } from '../channel/resolution/deadlines.ts';
import { GIVE_UP_BLOCKS } from '../forwarding/rules.ts';
import type { OutputHtlc, OutputRow } from './output.ts';

/**
 * Given the id of an outgoing HTLC, returns the expiry of the matching incoming HTLC. Returns undefined for our own
 * payments.
 */
export type UpstreamExpiryOf = (offeredId: bigint) => number | undefined;

export type ChannelHtlcs = Pick<ChannelContext, 'data' | 'htlcs'>;

/** The number of blocks that we allow for a transaction to confirm. */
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
  // The timeout claim cannot start until the HTLC has expired and the commitment has confirmed, so use the later of the
  // two heights.
  return timeoutDeadline(Math.max(htlc.cltvExpiry, blockHeight), upstreamExpiryOf(htlc.id));
}

/**
 * Returns the height by which the commitment must confirm so that we can still enforce `htlc`. We allow half of the
 * available time for the commitment to confirm, and the other half for the HTLC claim.
 */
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

/**
 * Returns the height by which the funding transaction must confirm so that we can still enforce `htlc`. This deadline
 * lies halfway between two heights: the height at which we would force close, and the deadline for the commitment to
 * confirm.
 */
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
 * Returns the deadline for the timeout claim of a forwarded HTLC. The claim becomes valid at height `start`.
 *
 * The peer can reveal the preimage at any time until our claim confirms, and we would then need `FULFILMENT_BLOCKS`
 * blocks to enforce the upstream HTLC. The deadline is therefore normally `upstreamExpiry - FULFILMENT_BLOCKS`.
 *
 * If the claim would have fewer than `BLOCKS_TO_CONFIRM` blocks to confirm, we extend the deadline to
 * `start + BLOCKS_TO_CONFIRM`. However, we never extend it past the height at which we fail the upstream HTLC.
 */
function timeoutDeadline(start: number, upstreamExpiry: number | undefined): number | undefined {
  if (upstreamExpiry === undefined) return undefined;
  const usual = Math.min(start + BLOCKS_TO_CONFIRM, upstreamExpiry - GIVE_UP_BLOCKS);
  return Math.max(upstreamExpiry - FULFILMENT_BLOCKS, usual);
}

const isFulfilled = ({ htlcs }: ChannelHtlcs, { direction, id }: OutputHtlc): boolean =>
  htlcs.get(direction, id)?.removal?.kind === 'fulfilled';
