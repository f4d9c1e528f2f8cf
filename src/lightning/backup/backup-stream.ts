import type { Outpoint } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';

/** What a backup holds of a stream channel over which its node pays. With the seed, it is enough for the refund. */
export interface BackupStream {
  readonly channelIndex: number;
  readonly funding: Outpoint;
  readonly capacitySat: Sat;
  readonly expiryHeight: number;
  readonly payee: string;
  readonly payeeKey: Uint8Array;
  readonly payeeSalt: Uint8Array;
  readonly openedAtHeight: number;
  readonly createdAtMs: number;
}
