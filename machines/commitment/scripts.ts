import { opcodes, script, type TxOutput } from 'bitcoinjs-lib';
import { compare } from 'uint8arrays/compare';
import { concat } from 'uint8arrays/concat';
import { equals } from 'uint8arrays/equals';
import { hash160, ripemd160, sha256 } from '../../protocols/crypto/hash.ts';
import { ANCHOR_SAT } from './fees.ts';
import { FORMATS } from './formats.ts';
import type { CommitmentKeys } from './keys.ts';
import type { CommitmentFormat, CommitmentHtlc } from './spec.ts';

/**
 * `1 OP_CHECKSEQUENCEVERIFY OP_DROP` prevents an output from being spent in the same block as the commitment. In the
 * `anchors` format, all outputs except the anchors are delayed by at least one block.
 */
const ONE_BLOCK_DELAY = [opcodes.OP_1, opcodes.OP_CHECKSEQUENCEVERIFY, opcodes.OP_DROP];
const PREIMAGE_LENGTH = Uint8Array.of(32);
const PUBKEY_LENGTH = 33;
const PUSH_32_BYTES = 32;
const PUSH_20_BYTES = 20;

/**
 * Returns the 2-of-2 multisig script of the funding output, with the keys in lexicographic order
 * (BOLT 3, "Funding Transaction Output").
 */
export function fundingScript(fundingPubkeyA: Uint8Array, fundingPubkeyB: Uint8Array): Uint8Array {
  const [lesser, greater] =
    compare(fundingPubkeyA, fundingPubkeyB) < 0 ? [fundingPubkeyA, fundingPubkeyB] : [fundingPubkeyB, fundingPubkeyA];
  return script.compile([opcodes.OP_2, lesser, greater, opcodes.OP_2, opcodes.OP_CHECKMULTISIG]);
}

/**
 * Returns the `to_local` script of BOLT 3. The output of an HTLC transaction uses the same script. The owner can spend
 * the output after `toSelfDelay` blocks. The other node can spend the output immediately if it has the revocation key.
 */
export function toLocalScript(
  keys: Pick<CommitmentKeys, 'revocationPubkey' | 'localDelayedPubkey'>,
  toSelfDelay: number,
): Uint8Array {
  return script.compile([
    opcodes.OP_IF,
    keys.revocationPubkey,
    opcodes.OP_ELSE,
    script.number.encode(toSelfDelay),
    opcodes.OP_CHECKSEQUENCEVERIFY,
    opcodes.OP_DROP,
    keys.localDelayedPubkey,
    opcodes.OP_ENDIF,
    opcodes.OP_CHECKSIG,
  ]);
}

/**
 * Returns the witness script of `to_remote` in the `anchors` format. The script imposes a one-block delay. In other
 * formats, `to_remote` pays to the P2WPKH of `remotePubkey`.
 */
export function toRemoteAnchorsScript(remotePubkey: Uint8Array): Uint8Array {
  return script.compile([remotePubkey, opcodes.OP_CHECKSIGVERIFY, opcodes.OP_1, opcodes.OP_CHECKSEQUENCEVERIFY]);
}

/**
 * Returns the witness script of an anchor. The anchor's owner can spend it immediately, and anyone can spend it after
 * 16 blocks.
 */
export function anchorScript(fundingPubkey: Uint8Array): Uint8Array {
  return script.compile([
    fundingPubkey,
    opcodes.OP_CHECKSIG,
    opcodes.OP_IFDUP,
    opcodes.OP_NOTIF,
    opcodes.OP_16,
    opcodes.OP_CHECKSEQUENCEVERIFY,
    opcodes.OP_ENDIF,
  ]);
}

export type HtlcScript = (htlc: Pick<CommitmentHtlc, 'direction' | 'paymentHash' | 'cltvExpiry'>) => Uint8Array;

/** Returns the start of every HTLC script, with which the revocation key spends the output. */
export function htlcRevocationClause(revocationPubkey: Uint8Array): Uint8Array {
  const { OP_DUP, OP_HASH160, OP_EQUAL, OP_IF, OP_CHECKSIG, OP_ELSE } = opcodes;
  return script.compile([OP_DUP, OP_HASH160, hash160(revocationPubkey), OP_EQUAL, OP_IF, OP_CHECKSIG, OP_ELSE]);
}

/**
 * Returns a function that builds the witness scripts for a commitment's HTLC outputs (BOLT 3, "Offered HTLC Outputs"
 * and "Received HTLC Outputs"). A commitment may have hundreds of these scripts, differing only in payment hash and
 * expiry, so we compile the common parts just once.
 */
