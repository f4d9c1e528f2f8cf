import { spendableMsat } from '../../../machines/stream/terms.ts';
import { minOf, sumOf, toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import type { PayeeStream, PayerStream, Stream } from './stream.ts';

/**
 * Returns what was paid. What servers get, programs sign: the payer's node learns of it only when the server closes.
 */
export function paidMsat(stream: Stream): Msat {
  if (stream.role === 'payee') return receivedMsat(stream);
  if (stream.spend === undefined) return stream.signedMsat ?? 0n;
  return toMsat(stream.terms.capacitySat - stream.spend.returnedSat);
}

/** Once a block has the closing transaction, no total counts that it has not taken. */
function receivedMsat({ terms, voucher, lateMsat = 0n, spend }: PayeeStream): Msat {
  const takenSat = terms.capacitySat - (spend?.returnedSat ?? terms.capacitySat);
  return takenSat > 0n ? minOf(voucher.totalMsat, toMsat(takenSat)) : voucher.totalMsat - lateMsat;
}

/** Returns what this node has earned in a channel and not taken yet. */
export const owedMsat = (stream: Stream): Msat =>
  stream.role === 'payee' && stream.wasOpen && stream.spend === undefined ? paidMsat(stream) : 0n;

/** Returns what can still be paid. */
export function leftMsat(stream: Stream): Msat {
  const isOpen = stream.state === 'open' || stream.state === 'funding' || stream.state === 'preparing';
  return isOpen ? spendableMsat(stream.terms) - paidMsat(stream) : 0n;
}

/**
 * Returns what a channel takes from the budget of a token, in a period that began at `sinceMs`. Coins count for as long
 * as they are locked, since they can be paid at any time. What was paid counts from the closing on, and the fee of
 * taking the rest back from the block that has it.
 */
export function chargeOf(stream: PayerStream, sinceMs: number): Msat {
  const { state, spend, createdAtMs, spentAtMs = createdAtMs, returnFee } = stream;
  if (state === 'abandoned') return 0n;
  const heldSat = lockedSat(stream);
  const isCurrent = spend === undefined || spentAtMs >= sinceMs;
  const feeSat = heldSat === 0n && returnFee !== undefined && returnFee.atMs >= sinceMs ? returnFee.feeSat : 0n;
  return toMsat(heldSat + (isCurrent ? costSat(stream) : 0n) + feeSat);
}

/** Returns the fee of a channel's funding, and what its payee has taken. */
export const costSat = ({ state, terms, spend, funding }: PayerStream): Sat =>
  state === 'abandoned' ? 0n : (funding?.feeSat ?? 0n) + terms.capacitySat - (spend?.returnedSat ?? terms.capacitySat);

/** Returns what a channel holds of this node's coins, or owes them, and what is not in the wallet yet. */
function lockedSat({ terms, spend, sweptHeight, data }: PayerStream): Sat {
  const isRefunded = spend !== undefined && data.returned === undefined;
  if (isRefunded) return 0n;
  return sweptHeight === undefined ? (spend?.returnedSat ?? terms.capacitySat) : 0n;
}

/** Adds up what channels that have not ended hold. */
export function streamTotals(streams: readonly Stream[]) {
  const paying = streams.filter((stream): stream is PayerStream => stream.role === 'payer');
  const paid = streams.filter((stream): stream is PayeeStream => stream.role === 'payee');
  return {
    numPaying: paying.length,
    lockedSat: sumOf(paying.map(lockedSat)),
    numPaid: paid.length,
    earnedMsat: sumOf(paid.map(owedMsat)),
  };
}
