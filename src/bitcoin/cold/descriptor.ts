/** Parses the watch-only output descriptor of the cold wallet (BIP 380, 382, 383, 386 and 389). */
import { createBase58check } from '@scure/base';
import { opcodes, script } from 'bitcoinjs-lib';
import { compare } from 'uint8arrays/compare';
import { p2wpkh, p2wsh } from '../../../machines/commitment/scripts.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { p2tr, taprootOutputKey } from '../../../protocols/crypto/taproot.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { descriptorIn } from '../../common/input/descriptor-text.ts';
import { ExtendedPublicKey } from '../keys/extended-key.ts';
import { bitcoinNetwork } from '../wallet/address.ts';

export interface Descriptor {
  /** Returns the output script of the receiving address with this index. */
  scriptAt(index: number): Uint8Array;
}

const FORM = 'wpkh(KEY), tr(KEY) or wsh(sortedmulti(2,KEY,KEY,…)), where KEY is like [fingerprint/path]xpub…/0/*';
const SINGLE = /^(wpkh|tr)\(([^(),]+)\)$/;
const MULTISIG = /^wsh\((sortedmulti|multi)\(([0-9]+),([^()]+)\)\)$/;
const KEY = /^(?:\[[0-9a-fA-F]{8}(?:\/[mM])?(?:\/[0-9]+['hH]?)*\])?(\w+)(.*)$/;
/** The extended key prefixes that imply an address type (SLIP 132, "Registered HD version bytes"). */
const TYPED_KEYS: ReadonlyMap<string, { readonly type: string; readonly prefix: string; readonly version: number }> =
  new Map([
    ['zpub', { type: 'wpkh', prefix: 'xpub', version: 0x04b2_4746 }],
    ['vpub', { type: 'wpkh', prefix: 'tpub', version: 0x045f_1cf6 }],
    ['Zpub', { type: 'wsh', prefix: 'xpub', version: 0x02aa_7ed3 }],
    ['Vpub', { type: 'wsh', prefix: 'tpub', version: 0x0257_5483 }],
  ]);
/** The maximum number of keys in `OP_CHECKMULTISIG`. */
const MAX_KEYS = 20;
/** Matches an extended private key with any SLIP 132 prefix, or a private key in WIF. */
const PRIVATE_KEY = /\b([xyztuvYZUV]prv\w{20}|[5KL9c][1-9A-HJ-NP-Za-km-z]{50,51}\b)/;
/**
 * Matches an extended public key, even if the key is split across lines. We remove public keys from a descriptor before
 * searching it for private keys, because one line of a split public key can look like a private key in WIF.
 */
const PUBLIC_KEY = /[a-zA-Z]pub(?:\s*\w){107}/g;

/**
 * Parses a descriptor, or throws `RunnelError` `invalid_descriptor`. The error message never quotes the input, because
 * the input may contain a private key.
 */
export function parseDescriptor(given: string, chainName: string): Descriptor {
  if (PRIVATE_KEY.test(given.replace(PUBLIC_KEY, ' ')) || PRIVATE_KEY.test(pastedWord(given).replace(/\s+/g, '')))
    throw wrong(
      'public keys only, got a private key: remove it from this machine, and export the watch-only descriptor',
    );
  const text = descriptorIn(given);
  if (text === undefined) throw wrong('one descriptor, got several: keep only the one for receiving');
  const [, body = text, checksum] = /^([^#]*)#(\w*)$/.exec(text) ?? [];
  const [, type, key] = SINGLE.exec(body) ?? [];
  const [, order, threshold, keys = key] = MULTISIG.exec(body) ?? [];
  if (keys === undefined) throw wrong(`one descriptor of the form ${FORM}${whatElse(text)}`);
  if (checksum !== undefined && checksum !== checksumOf(body))
    throw wrong('the checksum after # to match, but the descriptor was changed or cut short: copy it again');
  const expressions = keys.split(',');
  const needed = Number(threshold ?? 1);
  if (needed < 1 || needed > expressions.length || expressions.length > MAX_KEYS)
    throw wrong(
      `at most ${MAX_KEYS} keys, and a threshold from 1 to the number of keys, got ${needed} of ${expressions.length}`,
    );
  const branches = expressions.map((expression) => branchOf(expression, type ?? 'wsh', chainName));
  return {
    scriptAt(index) {
      const publicKeys = branches.map((branch) => branch.child(index).publicKey);
      if (type === undefined) return multisig(needed, order === 'multi' ? publicKeys : publicKeys.toSorted(compare));
      const [publicKey = new Uint8Array()] = publicKeys;
      return type === 'tr' ? p2tr(taprootOutputKey(publicKey)) : p2wpkh(publicKey);
    },
  };
}

function whatElse(text: string): string {
  if (/^(\[.*\])?[a-zA-Z]pub\w+$/.test(text)) return ', got a key alone, which does not say the type of its addresses';
  if (text.split(/\b(?:wpkh|wsh|tr)\(/).length > 2) return ', got several: keep only the one for receiving';
  if (/^(sh|pkh)\(/.test(text)) return ', got one whose addresses are not native segwit';
  if (/^tr\([^()]*,/.test(text)) return ', got taproot with scripts, which is not supported';
  if (/^wsh\((?!(sorted)?multi\()/.test(text)) return ', got Miniscript, which is not supported';
  return '';
}

/** Returns the parent key of the receive addresses. */
function branchOf(expression: string, type: string, chainName: string): ExtendedPublicKey {
  const [, key, path = ''] = KEY.exec(expression) ?? [];
  if (key === undefined)
    throw wrong(
      'each key to be like [fingerprint/path]xpub…/0/*, with 8 hex digits in the fingerprint, and a path such as 84h/0h/0h',
    );
  return stepsOf(path).reduce((parent, step) => parent.child(step), extendedKey(key, type, chainName));
}

function extendedKey(key: string, type: string, chainName: string): ExtendedPublicKey {
  const prefix = chainName === 'main' ? 'xpub' : 'tpub';
  const written = key.slice(0, 4);
  const typed = TYPED_KEYS.get(written);
  const plain = typed?.prefix ?? written;
  if (/^[xt]pub/.test(plain) && plain !== prefix)
    throw wrong(`a ${prefix} on the network ${chainName}, got a key of another network (${written})`);
  if (plain !== prefix)
    throw wrong(`an extended public key that begins with ${prefix}: export the wallet's descriptor, not its key`);
  if (typed !== undefined && typed.type !== type)
    throw wrong(`a ${written} only in ${typed.type}(…), since its wallet watches no other addresses`);
  const decoded = decodeKey(key, typed?.version ?? bitcoinNetwork(chainName).bip32.public);
  if (decoded === undefined) throw wrong(`a valid ${written}, but this one has a typo or is cut short: copy it again`);
  return decoded;
}

/** BIP32, "Serialization format". */
function decodeKey(key: string, version: number): ExtendedPublicKey | undefined {
  try {
    const bytes = createBase58check(sha256).decode(key);
    const publicKey = bytes.slice(45);
    const isValid = new DataView(bytes.slice().buffer).getUint32(0) === version && secp256k1.isPublicKey(publicKey);
    // A master key has neither a parent nor an index.
    const isMisplaced = bytes[4] === 0 && bytes.subarray(5, 13).some((byte) => byte !== 0);
    return isValid && bytes.length === 78 && !isMisplaced
      ? new ExtendedPublicKey(publicKey, bytes.slice(13, 45))
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the derivation steps between the key and the `*`. A multipath step such as `<0;1>`, or its shorthand `/**`,
 * resolves to the first path, which is for receiving.
 */
function stepsOf(path: string): number[] {
  const receiving = path.replace(/\/\*\*$/, '/0/*').replace(/<([0-9]+)(?:;[0-9]+)+>/, '$1');
  if (/['hH]/.test(path)) throw wrong('no hardened step after the key, since hardened derivation needs a private key');
  if (!/^(\/[0-9]{1,9}){0,8}\/\*$/.test(receiving))
    throw wrong('a path after the key that ends in /*, such as /0/* or /<0;1>/*, so that each address is a new one');
  return receiving.split('/').slice(1, -1).map(Number);
}

/** Returns the P2WSH output script of a multisig (BIP 383, "Specification"). */
function multisig(needed: number, publicKeys: readonly Uint8Array[]): Uint8Array {
  const { encode } = script.number;
  return p2wsh(script.compile([encode(needed), ...publicKeys, encode(publicKeys.length), opcodes.OP_CHECKMULTISIG]));
}

const CHARACTERS = '0123456789()[],\'/*abcdefgh@:$%{}IJKLMNOPQRSTUVWXYZ&+-.;<=>?!^_|~ijklmnopqrstuvwxyzABCDEFGH`#"\\ ';
const CHECKSUM_CHARACTERS = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
const GENERATOR = [0xf5dee51989n, 0xa9fdca3312n, 0x1bab10e32dn, 0x3706b1677an, 0x644d626ffdn];

/** BIP 380, "Checksum". */
export function checksumOf(text: string): string {
  const symbols: number[] = [];
  for (let at = 0; at < text.length; at += 3) {
    const places = Array.from(text.slice(at, at + 3), (character) => CHARACTERS.indexOf(character));
    symbols.push(...places.map((place) => place & 31));
    symbols.push(places.reduce((groups, place) => 3 * groups + (place >> 5), 0));
  }
  let sum = 1n;
  for (const symbol of [...symbols, ...Array<number>(8).fill(0)]) {
    const top = sum >> 35n;
    sum = ((sum & 0x7ffffffffn) << 5n) ^ BigInt(symbol);
    for (const [bit, term] of GENERATOR.entries()) if ((top >> BigInt(bit)) & 1n) sum ^= term;
  }
  const digitAt = (place: number): number => Number(((sum ^ 1n) >> BigInt(5 * (7 - place))) & 31n);
  return Array.from({ length: 8 }, (_, place) => CHECKSUM_CHARACTERS[digitAt(place)]).join('');
}

const wrong = (expected: string): RunnelError => new RunnelError('invalid_descriptor', `expected ${expected}`);
