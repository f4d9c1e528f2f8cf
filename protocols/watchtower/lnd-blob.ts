/**
 * A client of lnd's watchtower protocol gives the tower a hint and a blob for each revoked commitment (lnd's
 * `watchtower/blob`, version 0). Both derive from the commitment's txid, so the tower can read a blob only once that
 * commitment is broadcast.
 */
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { concat } from 'uint8arrays/concat';
import { sha256 } from '../crypto/hash.ts';
import { RunnelError } from '../errors.ts';
import type { Txid } from '../units.ts';
import { bytes, decode, encode, struct, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { curvePoint, signature, u32, u8 } from '../wire/types.ts';

export const HINT_BYTES = 16;
export const NONCE_BYTES = 24;
/** A blob is a nonce, a kit of 274 bytes and a tag of 16. lnd's tower takes no other length. */
export const BLOB_BYTES = 314;

const MAX_PAYOUT_SCRIPT_BYTES = 42;
/** A key and a signature take so many bytes. */
const TO_REMOTE_BYTES = 33 + 64;

/** A justice kit is what a tower needs, beside the revoked commitment, to punish it. Signatures have 64 bytes. */
export interface JusticeKit {
  readonly payoutScript: Uint8Array;
  readonly revocationPubkey: Uint8Array;
  /** `to_local` pays to this key of the cheater after `toSelfDelay` blocks. */
  readonly localDelayedPubkey: Uint8Array;
  readonly toSelfDelay: number;
  readonly toLocalSignature: Uint8Array;
  /** The client may have the tower take the client's own output too. */
  readonly toRemote?: { readonly pubkey: Uint8Array; readonly signature: Uint8Array } | undefined;
}

/**
 * A blob holds no justice kit, for one of these reasons:
 *
 * - `blob_wrong_length`: it has not `BLOB_BYTES`
 * - `blob_wrong_key`: it was not made for this txid, or was changed since
 * - `blob_malformed`: what it holds is not a kit
 */
export class BlobError extends RunnelError {
  declare readonly code: 'blob_wrong_length' | 'blob_wrong_key' | 'blob_malformed';
}

/** The payout script is padded, so that the length of a blob does not show its kind. */
const paddedScript: Codec<Uint8Array> = {
  read(reader) {
    const length = u8.read(reader);
    requirePayoutLength(length);
    return reader.bytes(MAX_PAYOUT_SCRIPT_BYTES).slice(0, length);
  },
  write(writer, script) {
    requirePayoutLength(script.length);
    u8.write(writer, script.length);
    writer.bytes(script);
    writer.bytes(new Uint8Array(MAX_PAYOUT_SCRIPT_BYTES - script.length));
  },
};

const keyAndSignature = struct({ pubkey: curvePoint, signature });

/** A kit without `to_remote` has zeros in its place. lnd knows it by a first byte that begins no compressed key. */
const toRemote: Codec<JusticeKit['toRemote']> = {
  read(reader) {
    const field = reader.bytes(TO_REMOTE_BYTES);
    return field[0] === 2 || field[0] === 3 ? decode(keyAndSignature, field) : undefined;
  },
  write(writer, value) {
    if (value === undefined) writer.bytes(new Uint8Array(TO_REMOTE_BYTES));
    else keyAndSignature.write(writer, value);
  },
};

const justiceKit: Codec<JusticeKit> = struct<JusticeKit>({
  payoutScript: paddedScript,
  revocationPubkey: curvePoint,
  localDelayedPubkey: curvePoint,
  toSelfDelay: u32,
  toLocalSignature: signature,
  toRemote,
});

/** Returns the 16 bytes by which a tower finds the blobs for a transaction. */
export function breachHint(txid: Txid): Uint8Array {
  return sha256(txid).slice(0, HINT_BYTES);
}

/** Returns the key of the blobs for a transaction. */
export function breachKey(txid: Txid): Uint8Array {
  return sha256(concat([txid, txid]));
}

/**
 * Returns the blob for the revoked commitment `txid`. The nonce must be random, or at least never serve two different
 * kits of one commitment. Throws `WireError` for a nonce or a field that does not fit.
 */
export function encryptKit(kit: JusticeKit, txid: Txid, nonce: Uint8Array): Uint8Array {
  const start = encode(bytes(NONCE_BYTES), nonce);
  return concat([start, xchacha20poly1305(breachKey(txid), nonce).encrypt(encode(justiceKit, kit))]);
}

/** Returns the kit in a blob for the commitment `txid`. Throws `BlobError`. */
export function decryptKit(blob: Uint8Array, txid: Txid): JusticeKit {
  if (blob.length !== BLOB_BYTES) {
    throw new BlobError('blob_wrong_length', `expected a blob of ${BLOB_BYTES} bytes, got ${blob.length}`);
  }
  const cipher = xchacha20poly1305(breachKey(txid), blob.subarray(0, NONCE_BYTES));
  try {
    return decode(justiceKit, cipher.decrypt(blob.subarray(NONCE_BYTES)));
  } catch (cause) {
    if (cause instanceof WireError) {
      throw new BlobError('blob_malformed', `the blob holds no justice kit: ${cause.message}`, {}, { cause });
    }
    throw new BlobError('blob_wrong_key', 'the blob was not encrypted for this transaction', {}, { cause });
  }
}

function requirePayoutLength(length: number): void {
  if (length <= MAX_PAYOUT_SCRIPT_BYTES) return;
  throw new WireError('wire_too_long', `expected at most ${MAX_PAYOUT_SCRIPT_BYTES} bytes, got ${length}`);
}
