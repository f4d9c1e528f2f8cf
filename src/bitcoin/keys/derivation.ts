import { fromString } from 'uint8arrays/from-string';
import { hmacSha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { ExtendedKey } from './extended-key.ts';

/**
 * Derives every key from the seed (BIP32). The steps with an apostrophe are hardened.
 *
 *     m/84'/coin'/0'/chain/index     on-chain addresses (BIP84; chain 0 receives, 1 is change)
 *     m/86'/coin'/0'/chain/index     Taproot addresses (BIP86)
 *     m/138'/0                       the key that hashes the domain of a login link (LUD-05)
 *     m/138'/a/b/c/d                 the login key for a domain, a to d as `loginPath` gives them
 *     m/9735'/coin'/0'               the node key
 *     m/9735'/coin'/1'/channel'/k'   a channel's keys, k as in CHANNEL_KEYS (BOLT 3, "Key Derivation")
 *     m/9735'/coin'/2'               the key that encrypts backups of the channels
 *     m/9735'/coin'/3'/0'            the base key for the payee keys of incoming stream channels
 *     m/9735'/coin'/3'/1'/channel'   the refund key of an outgoing stream channel
 *     m/9735'/coin'/3'/2'/channel'   the key that signs the payments of an outgoing stream channel
 *     m/9735'/coin'/4'               the Ed25519 secret key of the node's onion service
 *     m/9735'/coin'/12'              the secret from which the keys of BOLT 12 derive
 *     m/9735'/coin'/13'              the key by which a node recognizes its validating signer
 *
 * 9735 is the port that IANA gave Lightning; coin is 0 on mainnet and 1 elsewhere (SLIP-44). These paths must never
 * change: the funds of existing channels depend on them, and so do the accounts at services.
 */
const LIGHTNING_PURPOSE = 9735;
const LOGIN_PURPOSE = 138;
const NODE_BRANCH = 0;
const CHANNEL_BRANCH = 1;
const BACKUP_BRANCH = 2;
const STREAM_BRANCH = 3;
const ONION_SERVICE_BRANCH = 4;
const OFFER_BRANCH = 12;
const SIGNER_BRANCH = 13;
const STREAM_KEYS = { payee: 0, refund: 1, payer: 2 } as const;

/**
 * The last index in the derivation path of each channel key. `perCommitmentSeed` is not a signing key: it is the seed
 * for BOLT 3's per-commitment secrets.
 */
const CHANNEL_KEYS = {
  funding: 0,
  revocation: 1,
  payment: 2,
  delayedPayment: 3,
  htlc: 4,
  perCommitmentSeed: 5,
} as const;

/** Holds the secrets of a channel, 32 bytes each. */
export type ChannelSecrets = Readonly<Record<keyof typeof CHANNEL_KEYS, Uint8Array>>;

/** The secrets of a stream channel's payer, 32 bytes each. */
export interface StreamSecrets {
  readonly refund: Uint8Array;
  readonly payer: Uint8Array;
}

/** The keys and BIP32 branches that the signer needs, all derived from the seed. */
export interface KeyTree {
  readonly nodeKey: Uint8Array;
  readonly backupKey: Uint8Array;
  /** Returns the secret key of the node's onion service. */
  onionServiceKey(): Uint8Array;
  /** Returns the static key of a validating signer in BOLT 8's handshake. */
  signerKey(): Uint8Array;
  /** Returns the secret key with which the node signs in at a domain. It is the same on every network. */
  loginKey(domain: string): Uint8Array;
  /** The base secret for deriving the keys of offers and invoice requests. */
  readonly offerSecret: Uint8Array;
  /** The base secret for deriving the payee keys of incoming stream channels. */
  readonly streamPayeeKey: Uint8Array;
  /** Returns the path of a stream channel's refund key, with the fingerprint of the seed: `fingerprint/9735h/…`. */
  streamRefundPath(channelIndex: number): string;
  /** Returns the secrets of an outgoing stream channel, in which we are the payer. */
  streamSecrets(channelIndex: number): StreamSecrets;
  /** Account 0 of BIP84, from which addresses are derived by chain and index. */
  readonly account: ExtendedKey;
  /** Account 0 of BIP86. */
  readonly taprootAccount: ExtendedKey;
  /** Returns the fingerprints that a descriptor of one of the two accounts needs. */
  fingerprints(isTaproot: boolean): { readonly master: Uint8Array; readonly parent: Uint8Array };
  /** Returns the secrets of a channel. `channelIndex` is from 0 to 2^31-1. */
  channelSecrets(channelIndex: number): ChannelSecrets;
}

/**
 * Returns the last four steps of a domain's login key (LUD-05). They are raw BIP32 indexes, as in that LUD's example
 * code, so about half of them are hardened. A wallet that hardens all of them, or none, derives another key.
 */
export function loginPath(hashingKey: Uint8Array, domain: string): number[] {
  const digest = new DataView(Uint8Array.from(hmacSha256(hashingKey, fromString(domain))).buffer);
  return [0, 4, 8, 12].map((offset) => digest.getUint32(offset));
}

/** Derives the key tree from a 64-byte BIP39 seed. */
export function keyTree(seed: Uint8Array, isMainnet: boolean): KeyTree {
  const coin = isMainnet ? 0 : 1;
  const master = ExtendedKey.fromSeed(seed);
  const lightning = master.hardened(LIGHTNING_PURPOSE).hardened(coin);
  const channels = lightning.hardened(CHANNEL_BRANCH);
  const streams = lightning.hardened(STREAM_BRANCH);
  const parentOfAccount = (isTaproot: boolean): ExtendedKey => master.hardened(isTaproot ? 86 : 84).hardened(coin);
  return {
    nodeKey: lightning.hardened(NODE_BRANCH).secretKey,
    backupKey: lightning.hardened(BACKUP_BRANCH).secretKey,
    onionServiceKey: () => lightning.hardened(ONION_SERVICE_BRANCH).secretKey,
    signerKey: () => lightning.hardened(SIGNER_BRANCH).secretKey,
    loginKey(domain) {
      const logins = master.hardened(LOGIN_PURPOSE);
      return loginPath(logins.child(0).secretKey, domain).reduce((key, index) => key.at(index), logins).secretKey;
    },
    offerSecret: lightning.hardened(OFFER_BRANCH).secretKey,
    streamPayeeKey: streams.hardened(STREAM_KEYS.payee).secretKey,
    streamRefundPath(channelIndex) {
      const steps = [LIGHTNING_PURPOSE, coin, STREAM_BRANCH, STREAM_KEYS.refund, channelIndex];
      return [hexOf(master.fingerprint), ...steps.map((step) => `${step}h`)].join('/');
    },
    streamSecrets: (channelIndex) => ({
      refund: streams.hardened(STREAM_KEYS.refund).hardened(channelIndex).secretKey,
      payer: streams.hardened(STREAM_KEYS.payer).hardened(channelIndex).secretKey,
    }),
    account: parentOfAccount(false).hardened(0),
    taprootAccount: parentOfAccount(true).hardened(0),
    fingerprints: (isTaproot) => ({ master: master.fingerprint, parent: parentOfAccount(isTaproot).fingerprint }),
    channelSecrets(channelIndex) {
      const channel = channels.hardened(channelIndex);
      const secret = (name: keyof typeof CHANNEL_KEYS): Uint8Array => channel.hardened(CHANNEL_KEYS[name]).secretKey;
      return {
        funding: secret('funding'),
        revocation: secret('revocation'),
        payment: secret('payment'),
        delayedPayment: secret('delayedPayment'),
        htlc: secret('htlc'),
        perCommitmentSeed: secret('perCommitmentSeed'),
      };
    },
  };
}
