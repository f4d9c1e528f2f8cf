/**
 * Invariants of the keys and the wallet. Those marked [checked] are enforced at run time, on every call.
 *
 * 1. [checked] The signer never signs one of our revoked commitments, or an HTLC transaction that spends one.
 * 2. [checked] The signer reveals the secret of a commitment only after that commitment has been replaced.
 * 3. The only secrets that leave the signer are per-commitment secrets and the keys listed in the comment on
 *    `NodeSigner.libp2pPrivateKey`.
 * 4. Every key derives from the seed, and the signatures of a channel and of the wallet are deterministic. After a
 *    restart, the node therefore reproduces exactly the same messages.
 * 5. When the wallet signs a funding transaction or a withdrawal, it reserves the UTXOs, so that no other payment can
 *    select them. The wallet records the transaction before it is broadcast.
 */
import type { Basepoints } from '../../../machines/commitment/keys.ts';
import type { ExtendedPublicKey } from './extended-key.ts';

/**
 * Gives the rest of the node public keys and signatures, but no secret keys. Hashes are 32 bytes, public keys are 33
 * bytes, and signatures use the 64-byte compact format. Methods throw `CryptoError` on malformed input.
 */
export interface Signer {
  /** Set if a validating signer holds the keys that move funds. The signatures of those keys are then left blank. */
  readonly isRemote?: true;
  readonly node: NodeSigner;
  readonly onchain: OnchainSigner;
  readonly backup: BackupCipher;
  /** Encrypts the log of database commits that a failover setup stores in PostgreSQL. Does not use the backup key. */
  readonly log: BackupCipher;
  readonly streams: StreamSigner;
  readonly offers: OfferSigner;
  /** Signs the 32-byte challenge of a login link with the key for its domain (LUD-04). That key has no other use. */
  signLogin(domain: string, challenge: Uint8Array): { readonly signature: Uint8Array; readonly publicKey: Uint8Array };
  /**
   * Derives a channel's keys. This takes a few milliseconds, so callers should cache the result. `channelIndex` is an
   * integer from 0 to 2^31-1, and must never be reused for another channel.
   */
  channel(channelIndex: number): ChannelSigner & OutputSigner;
}

/** Signs with the node key. */
export interface NodeSigner {
  readonly nodeId: Uint8Array;
  /** Signs a BOLT 7 message. `hash` is the double SHA-256 of the message's signed part. */
  signGossip(hash: Uint8Array): Uint8Array;
  /**
   * Signs an audit file's header or a channel's attestation (see `headerHash` and `attestedHash`). The hashes are
   * domain-separated, so nobody can pass the signature off as the signature of a Lightning message.
   */
  signAudit(hash: Uint8Array): Uint8Array;
  /** Returns a signature of 65 bytes, with the recovery id last (BOLT 11, "Data Part"). */
  signInvoice(hash: Uint8Array): Uint8Array;
  /**
   * Signs an arbitrary text for the node's owner. Returns 65 bytes, with the recovery id last. The signer adds a prefix
   * to the text before hashing it, so that the signature is not valid for any other purpose.
   */
  signMessage(message: string): Uint8Array;
  /**
   * Performs ECDH between the node key and `publicKey`, an onion's ephemeral key. Returns BOLT 4's 32-byte shared
   * secret, which is the SHA-256 of the resulting point.
   */
  ecdh(publicKey: Uint8Array): Uint8Array;
  /** Returns a 32-byte HMAC of the data. The node uses it to recognise its own blinded paths for onion messages. */
  authenticateMessagePath(data: Uint8Array): Uint8Array;
  /**
   * Returns the node's 32-byte secret key. We have to export this key because libp2p's Noise handshake needs the raw
   * key to sign with.
   *
   * The only other keys that leave the signer are:
   * - the onion service key
   * - the Nostr Wallet Connect keys
   * - the key of zap receipts
   * - the payer keys of stream channels
   * - the revocation basepoint secrets, for watchtowers
   */
  libp2pPrivateKey(): Uint8Array;
  /**
   * Returns the 32-byte Ed25519 secret key of the node's onion service. We export this key because Tor needs it. The
   * key cannot spend funds.
   */
  onionServiceKey(): Uint8Array;
  /**
   * Returns the secret key that we use for Nostr Wallet Connect with the app identified by `clientKey`. This secret key
   * cannot spend funds.
   */
  walletConnectKey(clientKey: Uint8Array): Uint8Array;
  /** Returns the secret key that signs zap receipts, and nothing else. Clients store its public key, so never change it. */
  zapReceiptKey(): Uint8Array;
  /** Returns the root key of the macaroons of the token whose secret has this hash. */
  macaroonKey(secretHash: Uint8Array): Uint8Array;
  /** Like `ecdh`, but with a key that follows from `name` and has no other use. Never change how it is derived. */
  ecdhOfApp(name: string, publicKey: Uint8Array): Uint8Array;
}

