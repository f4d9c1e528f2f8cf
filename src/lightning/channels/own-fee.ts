import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { onSpentFunding } from '../../../machines/channel/ending/found-splices.ts';
import { isMutualClose } from '../../../machines/channel/ending/spending.ts';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { SIMPLE_CLOSE_SEQUENCE } from '../../../machines/commitment/simple-closing-transaction.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Sat } from '../../../protocols/units.ts';

/**
 * Returns the part of a closing transaction's fee that this node pays. The opener pays for a commitment and for a close
 * by `closing_signed`. In a simple close each side pays what its output lacks of its balance (BOLT 3, "Closing
 * Transaction"). That is read off the transaction, since the peer may have broadcast one without sending its signature.
 */
export function ownFeeOf(data: ChannelData, transaction: Transaction): Sat {
  const { ins, outs, version } = transaction;
  // Whatever fee a zero-fee commitment has is dust, of either side.
  if (version === TRUC_VERSION) return 0n;
  const feeSat = onSpentFunding(data).fundingSatoshis - sumOf(outs.map(({ value }) => value));
  const isSimple = ins[0]?.sequence === SIMPLE_CLOSE_SEQUENCE && isMutualClose(data, transaction);
  if (!isSimple) return data.isOpener ? feeSat : 0n;
  const ours = outs.filter(({ script }) => equals(script, data.localShutdownScript));
  return maxOf(0n, minOf(feeSat, toSatFloor(data.toLocalMsat) - sumOf(ours.map(({ value }) => value))));
}
