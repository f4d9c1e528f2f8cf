/**
 * Converts between satoshis and bitcoind's amounts, which are JSON numbers in BTC with eight decimals. No other file
 * does this conversion.
 */

import type { Sat } from '../../../protocols/units.ts';

/**
 * Converts satoshis to a BTC amount for bitcoind's JSON. Every amount up to 21 million BTC can be converted back
 * without loss.
 */
export function satToBtc(amountSat: Sat): number {
  const digits = (amountSat < 0n ? -amountSat : amountSat).toString().padStart(9, '0');
  return Number(`${amountSat < 0n ? '-' : ''}${digits.slice(0, -8)}.${digits.slice(-8)}`);
}

/**
 * Converts a BTC amount from bitcoind's JSON to satoshis. Returns undefined if `btc` has more than eight decimals or is
 * not a finite number.
 */
export function btcToSat(btc: number): Sat | undefined {
  if (!Number.isFinite(btc) || Math.abs(btc) >= 1e12) return undefined;
  const text = btc.toFixed(8);
  if (Number(text) !== btc) return undefined;
  const sat = BigInt(text.replace('.', '').replace('-', ''));
  return text.startsWith('-') ? -sat : sat;
}
