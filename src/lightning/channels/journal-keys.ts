import { script } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { derivePublicKey } from '../../../machines/commitment/keys.ts';
import {
  EMPTY_SECRET_STORE,
  insertSecret,
  lookupSecret,
  nextSecretIndex,
  secretIndex,
  type SecretStore,
} from '../../../machines/commitment/secrets.ts';
import { closingVariants } from '../../../machines/commitment/simple-closing-transaction.ts';
import { decodeWitness } from '../../../machines/interactive/witnesses.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { isKeyPathSignature } from '../../../protocols/crypto/taproot.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { decodeMessage, type Message, type MessageOf } from '../../../protocols/wire/messages.ts';
import type { RemoteCommitmentToSign } from '../../bitcoin/keys/signer-api.ts';
import type { SigningUtxo } from '../../bitcoin/wallet/transaction-builder.ts';
import type { WireKeys } from './channel-wire.ts';

/** Thrown when a journal entry does not match the result of the replay. */
export class ReplayError extends RunnelError {
  constructor(message: string) {
    super('replay_mismatch', message);
  }
}

/**
 * Stands in for the signer during a replay. Instead of producing signatures, secrets and points, this class reads them
 * from the messages recorded in the journal, and verifies them against our public keys. A forged or altered message
 * therefore makes the replay fail.
 */
export class JournalKeys {
  /** Returns the channel's data as of the message that is being replayed. */
  readonly #data: () => ChannelData;
  /**
   * The per-commitment points of our unrevoked commitments. The point of a revoked commitment is derived from its
   * secret instead.
   */
  readonly #points = new Map<number, Uint8Array>();
  #revoked: SecretStore;
  #message: Message | undefined;
  #inputsSigned = 0;

  constructor(data: () => ChannelData, revoked: SecretStore = EMPTY_SECRET_STORE) {
    this.#data = data;
    this.#revoked = revoked;
  }