/** Encrypts channel backups with XChaCha20-Poly1305, using a dedicated key derived from the seed. */
export interface BackupCipher {
  /**
   * An 8-byte identifier for the seed, which reveals nothing else about the seed. The same seed has different
   * fingerprints on mainnet and on test networks.
   */
  readonly fingerprint: Uint8Array;
  /** Encrypts a backup. `nonce` has 24 bytes and must never be reused. `header` is authenticated but not encrypted. */
  seal(plaintext: Uint8Array, nonce: Uint8Array, header: Uint8Array): Uint8Array;
  /** Decrypts a backup. Returns undefined if the backup was made with a different seed, or has been altered. */
  open(sealed: Uint8Array, nonce: Uint8Array, header: Uint8Array): Uint8Array | undefined;
}

/** A channel's public keys, named after the fields of `open_channel` and `accept_channel` (BOLT 2). */
export interface ChannelPublicKeys extends Basepoints {
  readonly fundingPubkey: Uint8Array;
}

/** The data needed to sign one of the peer's commitment transactions. */
export interface RemoteCommitmentToSign {
  readonly sighash: Uint8Array;
  /** The peer's per-commitment point for this commitment. */
  readonly perCommitmentPoint: Uint8Array;
  /** The sighashes of the HTLC transactions, in the order of the commitment's outputs. */
  readonly htlcSighashes: readonly Uint8Array[];
}

/**
 * Signs with one channel's keys.
 *
 * The signer does not track which commitments are revoked. Instead, the caller passes in the stored commitment numbers,
 * and the signer checks each request against those numbers. Tracking revocations in the signer would cause two
 * problems:
 * - The node may roll back a turn (one database transaction) after the signer has handed out a revocation secret. The
 *   peer never receives that secret, so our current commitment is still valid. The signer, however, would consider the
 *   commitment revoked, and refuse a safe force close.
 * - The signer's state would be lost in a restart.
 */
export interface ChannelSigner {
  readonly channelIndex: number;
  readonly publicKeys: ChannelPublicKeys;
  /** Returns our per-commitment point for `commitmentNumber` (0 to 2^48-1). */
  perCommitmentPoint(commitmentNumber: number): Uint8Array;
  /**
   * Returns the secret that revokes our own commitment `commitmentNumber`.
   *
   * `latestLocalCommitment` is the number of our newest commitment with valid signatures from the peer. Those
   * signatures must already be on disk, or be written in the current database transaction.
   *
   * Throws a `KeysError` with the code `commitment_not_superseded` unless `commitmentNumber` is lower than
   * `latestLocalCommitment`. Revoking our newest commitment would leave us unable to force close.
   */
  perCommitmentSecret(commitmentNumber: number, latestLocalCommitment: number): Uint8Array;
  /**
   * Returns the signatures for `commitment_signed`: one for the commitment, and one for each HTLC transaction. The HTLC
   * signatures use our HTLC key, derived from the peer's per-commitment point.
   */
  signRemoteCommitment(commitment: RemoteCommitmentToSign): {
    readonly signature: Uint8Array;
    readonly htlcSignatures: Uint8Array[];
  };
  /**
   * Signs our own commitment for broadcast. `lowestUnrevoked` is our lowest unrevoked commitment number, which equals
   * the number of `revoke_and_ack` messages that we have sent.
   *
   * If `commitmentNumber` is below `lowestUnrevoked`, throws a `KeysError` with the code `commitment_revoked`.
   * Broadcasting a revoked commitment would forfeit all our funds in the channel.
   */
  signLocalCommitment(sighash: Uint8Array, commitmentNumber: number, lowestUnrevoked: number): Uint8Array;
  signMutualClose(sighash: Uint8Array): Uint8Array;
  /** Signs a splice transaction's shared input, which spends the current funding output. */
  signSplice(sighash: Uint8Array): Uint8Array;
  /** Signs the same hashes as `NodeSigner.signAudit`, with the funding key. */
  signAudit(hash: Uint8Array): Uint8Array;
  /** Returns the `bitcoin_signature` of BOLT 7's `announcement_signatures`. */
  signChannelAnnouncement(hash: Uint8Array): Uint8Array;
}

