import { fromString } from 'uint8arrays/from-string';
import { derivePrivateKey } from '../../../machines/commitment/keys.ts';
import { hmacSha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { taprootSecretKey } from '../../../protocols/crypto/taproot.ts';
import { backupCipher } from './backup-cipher.ts';
import { SeedChannelSigner } from './channel-signer.ts';
import { keyTree, type KeyTree } from './derivation.ts';
import { offerSigner } from './offer-signer.ts';
import { messageHash } from './signed-message.ts';
import type { AddressPath, NodeSigner, OnchainSigner, Signer, StreamSigner } from './signer-api.ts';

export type {
  AddressPath,
  BackupCipher,
  ChannelPublicKeys,
  ChannelSigner,
  NodeSigner,
  OnchainSigner,
  OutputSigner,
  RemoteCommitmentToSign,
  Signer,
  StreamSigner,
} from './signer-api.ts';

/**
 * Creates the signer from a 64-byte BIP39 seed (`seedFromMnemonic`). Only the signer holds the node's secrets.
 *
 * `network` is bitcoind's name for the chain ('main', 'regtest', …). It is needed because mainnet and test networks use
 * different keys. A gateway of a test network passes the `nodeKey` of its stand-in, which replaces that of the seed.
 */
export function createSigner(seed: Uint8Array, network: string, nodeKey?: Uint8Array): Signer {
  const tree = { ...keyTree(seed, network === 'main'), ...(nodeKey && { nodeKey }) };
  return {
    ...hotSigner(tree),
    onchain: onchainSigner(tree),
    streams: streamSigner(tree),
    signLogin(domain, challenge) {
      const key = tree.loginKey(domain);
      return { signature: secp256k1.sign(challenge, key), publicKey: secp256k1.publicKey(key) };
    },
    channel: (channelIndex) => new SeedChannelSigner(channelIndex, tree.channelSecrets(channelIndex)),
  };
}

/** The secrets that move no funds. A node has them even if a validating signer holds the seed. */
export type HotKeys = Pick<KeyTree, 'nodeKey' | 'backupKey' | 'onionServiceKey' | 'offerSecret'>;

export const hotSigner = (keys: HotKeys): Pick<Signer, 'node' | 'backup' | 'log' | 'offers'> => ({
  node: nodeSigner(keys),
  backup: backupCipher(keys.backupKey),
  log: backupCipher(hmacSha256(fromString('runnel log'), keys.backupKey)),
  offers: offerSigner(keys),
});

function nodeSigner({ nodeKey, onionServiceKey }: HotKeys): NodeSigner {
  const messagePathKey = hmacSha256(fromString('runnel message path'), nodeKey);
  return {
    nodeId: secp256k1.publicKey(nodeKey),
    signGossip: (hash) => secp256k1.sign(hash, nodeKey),
    signAudit: (hash) => secp256k1.sign(hash, nodeKey),
    signInvoice: (hash) => secp256k1.signRecoverable(hash, nodeKey),
    signMessage: (message) => secp256k1.signRecoverable(messageHash(message), nodeKey),
    ecdh: (publicKey) => secp256k1.ecdh(publicKey, nodeKey),
    authenticateMessagePath: (data) => hmacSha256(messagePathKey, data),
    libp2pPrivateKey: () => Uint8Array.from(nodeKey),
    onionServiceKey,
    walletConnectKey: (clientKey) => hmacSha256(hmacSha256(fromString('runnel wallet connect'), nodeKey), clientKey),
    zapReceiptKey: () => hmacSha256(fromString('runnel zap receipt'), nodeKey),
    macaroonKey: (secretHash) => hmacSha256(hmacSha256(fromString('runnel macaroon'), nodeKey), secretHash),
    ecdhOfApp: (name, publicKey) =>
      secp256k1.ecdh(publicKey, hmacSha256(hmacSha256(fromString('runnel app key'), nodeKey), fromString(name))),
  };
}

function onchainSigner({ account, taprootAccount, fingerprints }: KeyTree): OnchainSigner {
  const chains = [account.child(0), account.child(1)] as const;
  const taprootChains = [taprootAccount.child(0), taprootAccount.child(1)] as const;
  const secretAt = ({ chain, index, isTaproot }: AddressPath): Uint8Array =>
    isTaproot ? taprootSecretKey(taprootChains[chain].child(index).secretKey) : chains[chain].child(index).secretKey;
  return {
    account: (isTaproot) => ({
      key: (isTaproot ? taprootAccount : account).publicHalf,
      get fingerprints() {
        return fingerprints(isTaproot);
      },
    }),
    publicKey: (path) => secp256k1.publicKey(secretAt(path)),
    signInput(sighash, path) {
      const secret = secretAt(path);
      const signature = path.isTaproot ? secp256k1.signSchnorr(sighash, secret) : secp256k1.sign(sighash, secret);
      return { signature, publicKey: secp256k1.publicKey(secret) };
    },
  };
}

function streamSigner({ streamPayeeKey, streamSecrets, streamRefundPath }: KeyTree): StreamSigner {
  return {
    payeePoint: secp256k1.publicKey(streamPayeeKey),
    signClosing: (sighash, payeeSalt) => secp256k1.sign(sighash, derivePrivateKey(streamPayeeKey, payeeSalt)),
    payerKeys(channelIndex) {
      const { payer, refund } = streamSecrets(channelIndex);
      return { payerKey: secp256k1.publicKey(payer), refundKey: secp256k1.publicKey(refund) };
    },
    payerSecret: (channelIndex) => streamSecrets(channelIndex).payer,
    refundKeyOrigin: (channelIndex) => `[${streamRefundPath(channelIndex)}]`,
    signRefund: (sighash, channelIndex) => secp256k1.sign(sighash, streamSecrets(channelIndex).refund),
  };
}
