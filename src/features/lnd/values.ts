/** Converts between the forms in which lnd and Runnel write the same value. */
import { hexOf } from '../../../protocols/hex.ts';
import { KEYSEND_TYPE } from '../../../protocols/onion/payload.ts';
import { toMsat, type Msat } from '../../../protocols/units.ts';
import type { RawRecord } from '../../../protocols/wire/tlv.ts';
import { MAX_HTLC_CLTV } from '../../lightning/routing/route-request.ts';
import type { Node } from '../../node/node.ts';
import { failure } from './status.ts';

export const MAX_CLTV_DELTA = 1_032;

/** As in lnd, the final CLTV delta of invoices and routes defaults to the delta with which the node forwards. */
export const defaultFinalDelta = ({ options }: Node): number =>
  Math.min(options.forwardingPolicy.cltvExpiryDelta, MAX_CLTV_DELTA);

/** Returns the limit on a route's total CLTV delta. Boltz's backend looks for the text of the second error. */
export function checkCltvLimit(cltvLimit: number, finalDelta: number): number {
  const limit = cltvLimit >>> 0 || MAX_HTLC_CLTV;
  if (limit > MAX_HTLC_CLTV) throw failure(`total time lock of ${limit} exceeds max allowed ${MAX_HTLC_CLTV}`);
  if (limit < finalDelta) throw failure(`cltv limit ${limit} should be greater than ${finalDelta}`);
  return limit;
}

export const networkOf = (chainName: string): string => ({ main: 'mainnet', test: 'testnet' })[chainName] ?? chainName;

export const secondsOf = (timeMs: number | undefined): bigint => BigInt(Math.floor((timeMs ?? 0) / 1_000));

export const nanosecondsOf = (timeMs: number | undefined): bigint => BigInt(Math.floor(timeMs ?? 0)) * 1_000_000n;

/** Returns undefined for a field of bytes that is not set. */
export const hexIfSet = (bytes: Uint8Array): string | undefined => (bytes.length === 0 ? undefined : hexOf(bytes));

/** Reads an amount that a request may give in either unit. */
export function amountOf(amountSat: bigint, amountMsat: bigint): Msat {
  if (amountSat !== 0n && amountMsat !== 0n) throw failure('sat and msat arguments are mutually exclusive');
  if (amountSat < 0n || amountMsat < 0n) throw failure('amount cannot be negative');
  return amountSat === 0n ? amountMsat : toMsat(amountSat);
}

export function hashIn(bytes: Uint8Array, kind = 'hash'): Uint8Array {
  if (bytes.length === 32) return bytes;
  throw failure(`invalid ${kind} length of ${bytes.length}, want 32`);
}

/** lnd counts the preimage of a keysend among the custom records. */
export function lndRecordsOf(
  records: readonly RawRecord[],
  keysendPreimage: Uint8Array | undefined,
): Record<string, Uint8Array> {
  const all = keysendPreimage === undefined ? records : [...records, { type: KEYSEND_TYPE, value: keysendPreimage }];
  return Object.fromEntries(all.map(({ type, value }) => [String(type), value]));
}
