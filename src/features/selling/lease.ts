import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { heightOf } from '../../lightning/channels/splicing/own-splices.ts';
import type { Sale } from './sale-store.ts';

export const BLOCK_MS = 10 * 60_000;

/** A lease begins with the block that holds the channel's first funding (bLIP 52, `min_lifetime`). */
export function leaseStartHeight({ data }: LiveChannel): number | undefined {
  const { confirmation, formerFundings: [first] = [] } = data;
  return first === undefined ? confirmation?.blockHeight : heightOf(first.shortChannelId);
}

/** Returns how many blocks of a sale's lease are left. */
export function leaseBlocksLeft(sale: Sale | undefined, channel: LiveChannel | undefined, height: number): number {
  if (sale?.state !== 'leased' || channel === undefined) return 0;
  return Math.max(0, (leaseStartHeight(channel) ?? height) + sale.leaseBlocks - height);
}