/** Signs the transactions that claim a channel's commitment outputs (BOLT 5). Each kind of claim has a method. */
export interface OutputSigner {
  /**
   * Signs a spend of our commitment's `to_local` output, or of the output of our second-stage HTLC transaction. Uses
   * the delayed payment key derived from `perCommitmentPoint`.
   */
  signDelayedOutput(sighash: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array;
  /**
   * Signs a spend of the `to_remote` output on the peer's commitment. Uses the payment basepoint's key without a
   * per-commitment tweak (`option_static_remotekey`).
   */
  signToRemote(sighash: Uint8Array): Uint8Array;
  /** Signs a spend of an HTLC output on the peer's commitment. Uses our HTLC key derived from `perCommitmentPoint`. */
  signRemoteCommitmentHtlc(sighash: Uint8Array, perCommitmentPoint: Uint8Array): Uint8Array;
  /** Signs an HTLC-success or HTLC-timeout transaction for our own commitment. Throws if the commitment is revoked. */
  signLocalHtlcTransaction(sighash: Uint8Array, commitmentNumber: number, lowestUnrevoked: number): Uint8Array;
  /**
   * Signs a penalty spend. The output may belong to the peer's revoked commitment, or to one of that commitment's HTLC
   * transactions. The revocation key is derived from the `perCommitmentSecret` that the peer revealed.
   */
  signRevokedOutput(sighash: Uint8Array, perCommitmentSecret: Uint8Array): Uint8Array;
  /**
   * Returns the revocation basepoint secret, for use by a watchtower that the node's owner runs. The secret has a
   * hardened derivation path, so it reveals no other key. The secret can spend only outputs of the peer's commitments,
   * and only in combination with the peer's per-commitment secret.
   */
  revocationBasepointSecret(): Uint8Array;
  /** Signs a spend of our anchor output, on our commitment or the peer's. Uses the funding key. */
  signAnchor(sighash: Uint8Array): Uint8Array;
}

/**
 * Signs with the keys of stream channels. Stream channels and Lightning channels take their `channelIndex` from the
 * same counter, but have separate keys.
 *
 * A stream channel's payee key is derived from the public `payeePoint` and a salt, as in `derivePublicKey`. A
 * merchant's app can therefore create a new public key for each customer without holding any secret.
 */
export interface StreamSigner {
  /** Set if the node has a validating signer. All other members then throw. */
  readonly isRemote?: true;
  readonly payeePoint: Uint8Array;
  /** Signs a closing transaction as the payee, using the key derived from `payeeSalt`. */
  signClosing(sighash: Uint8Array, payeeSalt: Uint8Array): Uint8Array;
  /** Returns our public keys for a stream channel in which we are the payer. */
  payerKeys(channelIndex: number): { readonly payerKey: Uint8Array; readonly refundKey: Uint8Array };
  /**
   * Returns the secret key that signs the payments of one stream channel. The key may be given to a web page or a
   * program. Whoever holds the key can pay only the stream channel's payee, and no more than the stream channel's
   * capacity.
   */
  payerSecret(channelIndex: number): Uint8Array;
  /** Returns the refund key's origin in output descriptor notation: `[fingerprint/9735h/…]`. */
  refundKeyOrigin(channelIndex: number): string;
  /**
   * Signs with our refund key for an outgoing stream channel, in which we are the payer. We use this key to spend the
   * stream channel's refund path, or to spend our output of the payee's closing transaction.
   */
  signRefund(sighash: Uint8Array, channelIndex: number): Uint8Array;
}

/**
 * Identifies a BOLT 12 key: either the node key, or a derived key that cannot be linked to the node key.
 *
 * A derived key is computed from the seed and `metadata`, a public random value. That value is `offer_metadata` for an
 * issuer's key, and `invreq_metadata` for a payer's key. An invoice repeats these fields, so the seed and the invoice
 * are enough to recover our key.
 */
export type OfferKey = 'node' | { readonly role: 'issuer' | 'payer'; readonly metadata: Uint8Array };

/** Signs invoice requests and invoices (BOLT 12, "Signature Calculation"). */
export interface OfferSigner {
  publicKey(key: OfferKey): Uint8Array;
  /** Returns a BIP 340 Schnorr signature. `hash` is the tagged hash of the message's Merkle root. */
  sign(hash: Uint8Array, key: OfferKey): Uint8Array;
}

/** Identifies a chain of addresses in account 0. Chain 0 is for receiving addresses, and chain 1 is for change. */
export interface AddressChain {
  readonly chain: 0 | 1;
  /** Present for the account of BIP86 (P2TR), and absent for that of BIP84 (P2WPKH). */
  readonly isTaproot?: true | undefined;
}

export interface AddressPath extends AddressChain {
  readonly index: number;
}

/** The public half of an account. */
export interface WalletAccount {
  readonly key: ExtendedPublicKey;
  /** The fingerprints of the master key and of the account's parent. A node with a validating signer has neither. */
  readonly fingerprints?: { readonly master: Uint8Array; readonly parent: Uint8Array };
}

/** Signs with the on-chain wallet's keys. */
export interface OnchainSigner {
  /** See `Signer.isRemote`. */
  readonly isRemote?: true;
  /** The Taproot account is undefined until a validating signer has sent it. No Taproot path may be used before. */
  account(isTaproot: boolean): WalletAccount | undefined;
  /** Returns the key that the address pays. For Taproot, this is the tweaked output key. */
  publicKey(path: AddressPath): Uint8Array;
  /** Signs an input's hash with the key at `path`: by ECDSA (BIP 143), or for Taproot by Schnorr (BIP 341). */
  signInput(sighash: Uint8Array, path: AddressPath): { readonly signature: Uint8Array; readonly publicKey: Uint8Array };
}
