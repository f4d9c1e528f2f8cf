import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { onSpentFunding } from '../../../machines/channel/resolution/found-splices.ts';
import { isMutualClose } from '../../../machines/channel/resolution/spending.ts';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { SIMPLE_CLOSE_SEQUENCE } from '../../../machines/commitment/simple-closing-transaction.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Sat } from '../../../protocols/units.ts';

/**
 * Returns our share of the fee of the transaction that closed the channel.
 *
 * - For a commitment or a `closing_signed` close, the opener pays the whole fee.
 * - With `option_simple_close`, our share is our balance minus our output (BOLT 3, "Closing Transaction"). We read the
 *   output from the transaction itself, because the peer may have broadcast the transaction without sending us a
 *   signature.
 */
export function ownFeeOf(data: ChannelData, transaction: Transaction): Sat {
  const { ins, outs, version } = transaction;
  // Our share of the fee is 0 for a zero-fee commitment. Such a commitment can still pay a small fee from trimmed dust.
  // We do not count that fee as ours, because the dust may belong to either side.
  if (version === TRUC_VERSION) return 0n;
  const feeSat = onSpentFunding(data).fundingSatoshis - sumOf(outs.map(({ value }) => value));
  const isSimple = ins[0]?.sequence === SIMPLE_CLOSE_SEQUENCE && isMutualClose(data, transaction);
  if (!isSimple) return data.isOpener ? feeSat : 0n;
  const ours = outs.filter(({ script }) => equals(script, data.localShutdownScript));
  return maxOf(0n, minOf(feeSat, toSatFloor(data.toLocalMsat) - sumOf(ours.map(({ value }) => value))));
}
