/** Reads the watch-only output descriptor that names cold storage (BIP 380, 382, 386 and 389). */
import { HDKey } from '@scure/bip32';
import { crypto } from 'bitcoinjs-lib';
import { p2wpkh } from '../../../machines/commitment/scripts.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { bitcoinNetwork } from '../wallet/address.ts';

export interface Descriptor {
  /** Returns the output script of the receiving address with this index. */
  scriptAt(index: number): Uint8Array;
}

const FORM = 'wpkh([fingerprint/path]xpub…/0/*) or tr([fingerprint/path]xpub…/0/*)';
const DESCRIPTOR = /^(wpkh|tr)\((?:\[[0-9a-fA-F]{8}(?:\/[0-9]+['hH]?)*\])?(\w+)([^(),]*)\)(?:#(\w*))?$/;
/** An extended private key in any spelling of SLIP 132, or a single one in WIF. */
const PRIVATE_KEY = /\b([xyztuvYZUV]prv\w{20}|[5KL9c][1-9A-HJ-NP-Za-km-z]{50,51}\b)/;

/** Throws `RunnelError` `invalid_descriptor`. Its message quotes nothing, since the text may hold a private key. */
export function parseDescriptor(given: string, chainName: string): Descriptor {
  const text = pastedWord(given).replace(/\s+/g, '');
  if (PRIVATE_KEY.test(text))
    throw wrong(
      'public keys only, got a private key: remove it from this machine, and export the watch-only descriptor',
    );
  const [, type, key = '', path = '', checksum] = DESCRIPTOR.exec(text) ?? [];
  if (type === undefined) throw wrong(`one descriptor of the form ${FORM}${whatElse(text)}`);
  if (checksum !== undefined && checksum !== checksumOf(text.slice(0, text.indexOf('#'))))
    throw wrong('the checksum after # to match, but the descriptor was changed or cut short: copy it again');
  const branch = stepsOf(path).reduce((parent, step) => parent.deriveChild(step), extendedKey(key, chainName));
  return {
    scriptAt(index) {
      const publicKey = branch.deriveChild(index).publicKey ?? new Uint8Array();
      return type === 'tr' ? taproot(publicKey) : p2wpkh(publicKey);
    },
  };
}

function whatElse(text: string): string {
  if (/^(\[.*\])?[a-zA-Z]pub\w+$/.test(text)) return ', got a key alone, which does not say the type of its addresses';
  if (text.split('/*').length > 2 || /multi|\{pk|,pk/.test(text)) return ', got several keys or descriptors';
  return '';
}

function extendedKey(key: string, chainName: string): HDKey {
  const prefix = chainName === 'main' ? 'xpub' : 'tpub';
  if (/^[xt]pub/.test(key) && !key.startsWith(prefix))
    throw wrong(`a ${prefix} on the network ${chainName}, got a key of another network (${key.slice(0, 4)})`);
  if (!key.startsWith(prefix))
    throw wrong(`an extended public key that begins with ${prefix}: export the wallet's descriptor, not its key`);
  try {
    return HDKey.fromExtendedKey(key, bitcoinNetwork(chainName).bip32);
  } catch {
    throw wrong(`a valid ${prefix}, but this one has a typo or is cut short: copy it again`);
  }
}

/** Returns the steps between the key and the `*`. Of `<0;1>` the first is for receiving, and `/**` is short for that. */
function stepsOf(path: string): number[] {
  const receiving = path.replace(/\/\*\*$/, '/0/*').replace(/<([0-9]+)(?:;[0-9]+)+>/, '$1');
  if (/['hH]/.test(path)) throw wrong('no hardened step after the key, since only a private key can take one');
  if (!/^(\/[0-9]{1,9}){0,8}\/\*$/.test(receiving))
    throw wrong('a path after the key that ends in /*, such as /0/* or /<0;1>/*, so that each address is a new one');
  return receiving.split('/').slice(1, -1).map(Number);
}

/** BIP 86, "Address derivation": the key commits to having no script. */
function taproot(publicKey: Uint8Array): Uint8Array {
  const internal = publicKey.subarray(1);
  const tweak = secp256k1.publicKey(crypto.taggedHash('TapTweak', internal));
  return Uint8Array.of(0x51, 32, ...secp256k1.addPoints([Uint8Array.of(2, ...internal), tweak]).subarray(1));
}

const CHARACTERS = '0123456789()[],\'/*abcdefgh@:$%{}IJKLMNOPQRSTUVWXYZ&+-.;<=>?!^_|~ijklmnopqrstuvwxyzABCDEFGH`#"\\ ';
const CHECKSUM_CHARACTERS = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
const GENERATOR = [0xf5dee51989n, 0xa9fdca3312n, 0x1bab10e32dn, 0x3706b1677an, 0x644d626ffdn];

/** BIP 380, "Checksum". */
function checksumOf(text: string): string {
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