  /** Returns an independent copy. */
  copy(data: () => ChannelData): JournalKeys {
    const copy = new JournalKeys(data, this.#revoked);
    for (const [number, point] of this.#points) copy.#points.set(number, point);
    return copy;
  }

  /** Returns the per-commitment secrets of our revoked commitments. They all derive from one seed (BOLT 3). */
  get revokedSecrets(): SecretStore {
    return this.#revoked;
  }

  /**
   * Records one of our per-commitment points. Throws `ReplayError` if an earlier entry had a different point for the
   * same commitment.
   */
  notePoint(commitmentNumber: number, point: Uint8Array): void {
    const known = this.pointOf(commitmentNumber);
    if (known === undefined) this.#points.set(commitmentNumber, point);
    else if (!equals(known, point))
      throw new ReplayError(`the journal has two points for commitment ${commitmentNumber}`);
  }

  /** Returns one of our per-commitment points, if it is known from the journal. */
  pointOf(commitmentNumber: number): Uint8Array | undefined {
    const noted = this.#points.get(commitmentNumber);
    if (noted !== undefined) return noted;
    const secret = lookupSecret(this.#revoked, secretIndex(commitmentNumber));
    return secret && secp256k1.publicKey(secret);
  }

  /**
   * Returns a stand-in signer that reads its results from `bytes`, a message recorded in the journal. The signer throws
   * if a result fails verification.
   */
  forMessage(bytes: Uint8Array): WireKeys {
    this.#message = decodeMessage(bytes);
    this.#inputsSigned = 0;
    const announcement = () => this.#sent('announcement_signatures');
    return {
      node: { signGossip: (hash) => this.#signed(announcement().nodeSignature, hash, this.#data().localNodeId) },
      channel: {
        perCommitmentPoint: (number) => this.#pointSent(number),
        perCommitmentSecret: (number) => this.#secretSent(number),
        signRemoteCommitment: (commitment) => this.#commitmentSigned(commitment),
        signMutualClose: (hash) => this.#closeSigned(hash),
        signSplice: (hash) => this.#signed(this.#sent('tx_signatures').sharedInputSignature, hash, this.#fundingPubkey),
        signChannelAnnouncement: (hash) => this.#signed(announcement().bitcoinSignature, hash, this.#fundingPubkey),
      },
      onchain: { signInput: (hash, utxo) => this.#inputSigned(hash, utxo) },
    };
  }

  get #fundingPubkey(): Uint8Array {
    return this.#data().local.fundingPubkey;
  }

  #pointSent(number: number): Uint8Array {
    const sent = this.#sent('revoke_and_ack', 'channel_ready');
    const point = sent.type === 'channel_ready' ? sent.secondPerCommitmentPoint : sent.nextPerCommitmentPoint;
    this.notePoint(number, point);
    return point;
  }

  #secretSent(number: number): Uint8Array {
    const secret = this.#sent('revoke_and_ack').perCommitmentSecret;
    this.notePoint(number, secp256k1.publicKey(secret));
    // Skip a secret that is already stored, as happens when `revoke_and_ack` is retransmitted after a reconnect.
    if (secretIndex(number) <= nextSecretIndex(this.#revoked))
      this.#revoked = insertSecret(this.#revoked, secretIndex(number), secret);
    this.#points.delete(number);
    return secret;
  }

  #commitmentSigned({ sighash, perCommitmentPoint, htlcSighashes }: RemoteCommitmentToSign) {
    const sent = this.#sent('funding_created', 'funding_signed', 'commitment_signed');
    const htlcSignatures = sent.type === 'commitment_signed' ? sent.htlcSignatures : [];
    if (htlcSignatures.length !== htlcSighashes.length) {
      throw new ReplayError(`expected ${htlcSighashes.length} HTLC signatures, got ${htlcSignatures.length}`);
    }
    const { htlcBasepoint } = negotiated(this.#data()).local;
    const htlcPubkey = htlcSighashes.length > 0 ? derivePublicKey(htlcBasepoint, perCommitmentPoint) : undefined;
    return {
      signature: this.#signed(sent.signature, sighash, this.#fundingPubkey),
      htlcSignatures: htlcSighashes.map((hash, index) => this.#signed(htlcSignatures[index], hash, htlcPubkey)),
    };
  }

  /**
   * Returns the recorded closing signature for `hash`. A `closing_complete` may carry several signatures, so we pick
   * the one that verifies. The replay later checks that each signature is in the right field.
   */
  #closeSigned(hash: Uint8Array): Uint8Array {
    const sent = this.#sent('closing_signed', 'closing_complete', 'closing_sig');
    const signature =
      sent.type === 'closing_signed'
        ? sent.signature
        : closingVariants
            .map((variant) => sent[variant])
            .find((each) => each !== undefined && secp256k1.verify(each, hash, this.#fundingPubkey));
    return this.#signed(signature, hash, this.#fundingPubkey);
  }

  /**
   * Returns the signature and public key from the next witness in the recorded `tx_signatures`. The caller checks that
   * the public key matches the UTXO.
   */
  #inputSigned(hash: Uint8Array, utxo: SigningUtxo): { signature: Uint8Array; publicKey: Uint8Array } {
    const witness = this.#sent('tx_signatures').witnesses[this.#inputsSigned++];
    const [encoded, publicKey = new Uint8Array()] = (witness && decodeWitness(witness)) ?? [];
    // The witness of a Taproot input is the signature alone.
    if (encoded?.length === 64 && isKeyPathSignature(encoded, hash, utxo.script))
      return { signature: encoded, publicKey };
    const isSignature = encoded !== undefined && script.isCanonicalScriptSignature(encoded);
    const signature = isSignature ? script.signature.decode(encoded).signature : undefined;
    return { signature: this.#signed(signature, hash, publicKey), publicKey };
  }

  #signed(signature: Uint8Array | undefined, hash: Uint8Array, publicKey: Uint8Array | undefined): Uint8Array {
    const isRight = signature !== undefined && publicKey !== undefined && secp256k1.verify(signature, hash, publicKey);
    if (isRight) return signature;
    throw new ReplayError(`${this.#message?.type} does not carry our signature for what was to be signed`);
  }

  #sent<T extends Message['type']>(...types: readonly T[]): MessageOf<T> {
    const message = this.#message;
    const isOne = (candidate: Message | undefined): candidate is MessageOf<T> =>
      candidate !== undefined && (types as readonly string[]).includes(candidate.type);
    if (isOne(message)) return message;
    throw new ReplayError(`expected that ${types.join(' or ')} was sent, got ${message?.type ?? 'nothing'}`);
  }
}
