/** Feerates in this folder are whole satoshis per 1,000 virtual bytes, as in bitcoind. */

import type { Sat } from '../../../../protocols/units.ts';

/** Returns the fee for `vsize` virtual bytes at a feerate, in satoshi, rounded up. */
export function feeAtRateSat(feerateSatPerKvb: bigint, vsize: number): Sat {
  return (feerateSatPerKvb * BigInt(vsize) + 999n) / 1_000n;
}

/** Returns a feerate in the form of bitcoind's messages. */
export function feerateText(feerate: bigint): string {
  const digits = feerate.toString().padStart(9, '0');
  return `${digits.slice(0, -8)}.${digits.slice(-8)} BTC/kvB`;
}

/** Returns the feerate of a fee for `vsize` virtual bytes, rounded down. */
export function feerateSatPerKvb(feeSat: Sat, vsize: number): bigint {
  return vsize === 0 ? 0n : (feeSat * 1_000n) / BigInt(vsize);
}
