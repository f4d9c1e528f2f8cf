import { spendableMsat } from '../../../machines/stream/terms.ts';
import { minOf, sumOf, toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import type { PayeeStream, PayerStream, Stream } from './stream.ts';

/**
 * Returns the total paid over a stream channel. If we are the payer and the payee is an HTTP server, client programs
 * sign the payments without involving this node. In that case, we learn the total only when the server closes the
 * channel.
 */
export function paidMsat(stream: Stream): Msat {
  if (stream.role === 'payee') return receivedMsat(stream);
  if (stream.spend === undefined) return stream.signedMsat ?? 0n;
  return toMsat(stream.terms.capacitySat - stream.spend.returnedSat);
}

/**
 * Returns the total that we have received as payee.
 * - Until our closing transaction confirms, the result is the signed total minus `lateMsat`. That amount arrived so
 *   late that the payer's refund transaction may confirm before we can claim it.
 * - After confirmation, the result is the signed total, capped at the amount that the closing transaction actually
 *   claimed.
 */
function receivedMsat({ terms, voucher, lateMsat = 0n, spend }: PayeeStream): Msat {
  const takenSat = terms.capacitySat - (spend?.returnedSat ?? terms.capacitySat);
  return takenSat > 0n ? minOf(voucher.totalMsat, toMsat(takenSat)) : voucher.totalMsat - lateMsat;
}

/** Returns the amount that we have earned in a stream channel but not yet claimed on chain. */
export const owedMsat = (stream: Stream): Msat =>
  stream.role === 'payee' && stream.wasOpen && stream.spend === undefined ? paidMsat(stream) : 0n;

/** Returns how much more can be paid through the stream channel. */
export function leftMsat(stream: Stream): Msat {
  const isOpen = stream.state === 'open' || stream.state === 'funding' || stream.state === 'preparing';
  return isOpen ? spendableMsat(stream.terms) - paidMsat(stream) : 0n;
}

/**
 * Returns how much of an API token's budget this channel uses in the period since `sinceMs`. The result is the sum of:
 * - the funds that are still locked. They count in every period, because they can be spent at any time.
 * - the funding fee and the amount paid, unless the channel was closed before `sinceMs`.
 * - the fee of our refund or sweep transaction, if that transaction confirmed within the period.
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

/**
 * Returns how much of our money is still locked. The money is either in the stream channel itself, or in the closing
 * transaction's change output until we sweep that output.
 */
function lockedSat({ terms, spend, sweptHeight, data }: PayerStream): Sat {
  const isRefunded = spend !== undefined && data.returned === undefined;
  if (isRefunded) return 0n;
  return sweptHeight === undefined ? (spend?.returnedSat ?? terms.capacitySat) : 0n;
}

/**
 * Sums the funds that are locked in outgoing stream channels, and the unclaimed earnings in incoming stream channels.
 */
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
