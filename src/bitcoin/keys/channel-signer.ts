import { derivePrivateKey, deriveRevocationPrivateKey } from '../../../machines/commitment/keys.ts';
import { secretsOf } from '../../../machines/commitment/secrets.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { ChannelSecrets } from './derivation.ts';
import { KeysError } from './errors.ts';
import type { ChannelPublicKeys, ChannelSigner, OutputSigner, RemoteCommitmentToSign } from './signer-api.ts';

/**
 * The number of per-commitment points to cache. Exchanging signatures needs three points: one for the current
 * commitment, and one for each of the next two. A retransmission also needs the previous commitment's point.
 */
const CACHED_POINTS = 4;

/** Signs with the keys of one channel. The secret keys are private to the instance. */
export class SeedChannelSigner implements ChannelSigner, OutputSigner {
  readonly channelIndex: number;
  readonly publicKeys: ChannelPublicKeys;
  readonly #secrets: ChannelSecrets;
  readonly #secretOf: (commitmentNumber: number) => Uint8Array;
  readonly #points = new Map<number, Uint8Array>();

  constructor(channelIndex: number, secrets: ChannelSecrets) {
    this.channelIndex = channelIndex;
    this.#secrets = secrets;
    this.#secretOf = secretsOf(secrets.perCommitmentSeed);
    this.publicKeys = {
      fundingPubkey: secp256k1.publicKey(secrets.funding),
      revocationBasepoint: secp256k1.publicKey(secrets.revocation),
      paymentBasepoint: secp256k1.publicKey(secrets.payment),
      delayedPaymentBasepoint: secp256k1.publicKey(secrets.delayedPayment),
      htlcBasepoint: secp256k1.publicKey(secrets.htlc),
    };
  }

  perCommitmentPoint(commitmentNumber: number): Uint8Array {
    const point = this.#points.get(commitmentNumber) ?? secp256k1.publicKey(this.#secretOf(commitmentNumber));
    this.#points.delete(commitmentNumber);
    this.#points.set(commitmentNumber, point);
    const [leastRecent] = this.#points.keys();
    if (leastRecent !== undefined && this.#points.size > CACHED_POINTS) this.#points.delete(leastRecent);
    return point;
  }

  perCommitmentSecret(commitmentNumber: number, latestLocalCommitment: number): Uint8Array {
    // BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack": a commitment may be revoked only once
    // it has been replaced.
    if (!(commitmentNumber < latestLocalCommitment)) {
      throw new KeysError(
        'commitment_not_superseded',
        `the secret of commitment ${commitmentNumber} must not be revealed: the latest valid commitment is ${latestLocalCommitment}`,
        { channelIndex: this.channelIndex, commitmentNumber, latestLocalCommitment },
      );
    }
    return this.#secretOf(commitmentNumber);
  }

  signRemoteCommitment(commitment: RemoteCommitmentToSign): { signature: Uint8Array; htlcSignatures: Uint8Array[] } {
    const signature = secp256k1.sign(commitment.sighash, this.#secrets.funding);
    const { htlcSighashes } = commitment;
    if (htlcSighashes.length === 0) return { signature, htlcSignatures: [] };
    const htlcKey = derivePrivateKey(this.#secrets.htlc, commitment.perCommitmentPoint);
    return { signature, htlcSignatures: htlcSighashes.map((sighash) => secp256k1.sign(sighash, htlcKey)) };
  }

  signLocalCommitment(sighash: Uint8Array, commitmentNumber: number, lowestUnrevoked: number): Uint8Array {
    this.#refuseRevoked(commitmentNumber, lowestUnrevoked);
    return secp256k1.sign(sighash, this.#secrets.funding);
  }

  signMutualClose(sighash: Uint8Array): Uint8Array {
    return secp256k1.sign(sighash, this.#secrets.funding);
  }

  signSplice(sighash: Uint8Array): Uint8Array {
    return secp256k1.sign(sighash, this.#secrets.funding);
  }

  signDelayedOutput(sighash: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array {
    return secp256k1.sign(sighash, derivePrivateKey(this.#secrets.delayedPayment, perCommitmentPoint));
  }

  signToRemote(sighash: Uint8Array): Uint8Array {
    return secp256k1.sign(sighash, this.#secrets.payment);
  }

  signRemoteCommitmentHtlc(sighash: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array {
    return secp256k1.sign(sighash, derivePrivateKey(this.#secrets.htlc, perCommitmentPoint));
  }

  signLocalHtlcTransaction(sighash: Uint8Array, commitmentNumber: number, lowestUnrevoked: number): Uint8Array {
    this.#refuseRevoked(commitmentNumber, lowestUnrevoked);
    return secp256k1.sign(sighash, derivePrivateKey(this.#secrets.htlc, this.perCommitmentPoint(commitmentNumber)));
  }

  signRevokedOutput(sighash: Uint8Array, revealedSecret: Uint8Array): Uint8Array {
    return secp256k1.sign(sighash, deriveRevocationPrivateKey(this.#secrets.revocation, revealedSecret));
  }

  signAnchor(sighash: Uint8Array): Uint8Array {
    return secp256k1.sign(sighash, this.#secrets.funding);
  }

  signAudit(hash: Uint8Array): Uint8Array {
    return secp256k1.sign(hash, this.#secrets.funding);
  }

  signChannelAnnouncement(hash: Uint8Array): Uint8Array {
    return secp256k1.sign(hash, this.#secrets.funding);
  }

  revocationBasepointSecret(): Uint8Array {
    return Uint8Array.from(this.#secrets.revocation);
  }

  #refuseRevoked(commitmentNumber: number, lowestUnrevoked: number): void {
    // Refuse to sign for a revoked commitment. If we broadcast that commitment, the peer could take all of the
    // channel's funds (BOLT 5, "Revoked Transaction Close Handling").
    if (commitmentNumber >= lowestUnrevoked) return;
    throw new KeysError(
      'commitment_revoked',
      `commitment ${commitmentNumber} is revoked and must not be signed: the lowest unrevoked commitment is ${lowestUnrevoked}`,
      { channelIndex: this.channelIndex, commitmentNumber, lowestUnrevoked },
    );
  }
}