export function htlcScripts(format: CommitmentFormat, keys: CommitmentKeys): HtlcScript {
  const start = concat([
    htlcRevocationClause(keys.revocationPubkey),
    script.compile([keys.remoteHtlcPubkey, opcodes.OP_SWAP, opcodes.OP_SIZE, PREIMAGE_LENGTH, opcodes.OP_EQUAL]),
  ]);
  const multisig = script.compile([
    opcodes.OP_2,
    opcodes.OP_SWAP,
    keys.localHtlcPubkey,
    opcodes.OP_2,
    opcodes.OP_CHECKMULTISIG,
  ]);
  const delay = FORMATS[format].outputDelay === 0 ? [] : ONE_BLOCK_DELAY;
  const end = script.compile([opcodes.OP_CHECKSIG, opcodes.OP_ENDIF, ...delay, opcodes.OP_ENDIF]);

  const beforeOfferedHash = concat([
    start,
    Uint8Array.of(opcodes.OP_NOTIF, opcodes.OP_DROP),
    multisig,
    Uint8Array.of(opcodes.OP_ELSE, opcodes.OP_HASH160, PUSH_20_BYTES),
  ]);
  const afterOfferedHash = concat([Uint8Array.of(opcodes.OP_EQUALVERIFY), end]);

  const beforeReceivedHash = concat([start, Uint8Array.of(opcodes.OP_IF, opcodes.OP_HASH160, PUSH_20_BYTES)]);
  const beforeExpiry = concat([
    Uint8Array.of(opcodes.OP_EQUALVERIFY),
    multisig,
    Uint8Array.of(opcodes.OP_ELSE, opcodes.OP_DROP),
  ]);
  const afterExpiry = concat([Uint8Array.of(opcodes.OP_CHECKLOCKTIMEVERIFY, opcodes.OP_DROP), end]);

  return ({ direction, paymentHash, cltvExpiry }) => {
    const hash = ripemd160(paymentHash);
    if (direction === 'offered') return concat([beforeOfferedHash, hash, afterOfferedHash]);
    const expiry = script.compile([script.number.encode(cltvExpiry)]);
    return concat([beforeReceivedHash, hash, beforeExpiry, expiry, afterExpiry]);
  };
}

/** Returns the version 0 P2WSH `scriptpubkey` of a witness script. */
export function p2wsh(witnessScript: Uint8Array): Uint8Array {
  return concat([Uint8Array.of(opcodes.OP_0, PUSH_32_BYTES), sha256(witnessScript)]);
}

/** Returns the version 0 P2WPKH `scriptpubkey` of a 33-byte public key. */
export function p2wpkh(publicKey: Uint8Array): Uint8Array {
  return concat([Uint8Array.of(opcodes.OP_0, PUSH_20_BYTES), hash160(publicKey)]);
}

/** Anyone can spend this `scriptpubkey` with an empty witness (pay-to-anchor, BIP 433). */
export const SHARED_ANCHOR_SCRIPT = Uint8Array.of(opcodes.OP_1, 2, 0x4e, 0x73);

/**
 * Returns whether a commitment output is an anchor. We recognize the shared anchor by its script, and a per-side anchor
 * by its amount of 330 sat. No other output can have that amount, because every allowed dust limit is higher.
 */
export const isAnchorOutput = ({ script: output, value }: TxOutput): boolean =>
  value === ANCHOR_SAT || equals(output, SHARED_ANCHOR_SCRIPT);

// The functions below identify an output by the last item of the witness that spends it. That item is:
// - the witness script, for P2WSH
// - the public key, for P2WPKH
// - empty, for the shared anchor
//
// The item's length tells these cases apart, since every witness script in a channel is longer than a public key.

/** Returns the last item of the witness that spends `to_remote`: either the public key or the witness script. */
export const toRemoteItem = (format: CommitmentFormat, remotePubkey: Uint8Array): Uint8Array =>
  FORMATS[format].outputDelay === 0 ? remotePubkey : toRemoteAnchorsScript(remotePubkey);

/**
 * Returns the last item of the witness that spends an anchor. For a per-side anchor, the item is the witness script for
 * `fundingPubkey`. For the shared anchor, the item is empty.
 */
export const anchorItem = (format: CommitmentFormat, fundingPubkey: Uint8Array): Uint8Array =>
  FORMATS[format].anchors === 'shared' ? new Uint8Array() : anchorScript(fundingPubkey);

export function scriptPubkeyOf(item: Uint8Array): Uint8Array {
  if (item.length === 0) return SHARED_ANCHOR_SCRIPT;
  return item.length === PUBKEY_LENGTH ? p2wpkh(item) : p2wsh(item);
}

/**
 * Returns the BIP 143 `scriptCode` for signing an input. `item` is the input's last witness item: a public key for
 * P2WPKH, or a witness script for P2WSH.
 */
export function scriptCodeOf(item: Uint8Array): Uint8Array {
  if (item.length !== PUBKEY_LENGTH) return item;
  const { OP_DUP, OP_HASH160, OP_EQUALVERIFY, OP_CHECKSIG } = opcodes;
  return script.compile([OP_DUP, OP_HASH160, hash160(item), OP_EQUALVERIFY, OP_CHECKSIG]);
}

export const isP2wsh = (output: Uint8Array): boolean => output.length === 34 && output[0] === 0 && output[1] === 32;
