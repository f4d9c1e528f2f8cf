/**
 * Invariants of the keys and the wallet. Those marked [checked] are checked with each call.
 *
 * 1. [checked] The signer signs neither our revoked commitments nor their HTLC transactions.
 * 2. [checked] It reveals the secret of our commitment only if a later one has replaced that commitment.
 * 3. No secret leaves the signer except those that `NodeSigner.libp2pPrivateKey` lists, and per-commitment secrets.
 * 4. Every key derives from the seed, and the ECDSA signatures of a channel are deterministic. So a restart repeats the
 *    same messages.
 * 5. When the wallet signs a funding transaction or a withdrawal, it reserves the UTXOs. It records the transaction
 *    before the broadcast. No other payment selects these UTXOs meanwhile.
 */
import type { Basepoints } from '../../../machines/commitment/keys.ts';

/**
 * Gives the rest of the node public keys and signatures, but no secret keys. Hashes are 32 bytes, signatures 64 bytes
 * compact, public keys 33 bytes. Malformed bytes throw `CryptoError`.
 */
export interface Signer {
  readonly node: NodeSigner;
  readonly onchain: OnchainSigner;
  readonly backup: BackupCipher;
  /** Encrypts the node's log in PostgreSQL, with a key that differs from the backup key. */
  readonly log: BackupCipher;
  readonly streams: StreamSigner;
  readonly offers: OfferSigner;
  /**
   * Derives a channel's keys. This takes some milliseconds, so keep the result. `channelIndex` is an integer from 0 to
   * 2^31-1 and must never be used twice.
   */
  channel(channelIndex: number): ChannelSigner & OutputSigner;
}

/** Signs with the node key. */
export interface NodeSigner {
  readonly nodeId: Uint8Array;
  /** Signs a BOLT 7 message. `hash` is the double SHA-256 of the message's signed part. */
  signGossip(hash: Uint8Array): Uint8Array;
  /**
   * Signs an audit file. `hash` is the hash of the file's header (see `headerHash`). This hash cannot equal the hash of
   * any Lightning message.
   */
  signAudit(hash: Uint8Array): Uint8Array;
  /** Returns a signature of 65 bytes, with the recovery id last (BOLT 11, "Data Part"). */
  signInvoice(hash: Uint8Array): Uint8Array;
  /**
   * Signs a text that the owner chose. Returns 65 bytes, with the recovery id last. The signer hashes the text itself,
   * with a prefix, so that the signature is not valid for any other purpose.
   */
  signMessage(message: string): Uint8Array;
  /**
   * Returns BOLT 4's shared secret, 32 bytes: the SHA-256 of the point that the node key shares with an onion's
   * ephemeral key.
   */
  ecdh(publicKey: Uint8Array): Uint8Array;
  /** Returns a 32-byte HMAC of the data. The node uses it to recognise its own blinded paths for onion messages. */
  authenticateMessagePath(data: Uint8Array): Uint8Array;
  /**
   * Returns the node's secret key, 32 bytes. It must leave the signer, since libp2p's noise handshake signs with the
   * key itself. The only other exported keys are the onion service key, the Nostr Wallet Connect keys, the payer keys
   * of stream channels, and the revocation basepoint secrets for watchtowers.
   */
  libp2pPrivateKey(): Uint8Array;
  /**
   * Returns the Ed25519 secret key of the node's onion service, 32 bytes. Tor needs this key, which cannot spend funds.
   */
  onionServiceKey(): Uint8Array;
  /** Returns the Nostr secret key that the node uses with the wallet app `clientKey`. The key cannot spend funds. */
  walletConnectKey(clientKey: Uint8Array): Uint8Array;
}

/** Encrypts backups of the channels (XChaCha20-Poly1305) with a key of its own, which derives from the seed. */
export interface BackupCipher {
  /**
   * Identifies the seed in 8 bytes that say nothing else about it. Mainnet and test networks have different
   * fingerprints.
   */
  readonly fingerprint: Uint8Array;
  /**
   * Encrypts a backup. `nonce` has 24 bytes and must never be used twice. The header is not encrypted, but any change
   * to it is noticed.
   */
  seal(plaintext: Uint8Array, nonce: Uint8Array, header: Uint8Array): Uint8Array;
  /** Decrypts a backup. Returns undefined if another seed encrypted it, or if it was altered since. */
  open(sealed: Uint8Array, nonce: Uint8Array, header: Uint8Array): Uint8Array | undefined;
}

/** Holds a channel's public keys, by their names in `open_channel` and `accept_channel` (BOLT 2). */
export interface ChannelPublicKeys extends Basepoints {
  readonly fundingPubkey: Uint8Array;
}

/** Holds what we sign for a commitment transaction of the peer. */
export interface RemoteCommitmentToSign {
  readonly sighash: Uint8Array;
  /** The peer's point for this commitment. */
  readonly perCommitmentPoint: Uint8Array;
  /** The hashes of the commitment's HTLC transactions, in the order of its outputs. */
  readonly htlcSighashes: readonly Uint8Array[];
}

/**
 * Signs with one channel's keys.
 *
 * The signer keeps no channel state, because it signs and reveals secrets within a turn that may still be discarded.
 * After a discarded turn, a stateful signer would treat our current commitment as revoked, and refuse a safe force
 * close. The signer's state would also be lost in a restart. Instead, the caller passes the stored commitment numbers,
 * and the signer checks each request against them.
 */
