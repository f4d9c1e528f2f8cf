import { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid } from '../../../protocols/units.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';

export interface RawTransaction {
  readonly txid: DisplayTxid;
  readonly raw: Uint8Array;
}

/** Decodes a transaction from the database. Its txid serves as a checksum of everything but the witnesses. */
export function storedTransaction({ txid, raw }: RawTransaction): Transaction {
  const transaction = Transaction.fromBuffer(raw);
  if (transaction.getId() !== txid) throw new InvalidValue('its transaction does not match its txid');
  return transaction;
}
