/** Offers, requests and invoices share these rules. */
import { equals } from 'uint8arrays/equals';
import { bytesOf } from '../hex.ts';
import { minOf } from '../units.ts';
import { featureBits } from '../wire/features.ts';
import { OfferError } from './errors.ts';

/** A node checks a form against its chain and its time, in milliseconds since 1970. */
export interface Context {
  readonly chainHash: Uint8Array;
  readonly nowMs: number;
}

type Field = { readonly type: bigint };

/** A form that names no chain is for Bitcoin's mainnet. */
export const MAINNET = bytesOf('6fe28c0ab6f1b372c1a6a246ae63f74f931e8365e15a089c68d6190000000000');

/** Returns the chain as a writer names it: mainnet goes without saying. */
export const namedChain = (chainHash: Uint8Array): Uint8Array | undefined =>
  equals(chainHash, MAINNET) ? undefined : chainHash;

export function requireChain(noun: string, chains: readonly Uint8Array[], chainHash: Uint8Array, field: Field): void {
  if (chains.some((chain) => equals(chain, chainHash))) return;
  throw new OfferError('bolt12_wrong_chain', `The ${noun} is for another network than this node's.`, field);
}

/** A later time than the end of the year 9999 cannot be written as a date. */
const LAST_SECOND = 253_402_300_799n;

/** Returns a time of the wire in milliseconds since 1970. */
export const toMs = (seconds: bigint): number => Number(minOf(seconds, LAST_SECOND)) * 1_000;

/** The second that a form names as its expiry is its last one. */
export const isPast = (expiresAtMs: number, nowMs: number): boolean => nowMs >= expiresAtMs + 1_000;

export function requireUnexpired(noun: string, expiresAtMs: number, nowMs: number, field: Field): void {
  if (!isPast(expiresAtMs, nowMs)) return;
  const message = `The ${noun} expired at ${new Date(expiresAtMs).toISOString()}. Ask for a new one.`;
  throw new OfferError('bolt12_expired', message, field);
}

/** Returns the first even bit of a bitfield that is not among the known ones. */
export const unknownEvenBit = (features: Uint8Array | undefined, known: readonly number[] = []): number | undefined =>
  featureBits(features ?? new Uint8Array()).find((bit) => bit % 2 === 0 && !known.includes(bit));

export function requireKnownFeatures(
  noun: string,
  features: Uint8Array | undefined,
  field: Field,
  known?: readonly number[],
): void {
  const bit = unknownEvenBit(features, known);
  if (bit === undefined) return;
  throw new OfferError('bolt12_unknown_feature', `The ${noun} requires feature ${bit}, which Runnel lacks.`, field);
}

/** A list that is present has an entry. */
export function requireEntries(noun: string, list: readonly unknown[] | undefined, what: string, field: Field): void {
  if (list?.length === 0) throw new OfferError('bolt12_malformed', `The ${noun} has an empty list of ${what}.`, field);
}
