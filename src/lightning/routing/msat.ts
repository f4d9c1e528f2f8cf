import { MAX_INBOUND_MILLIONTHS } from '../../../protocols/gossip/inbound-fee.ts';
import type { Msat } from '../../../protocols/units.ts';

/**
 * Amounts inside the router are millisatoshi, held as integers in float64 (`Float64Array`), never as fractions.
 *
 * Why not bigint: reading a bigint out of a typed array allocates, and a search reads some hundred thousand amounts.
 *
 * Why it is exact: each amount is an integer of at most `MAX_AMOUNT_MSAT` = 2^53 - 1, and float64 holds each of those
 * exactly. That is 90,071 BTC, more than any HTLC that could be sent. A larger value (a capacity, an
 * `htlc_maximum_msat` of 2^64 - 1) is an upper bound. It is clamped where it enters (`clampMsat`), which changes no
 * decision. Amounts leave as bigint (`msatOf`). The only arithmetic is `+`, comparison and `forwardingFeeMsat`, each
 * with its proof below.
 *
 * Scores (the price of risk) are not money. They are rounded down to integers as well, only so that equal paths compare
 * equal.
 */
export const MAX_AMOUNT_MSAT = Number.MAX_SAFE_INTEGER;

const MAX_AMOUNT = BigInt(MAX_AMOUNT_MSAT);
const MILLION = 1_000_000;

/**
 * Returns an upper bound on an amount as the router keeps it: exact up to `MAX_AMOUNT_MSAT`, and `MAX_AMOUNT_MSAT` for
 * all above. Negative amounts become 0.
 */
export function clampMsat(amountMsat: Msat): number {
  if (amountMsat <= 0n) return 0;
  return amountMsat >= MAX_AMOUNT ? MAX_AMOUNT_MSAT : Number(amountMsat);
}

/** Returns an amount of the router as the rest of the node holds it. */
export function msatOf(amount: number): Msat {
  return BigInt(amount);
}

/**
 * BOLT 7, "HTLC Fees": the fee is the base fee plus the proportional part of the amount forwarded, the division rounded
 * down.
 *
 * The result is exact whenever it is at most `MAX_AMOUNT_MSAT`. It is above `MAX_AMOUNT_MSAT` whenever the true fee is,
 * so a limit always catches it. This holds for `amount` <= 2^53 - 1 and `base`, `ppm` < 2^32.
 *
 * Proof: where amount·ppm is below 2^53 it is exact, and so is the floor of its quotient, by the argument below. Else
 * `amount` = q·10^6 + r, so the fee is base + q·ppm + ⌊r·ppm / 10^6⌋. r·ppm < 10^6·2^32 < 2^53 is exact. Both quotients
 * are below 2^34, where rounding moves a value by at most 2^-20 < 10^-6, less than the distance of a non-multiple of
 * 10^6 to the next integer: the floors are exact. q·ppm and the sums are exact below 2^53. Since rounding is monotone
 * and 2^53 is representable, a value that is truly at or above 2^53 stays so.
 */
export function forwardingFeeMsat(amount: number, base: number, ppm: number): number {
  const product = amount * ppm;
  if (product <= MAX_AMOUNT_MSAT) return base + Math.floor(product / MILLION);
  const q = Math.floor(amount / MILLION);
  const r = amount - q * MILLION;
  return base + q * ppm + Math.floor((r * ppm) / MILLION);
}

/**
 * Returns lnd's inbound fee on `charged`, the forwarded amount plus the outbound fee. The caller keeps the node's total
 * fee from falling below zero. This is the arithmetic of `totalFeeMsat`, and as exact as `forwardingFeeMsat`.
 */
export function inboundFeeMsat(charged: number, base: number, ppm: number): number {
  const proportional = forwardingFeeMsat(charged, 0, Math.min(Math.abs(ppm), MAX_INBOUND_MILLIONTHS));
  return ppm < 0 ? base - proportional : base + proportional;
}

/**
 * Returns a lower bound on an inbound fee, if the node forwards at least `amount` and receives at most `ceiling`.
 *
 * A discount of the share r grows with the charged amount c. The node receives at least c·(1 - r) + base, which bounds c.
 */
export function leastInboundFeeMsat(amount: number, ceiling: number, base: number, ppm: number): number {
  if (ppm >= 0) return inboundFeeMsat(amount, base, ppm);
  if (ppm <= -MILLION) return -MAX_AMOUNT_MSAT;
  const most = (Math.max(ceiling - base, 0) * -ppm) / (MILLION + ppm);
  // The factor makes up for rounding errors in `most`.
  return Math.max(-MAX_AMOUNT_MSAT, base - Math.floor(most * (1 + 1e-12)));
}
