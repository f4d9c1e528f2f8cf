import { concat } from 'uint8arrays/concat';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { once } from '../../protocols/once.ts';
import { FORMATS } from './formats.ts';
import type { CommitmentFormat } from './spec.ts';

/** A node sends these four basepoints in `open_channel` or `accept_channel`. They are 33-byte public keys. */
export interface Basepoints {
  readonly revocationBasepoint: Uint8Array;
  readonly paymentBasepoint: Uint8Array;
  readonly delayedPaymentBasepoint: Uint8Array;
  readonly htlcBasepoint: Uint8Array;
}

/**
 * The public keys of a commitment transaction. As in the BOLTs, "local" means the commitment's owner, and "remote" means
 * the other node.
 */
export interface CommitmentKeys {
  readonly localHtlcPubkey: Uint8Array;
  readonly remoteHtlcPubkey: Uint8Array;
  readonly localDelayedPubkey: Uint8Array;
  readonly revocationPubkey: Uint8Array;
  /** `to_remote` pays to this key. */
  readonly remotePubkey: Uint8Array;
}

/**
 * Derives the public keys for a commitment of `owner`, given that commitment's `perCommitmentPoint`
 * (BOLT 3, "Key Derivation"). The two HTLC keys are derived lazily, since a commitment without HTLC outputs never needs
 * them. Throws `CryptoError` if a basepoint or `perCommitmentPoint` is not a valid public key.
 */
export function deriveCommitmentKeys(
  format: CommitmentFormat,
  perCommitmentPoint: Uint8Array,
  owner: Pick<Basepoints, 'delayedPaymentBasepoint' | 'htlcBasepoint'>,
  counterparty: Pick<Basepoints, 'revocationBasepoint' | 'paymentBasepoint' | 'htlcBasepoint'>,
): CommitmentKeys {
  const localHtlcPubkey = once(() => derivePublicKey(owner.htlcBasepoint, perCommitmentPoint));
  const remoteHtlcPubkey = once(() => derivePublicKey(counterparty.htlcBasepoint, perCommitmentPoint));
  return {
    get localHtlcPubkey() {
      return localHtlcPubkey();
    },
    get remoteHtlcPubkey() {
      return remoteHtlcPubkey();
    },
    localDelayedPubkey: derivePublicKey(owner.delayedPaymentBasepoint, perCommitmentPoint),
    revocationPubkey: deriveRevocationPublicKey(counterparty.revocationBasepoint, perCommitmentPoint),
    // With a static remote key, `to_remote` pays directly to the payment basepoint. This lets a node find its funds
    // even after data loss (BOLT 3, "remotepubkey Derivation").
    remotePubkey: FORMATS[format].hasStaticRemoteKey
      ? counterparty.paymentBasepoint
      : derivePublicKey(counterparty.paymentBasepoint, perCommitmentPoint),
  };
}

/** pubkey = basepoint + SHA256(per_commitment_point ‖ basepoint) · G. */
export function derivePublicKey(basepoint: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array {
  const tweak = sha256(concat([perCommitmentPoint, basepoint]));
  return secp256k1.addPoints([basepoint, secp256k1.publicKey(tweak)]);
}

/**
 * Returns the private key that matches the result of `derivePublicKey`:
 * basepoint_secret + SHA256(per_commitment_point ‖ basepoint).
 */
export function derivePrivateKey(basepointSecret: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array {
  const basepoint = secp256k1.publicKey(basepointSecret);
  return secp256k1.addScalars(basepointSecret, sha256(concat([perCommitmentPoint, basepoint])));
}

/**
 * Derives a commitment's revocation public key (BOLT 3, "revocationpubkey Derivation"). `perCommitmentPoint` comes from
 * the commitment's owner. `revocationBasepoint` comes from the other node, which would claim the penalty.
 */
export function deriveRevocationPublicKey(revocationBasepoint: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array {
  return secp256k1.addPoints([
    secp256k1.multiplyPoint(revocationBasepoint, sha256(concat([revocationBasepoint, perCommitmentPoint]))),
    secp256k1.multiplyPoint(perCommitmentPoint, sha256(concat([perCommitmentPoint, revocationBasepoint]))),
  ]);
}

/**
 * Returns the private key that matches the result of `deriveRevocationPublicKey`. The key can be derived only after the
 * commitment's owner has revealed `perCommitmentSecret`.
 */
export function deriveRevocationPrivateKey(
  revocationBasepointSecret: Uint8Array,
  perCommitmentSecret: Uint8Array,
): Uint8Array {
  const basepoint = secp256k1.publicKey(revocationBasepointSecret);
  const point = secp256k1.publicKey(perCommitmentSecret);
  return secp256k1.addScalars(
    secp256k1.multiplyScalars(revocationBasepointSecret, sha256(concat([basepoint, point]))),
    secp256k1.multiplyScalars(perCommitmentSecret, sha256(concat([point, basepoint]))),
  );
}
