import type { Outpoint } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';

/** The backup of an outgoing stream channel. Together with the seed, it is enough to claim the refund. */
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
