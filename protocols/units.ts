/**
 * Amounts and ids whose types say what they are. The types cost nothing at run time.
 *
 * The compiler refuses one kind where another is expected: a `Sat` for an `Msat`, a `NodeId` for a `DisplayTxid`.
 * It does not check arithmetic: a sum of amounts is a plain `bigint`, and every type here accepts the plain value that
 * it is made of. So code computes without casts, and the next parameter or field with a unit names it again.
 * No type here promises a range or a format: codecs and the API's fields check those.
 */
declare const kind: unique symbol;
type Kind<Value, Name extends string> = Value & { readonly [kind]?: Name };

/** Millisatoshi: what HTLCs and balances count in. */
export type Msat = Kind<bigint, 'msat'>;
/** Satoshi: what transactions count in. */
export type Sat = Kind<bigint, 'sat'>;

/** A txid as transactions and messages hold it: the bytes of the hash, in the order in which it was computed. */
export type Txid = Kind<Uint8Array, 'txid'>;
/** A txid as people and bitcoind write it: the same bytes in reverse, in hex. */
export type DisplayTxid = Kind<string, 'txid'>;

/** A node's 33-byte compressed public key in lower-case hex. Messages and channels hold the key as bytes. */
export type NodeId = Kind<string, 'nodeId'>;

/** There are 21 million bitcoin (BOLT 1, "Fundamental Types"). */
export const MAX_SATOSHIS: Sat = 0x000775f05a074000n;
export const MAX_MSAT: Msat = 0x1d24b2dfac520000n;

export const BLOCKS_A_DAY = 144;

export const toMsat = (amountSat: Sat): Msat => amountSat * 1000n;

/** Whole satoshi, without the rest: BOLT 3 rounds every output down. Rounds towards zero if the amount is negative. */
export const toSatFloor = (amountMsat: Msat): Sat => amountMsat / 1000n;

/** Rounds an amount of 0 or more up to whole satoshi. */
export const toSatCeil = (amountMsat: Msat): Sat => (amountMsat + 999n) / 1000n;

// `Math` has `min` and `max` for numbers only.
export const minOf = (a: bigint, b: bigint): bigint => (a < b ? a : b);
export const maxOf = (a: bigint, b: bigint): bigint => (a > b ? a : b);
export const sumOf = (amounts: readonly bigint[]): bigint => amounts.reduce((total, amount) => total + amount, 0n);
