import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { heightOf } from '../../../lightning/channels/own-splices.ts';
import type { Sale } from './sale-store.ts';

export const BLOCK_MS = 10 * 60_000;

/** Returns how many blocks of a sale's lease are left. A lease begins with the block that holds the first funding. */
export function leaseBlocksLeft(sale: Sale | undefined, channel: LiveChannel | undefined, height: number): number {
  if (sale?.state !== 'leased' || channel === undefined) return 0;
  const { confirmation, formerFundings: [first] = [] } = channel.data;
  const fundedAt = first === undefined ? confirmation?.blockHeight : heightOf(first.shortChannelId);
  return Math.max(0, (fundedAt ?? height) + sale.leaseBlocks - height);
}
