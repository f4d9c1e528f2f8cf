/**
 * bitcoind writes amounts as JSON numbers in BTC with eight decimals. Only this file converts them to satoshi and back.
 */

import type { Sat } from '../../../protocols/units.ts';

/**
 * Returns the number for an amount in bitcoind's JSON. The number is exact: every amount up to 21 million BTC can be
 * converted back without loss.
 */
export function satToBtc(amountSat: Sat): number {
  const digits = (amountSat < 0n ? -amountSat : amountSat).toString().padStart(9, '0');
  return Number(`${amountSat < 0n ? '-' : ''}${digits.slice(0, -8)}.${digits.slice(-8)}`);
}

/**
 * Returns the satoshi of an amount in bitcoind's JSON. Returns undefined if it has more than eight decimals or is not a
 * finite number.
 */
export function btcToSat(btc: number): Sat | undefined {
  if (!Number.isFinite(btc) || Math.abs(btc) >= 1e12) return undefined;
  const text = btc.toFixed(8);
  if (Number(text) !== btc) return undefined;
  const sat = BigInt(text.replace('.', '').replace('-', ''));
  return text.startsWith('-') ? -sat : sat;
}
