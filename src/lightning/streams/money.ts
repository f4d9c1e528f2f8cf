import { spendableMsat } from '../../../machines/stream/terms.ts';
import { minOf, sumOf, toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import type { PayeeStream, PayerStream, Stream } from './stream.ts';

/**
 * Returns the total paid over a channel. Payments to an HTTP server are signed by client programs, so the payer's node
 * learns their total only when the server closes the channel.
 */
export function paidMsat(stream: Stream): Msat {
  if (stream.role === 'payee') return receivedMsat(stream);
  if (stream.spend === undefined) return stream.signedMsat ?? 0n;
  return toMsat(stream.terms.capacitySat - stream.spend.returnedSat);
}

/**
 * Once the closing transaction is confirmed, the amount received is capped at the amount that this transaction claimed.
 */
function receivedMsat({ terms, voucher, lateMsat = 0n, spend }: PayeeStream): Msat {
  const takenSat = terms.capacitySat - (spend?.returnedSat ?? terms.capacitySat);
  return takenSat > 0n ? minOf(voucher.totalMsat, toMsat(takenSat)) : voucher.totalMsat - lateMsat;
}

/** Returns the amount that we have earned in a channel but not yet claimed on chain. */
export const owedMsat = (stream: Stream): Msat =>
  stream.role === 'payee' && stream.wasOpen && stream.spend === undefined ? paidMsat(stream) : 0n;

/** Returns the remaining spendable amount. */
export function leftMsat(stream: Stream): Msat {
  const isOpen = stream.state === 'open' || stream.state === 'funding' || stream.state === 'preparing';
  return isOpen ? spendableMsat(stream.terms) - paidMsat(stream) : 0n;
}

/**
 * Returns the amount that a channel charges to a token's budget in the period since `sinceMs`. Locked funds always
 * count, since they can be spent at any time. The amount paid is charged at the time of the close. The fee of the
 * refund or sweep is charged when that transaction confirms.
 */
export function chargeOf(stream: PayerStream, sinceMs: number): Msat {
  const { state, spend, createdAtMs, spentAtMs = createdAtMs, returnFee } = stream;
  if (state === 'abandoned') return 0n;
  const heldSat = lockedSat(stream);
  const isCurrent = spend === undefined || spentAtMs >= sinceMs;
  const feeSat = heldSat === 0n && returnFee !== undefined && returnFee.atMs >= sinceMs ? returnFee.feeSat : 0n;
  return toMsat(heldSat + (isCurrent ? costSat(stream) : 0n) + feeSat);
}

/** Returns the funding transaction's fee plus the amount that the payee has claimed. */
export const costSat = ({ state, terms, spend, funding }: PayerStream): Sat =>
  state === 'abandoned' ? 0n : (funding?.feeSat ?? 0n) + terms.capacitySat - (spend?.returnedSat ?? terms.capacitySat);

/** Returns our funds that are still locked in the channel, or in its unswept change output. */
function lockedSat({ terms, spend, sweptHeight, data }: PayerStream): Sat {
  const isRefunded = spend !== undefined && data.returned === undefined;
  if (isRefunded) return 0n;
  return sweptHeight === undefined ? (spend?.returnedSat ?? terms.capacitySat) : 0n;
}

/** Sums the locked and earned amounts of the live channels. */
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
