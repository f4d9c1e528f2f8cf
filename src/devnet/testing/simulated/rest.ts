/** Says when a node has come to rest, and how many blocks help it get there. */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { FULFILMENT_BLOCKS } from '../../../../machines/channel/resolution/deadlines.ts';
import { confirmedSplice } from '../../../../machines/channel/splice/funding-views.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { MeshNode } from './node.ts';

const MAX_SKIPPED_BLOCKS = 12;

export function isAtRest({ node }: MeshNode): boolean {
  const { payments, invoices, circuits } = node.payments.liveActors;
  if (payments + invoices + circuits > 0) return false;
  return [...node.channels.all()].every(
    ({ isUsable, htlcs, data, lifecycle }) =>
      (isUsable && htlcs.size === 0 && data.feeUpdates.length === 0 && data.splices === undefined) ||
      isVoid(data, lifecycle),
  );
}

/**
 * Tells whether this is the accepter's end of a channel whose funding never existed. The opener's process ended before
 * `funding_signed` came, and the channel failed when the opener said that it knows no such channel.
 */
export const isVoid = ({ isOpener, confirmation }: ChannelData, lifecycle: unknown): boolean =>
  !isOpener && confirmation === undefined && lifecycle === 'failed';

export const waitsForBlocks = (channel: LiveChannel): boolean =>
  channel.lifecycle === 'confirming' || channel.lifecycle === 'closing' || waitsToLock(channel);

/** A splice that is deep enough, or whose replacement is being signed, waits for the peer instead. */
function waitsToLock({ value, data }: LiveChannel): boolean {
  const splice = confirmedSplice(data);
  return value.funding === 'pending' && splice !== undefined && splice.isLockedLocally !== true;
}

/** Tells whether the node leaves an output of a closed channel where it is until fees fall. */
export const waitsForLowFees = ({ node }: MeshNode): boolean =>
  [...node.channels.all()].some(({ data }) =>
    data.outputs.some(({ outpoint }) => outpoint !== undefined && node.sweeper.isPostponed(outpoint)),
  );

/** Returns how many blocks may come at once while closes wait: none of them passes the deadline of an HTLC. */
export function blocksToSkip(channels: readonly LiveChannel[], height: number): number {
  const expiries = channels.flatMap(({ htlcs, data }) =>
    data.ending === undefined
      ? [...htlcs.rows()].map(({ details }) => details.cltvExpiry - FULFILMENT_BLOCKS)
      : data.outputs.flatMap(({ htlc, state }) => (htlc && state !== 'resolved' ? [htlc.cltvExpiry] : [])),
  );
  return Math.max(1, Math.min(MAX_SKIPPED_BLOCKS, ...expiries.map((expiry) => expiry - height)));
}
