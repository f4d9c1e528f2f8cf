import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { onSpentFunding } from '../../../machines/channel/resolution/found-splices.ts';
import { isMutualClose } from '../../../machines/channel/resolution/spending.ts';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { SIMPLE_CLOSE_SEQUENCE } from '../../../machines/commitment/simple-closing-transaction.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Sat } from '../../../protocols/units.ts';

/**
 * Returns our share of a closing transaction's fee. The opener pays for a commitment and for a `closing_signed` close.
 * With `option_simple_close`, our share is our balance minus our output (BOLT 3, "Closing Transaction"). We compute it
 * from the transaction, since the peer may have broadcast it without sending us its signature.
 */
export function ownFeeOf(data: ChannelData, transaction: Transaction): Sat {
  const { ins, outs, version } = transaction;
  // Any fee of a zero-fee commitment comes from trimmed dust, which may belong to either side.
  if (version === TRUC_VERSION) return 0n;
  const feeSat = onSpentFunding(data).fundingSatoshis - sumOf(outs.map(({ value }) => value));
  const isSimple = ins[0]?.sequence === SIMPLE_CLOSE_SEQUENCE && isMutualClose(data, transaction);
  if (!isSimple) return data.isOpener ? feeSat : 0n;
  const ours = outs.filter(({ script }) => equals(script, data.localShutdownScript));
  return maxOf(0n, minOf(feeSat, toSatFloor(data.toLocalMsat) - sumOf(ours.map(({ value }) => value))));
}