export interface ChannelSigner {
  readonly channelIndex: number;
  readonly publicKeys: ChannelPublicKeys;
  /** Returns the point of our own commitment `commitmentNumber` (0 to 2^48-1). */
  perCommitmentPoint(commitmentNumber: number): Uint8Array;
  /**
   * Returns the secret that revokes our own commitment `commitmentNumber`. `latestLocalCommitment` is the highest
   * number for which the peer's valid signatures are on disk, or are written in this turn. If it is not above
   * `commitmentNumber`, this throws `KeysError` `commitment_not_superseded`, since we would be left without a
   * commitment to close with.
   */
  perCommitmentSecret(commitmentNumber: number, latestLocalCommitment: number): Uint8Array;
  /**
   * Returns the signatures of `commitment_signed`: one for the commitment, and one for each HTLC transaction, with the
   * HTLC key at the commitment's point.
   */
  signRemoteCommitment(commitment: RemoteCommitmentToSign): {
    readonly signature: Uint8Array;
    readonly htlcSignatures: Uint8Array[];
  };
  /**
   * Signs our own commitment for broadcast. `lowestUnrevoked` is our lowest unrevoked commitment number, which equals
   * the count of `revoke_and_ack` messages sent. Throws `KeysError` `commitment_revoked` for a lower commitment, since
   * broadcasting it would forfeit all our funds.
   */
  signLocalCommitment(sighash: Uint8Array, commitmentNumber: number, lowestUnrevoked: number): Uint8Array;
  signMutualClose(sighash: Uint8Array): Uint8Array;
  /** Signs the input of a splice that spends the funding output. */
  signSplice(sighash: Uint8Array): Uint8Array;
  /** Signs an audit file with the funding key. `hash` is the same as for the node's `signAudit`. */
  signAudit(hash: Uint8Array): Uint8Array;
  /** Returns the `bitcoin_signature` of BOLT 7's `announcement_signatures`. */
  signChannelAnnouncement(hash: Uint8Array): Uint8Array;
}

/**
 * Signs for the outputs of commitment transactions (BOLT 5) with one channel's keys. There is a method for each kind of
 * claim.
 */
export interface OutputSigner {
  /**
   * Signs for `to_local` of our commitment, or for the output of an HTLC transaction on it. The key is the delayed
   * payment key at the commitment's point.
   */
  signDelayedOutput(sighash: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array;
  /**
   * Signs for `to_remote` of the peer's commitment, with the key of the payment basepoint itself
   * (`option_static_remotekey`).
   */
  signToRemote(sighash: Uint8Array): Uint8Array;
  /** Signs for an HTLC's output on the peer's commitment, with the HTLC key at that commitment's point. */
  signRemoteCommitmentHtlc(sighash: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array;
  /** Signs our HTLC transaction on our own commitment. Refuses a revoked commitment. */
  signLocalHtlcTransaction(sighash: Uint8Array, commitmentNumber: number, lowestUnrevoked: number): Uint8Array;
  /**
   * Signs for an output of a revoked commitment, or of an HTLC transaction on it. The key needs the secret that the
   * peer revealed.
   */
  signRevokedOutput(sighash: Uint8Array, perCommitmentSecret: Uint8Array): Uint8Array;
  /**
   * Returns the revocation basepoint secret, for the owner's own watchtower. Its derivation is hardened, so it reveals
   * no other key. It can spend only outputs of the peer's commitments, and only with the peer's per-commitment secret.
   */
  revocationBasepointSecret(): Uint8Array;
  /** Signs for our anchor on either commitment, with the funding key. */
  signAnchor(sighash: Uint8Array): Uint8Array;
}

/**
 * Signs for stream channels, which share the index sequence of Lightning channels but have separate keys.
 *
 * Each channel's payee key derives from a base point and a salt, as in `derivePublicKey`. So a merchant's app can
 * create a new key for each customer without holding a secret.
 */
export interface StreamSigner {
  readonly payeePoint: Uint8Array;
  /** Signs as payee, with the key of this salt. */
  signClosing(sighash: Uint8Array, payeeSalt: Uint8Array): Uint8Array;
  /** Returns the payer's public keys of a channel. */
  payerKeys(channelIndex: number): { readonly payerKey: Uint8Array; readonly refundKey: Uint8Array };
  /**
   * Returns the secret key that signs payments of one channel. The key may be given to a web page or a program. Its
   * holder can only pay this channel's payee, up to the channel's capacity.
   */
  payerSecret(channelIndex: number): Uint8Array;
  /** Returns the refund key's origin in output descriptor notation: `[fingerprint/9735h/…]`. */
  refundKeyOrigin(channelIndex: number): string;
  /** Signs as payer, to spend either the refund path or our output of the payee's closing transaction. */
  signRefund(sighash: Uint8Array, channelIndex: number): Uint8Array;
}

/**
 * Identifies a BOLT 12 key: either the node key, or a derived key that cannot be linked to it. `metadata` is public and
 * random. It is `offer_metadata` for an issuer's key, and `invreq_metadata` for a payer's key. So an invoice's keys can
 * be recovered from the seed and the invoice.
 */
export type OfferKey = 'node' | { readonly role: 'issuer' | 'payer'; readonly metadata: Uint8Array };

/** Signs invoice requests and invoices (BOLT 12, "Signature Calculation"). */
export interface OfferSigner {
  publicKey(key: OfferKey): Uint8Array;
  /** Returns a signature of BIP 340. `hash` is the tagged hash of a Merkle root. */
  sign(hash: Uint8Array, key: OfferKey): Uint8Array;
}

/** Chooses a key of BIP84's account 0. Chain 0 is for receiving, 1 for change. */
export interface AddressPath {
  readonly chain: 0 | 1;
  readonly index: number;
}

/** Signs with the on-chain wallet's keys. */
export interface OnchainSigner {
  publicKey(path: AddressPath): Uint8Array;
  /** Signs the BIP 143 hash of an input (SIGHASH_ALL) with the key at `path`. */
  signInput(sighash: Uint8Array, path: AddressPath): { readonly signature: Uint8Array; readonly publicKey: Uint8Array };
}
