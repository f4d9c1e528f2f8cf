/** Writes the watch-only output descriptors of the wallet (BIP 380, 382 and 386). */
import { createBase58check } from '@scure/base';
import { networks, type Network } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { checksumOf } from '../cold/descriptor.ts';
import type { AddressChain, WalletAccount } from '../keys/signer-api.ts';

const ACCOUNT_DEPTH = 3;
const FIRST_HARDENED = 2 ** 31;

export function descriptorOf({ chain, isTaproot }: AddressChain, account: WalletAccount, network: Network): string {
  const { key, fingerprints } = account;
  // BIP32, "Serialization format". The parent's fingerprint does not affect the addresses.
  const head = new DataView(new ArrayBuffer(13));
  head.setUint32(0, network.bip32.public);
  head.setUint8(4, ACCOUNT_DEPTH);
  head.setUint32(9, FIRST_HARDENED);
  const bytes = concat([new Uint8Array(head.buffer), key.chainCode, key.publicKey]);
  bytes.set(fingerprints?.parent ?? [], 5);
  const path = `${isTaproot ? 86 : 84}h/${network === networks.bitcoin ? 0 : 1}h/0h`;
  const origin = fingerprints === undefined ? '' : `[${hexOf(fingerprints.master)}/${path}]`;
  const text = `${isTaproot ? 'tr' : 'wpkh'}(${origin}${createBase58check(sha256).encode(bytes)}/${chain}/*)`;
  return `${text}#${checksumOf(text)}`;
}
