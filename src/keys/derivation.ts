import { HARDENED_OFFSET, HDKey } from '@scure/bip32';
import { childSecret } from './child-secrets.ts';

/**
 * Derives every key from the seed (BIP32). All steps are hardened except the last two of an address.
 *
 *     m/84'/coin'/0'/chain/index     on-chain addresses (BIP84; chain 0 receives, 1 is change)
 *     m/9735'/coin'/0'               the node key
 *     m/9735'/coin'/1'/channel'/k'   a channel's keys, k as in CHANNEL_KEYS (BOLT 3, "Key Derivation")
 *     m/9735'/coin'/2'               the key that encrypts backups of the channels
 *     m/9735'/coin'/3'/0'            the key from which those of stream channels that pay this node derive
 *     m/9735'/coin'/3'/1'/channel'   the key to which a stream channel of this node pays back
 *     m/9735'/coin'/3'/2'/channel'   the key that signs its payments
 *     m/9735'/coin'/12'              the secret from which the keys of BOLT 12 derive
 *
 * 9735 is the port that IANA gave Lightning; coin is 0 on mainnet and 1 elsewhere (SLIP-44). These paths must never
 * change: the funds of existing channels depend on them.
 */
const LIGHTNING_PURPOSE = 9735;
const NODE_BRANCH = 0;
const CHANNEL_BRANCH = 1;
const BACKUP_BRANCH = 2;
const STREAM_BRANCH = 3;
const OFFER_BRANCH = 12;
const STREAM_KEYS = { payee: 0, refund: 1, payer: 2 } as const;

/**
 * The numbers of a channel's keys in the last step of their path. The last one is not a signing key: it is the seed of
 * BOLT 3's per-commitment secrets.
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

/** Holds the branches of the seed that the signer uses. */
export interface KeyTree {
  readonly nodeKey: Uint8Array;
  readonly backupKey: Uint8Array;
  /** The secret from which the keys of offers and invoice requests derive. */
  readonly offerSecret: Uint8Array;
  /** The secret key from which those of the stream channels that pay this node derive. */
  readonly streamPayeeKey: Uint8Array;
  /** Returns the path of a stream channel's refund key, with the fingerprint of the seed: `fingerprint/9735h/…`. */
  streamRefundPath(channelIndex: number): string;
  /** Returns the secrets of a stream channel that pays somebody else. */
  streamSecrets(channelIndex: number): StreamSecrets;
  /** Account 0 of BIP84, from which addresses are derived by chain and index. */
  readonly account: HDKey;
  /** Returns the secrets of a channel. `channelIndex` is from 0 to 2^31-1. */
  channelSecrets(channelIndex: number): ChannelSecrets;
}

/** Returns the branches of a BIP39 seed of 64 bytes. */
export function keyTree(seed: Uint8Array, isMainnet: boolean): KeyTree {
  const coin = isMainnet ? 0 : 1;
  const master = HDKey.fromMasterSeed(seed);
  const lightning = master.derive(`m/${LIGHTNING_PURPOSE}'/${coin}'`);
  const channels = hardened(lightning, CHANNEL_BRANCH);
  const streams = hardened(lightning, STREAM_BRANCH);
  return {
    nodeKey: hardenedSecret(lightning, NODE_BRANCH),
    backupKey: hardenedSecret(lightning, BACKUP_BRANCH),
    offerSecret: hardenedSecret(lightning, OFFER_BRANCH),
    streamPayeeKey: hardenedSecret(streams, STREAM_KEYS.payee),
    streamRefundPath(channelIndex) {
      const fingerprint = master.fingerprint.toString(16).padStart(8, '0');
      const steps = [LIGHTNING_PURPOSE, coin, STREAM_BRANCH, STREAM_KEYS.refund, channelIndex];
      return [fingerprint, ...steps.map((step) => `${step}h`)].join('/');
    },
    streamSecrets: (channelIndex) => ({
      refund: hardenedSecret(hardened(streams, STREAM_KEYS.refund), channelIndex),
      payer: hardenedSecret(hardened(streams, STREAM_KEYS.payer), channelIndex),
    }),
    account: master.derive(`m/84'/${coin}'/0'`),
    channelSecrets(channelIndex) {
      const channel = hardened(channels, channelIndex);
      const secret = (name: keyof typeof CHANNEL_KEYS): Uint8Array => hardenedSecret(channel, CHANNEL_KEYS[name]);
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

const hardened = (parent: HDKey, index: number): HDKey => parent.deriveChild(hardenedIndex(index));

const hardenedSecret = (parent: HDKey, index: number): Uint8Array => childSecret(parent, hardenedIndex(index));

function hardenedIndex(index: number): number {
  if (!Number.isInteger(index) || index < 0 || index >= HARDENED_OFFSET) {
    throw new RangeError(`a hardened index is an integer from 0 to 2^31-1, not ${index}`);
  }
  return HARDENED_OFFSET + index;
}
