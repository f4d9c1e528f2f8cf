/** What a node gets from its signer's seed. None of it can move funds. */
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { StaticKey } from '../../../protocols/noise/handshake.ts';
import { keyTree } from '../../bitcoin/keys/derivation.ts';

/** Both sides pay only to addresses of the descriptor that a wallet with the usual gap limit finds. */
export const DESCRIPTOR_GAP = 20;

export interface Pairing {
  readonly network: string;
  readonly descriptor: string;
  /** The signer's public key in BOLT 8's handshake. */
  readonly signerId: Uint8Array;
  /** The extended public key of the signer's wallet, with which the node watches that wallet. */
  readonly walletKey: Uint8Array;
  readonly walletChainCode: Uint8Array;
  /** These four are secret. Each has a hardened path, so it reveals no other key. */
  readonly nodeKey: Uint8Array;
  readonly backupKey: Uint8Array;
  readonly onionServiceKey: Uint8Array;
  readonly offerSecret: Uint8Array;
}

export function pairingOf(seed: Uint8Array, network: string, descriptor: string): Pairing {
  const { nodeKey, backupKey, offerSecret, onionServiceKey, signerKey, account } = keyTree(seed, network === 'main');
  const { publicKey: walletKey, chainCode: walletChainCode } = account.publicHalf;
  const signerId = secp256k1.publicKey(signerKey());
  const secrets = { nodeKey, backupKey, onionServiceKey: onionServiceKey(), offerSecret };
  return { network, descriptor, signerId, walletKey, walletChainCode, ...secrets };
}

export const staticKeyOf = (secretKey: Uint8Array): StaticKey => ({
  publicKey: secp256k1.publicKey(secretKey),
  ecdh: (publicKey) => secp256k1.ecdh(publicKey, secretKey),
});
