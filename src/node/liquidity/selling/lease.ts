import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { Sale } from './sale-store.ts';

export const BLOCK_MS = 10 * 60_000;

/** Returns how many blocks of a sale's lease are left. A lease begins with the block that holds the funding. */
export function leaseBlocksLeft(sale: Sale | undefined, channel: LiveChannel | undefined, height: number): number {
  if (sale?.state !== 'leased' || channel === undefined) return 0;
  return Math.max(0, (channel.data.confirmation?.blockHeight ?? height) + sale.leaseBlocks - height);
}
