import { address, networks } from 'bitcoinjs-lib';
import { InvoiceError } from './errors.ts';
import type { Currency } from './prefix.ts';
import { bytesToWords, wordsToBytes, type Words } from './words.ts';

/** The versions that the `f` field uses for non-segwit addresses (BOLT 11, "Tagged Fields"). */
const P2PKH = 17;
const P2SH = 18;

const NETWORKS = { bc: networks.bitcoin, tb: networks.testnet, tbs: networks.testnet, bcrt: networks.regtest };

/**
 * Returns the address in an `f` field. Returns undefined if the address version is unknown, since readers must skip
 * such a field.
 */
export function decodeFallback(words: Words, currency: Currency): string | undefined {
  const [version, ...rest] = words;
  if (version !== undefined && version > P2SH) return undefined;
  const program = wordsToBytes(rest);
  if (version === undefined || program === undefined || !isProgram(version, program)) {
    throw badFallback(`version ${version} with ${rest.length} words`);
  }
  const network = NETWORKS[currency];
  if (version === P2PKH) return address.toBase58Check(program, network.pubKeyHash);
  if (version === P2SH) return address.toBase58Check(program, network.scriptHash);
  return address.toBech32(program, version, network.bech32);
}

/**
 * Returns the address of a witness program. Returns undefined if the version or length is invalid, because readers must
 * ignore such a fallback address (BOLT 12, "Invoices").
 */
export const witnessAddress = (version: number, program: Uint8Array, currency: Currency): string | undefined =>
  version <= 16 && isProgram(version, program)
    ? address.toBech32(program, version, NETWORKS[currency].bech32)
    : undefined;

/** Encodes an address as the 5-bit words of an `f` field. The address must belong to the network of `currency`. */
export function encodeFallback(text: string, currency: Currency): number[] {
  const { version, program } = parseAddress(text, currency);
  if (!isProgram(version, program)) throw badFallback(text);
  return [version, ...bytesToWords(program)];
}

function parseAddress(text: string, currency: Currency): { version: number; program: Uint8Array } {
  const network = NETWORKS[currency];
  try {
    if (text.toLowerCase().startsWith(`${network.bech32}1`)) {
      const { version, prefix, data } = address.fromBech32(text);
      if (prefix === network.bech32) return { version, program: data };
    } else {
      const { version, hash } = address.fromBase58Check(text);
      if (version === network.pubKeyHash) return { version: P2PKH, program: hash };
      if (version === network.scriptHash) return { version: P2SH, program: hash };
    }
  } catch (error) {
    throw badFallback(text, { cause: error });
  }
  throw badFallback(text);
}

/**
 * Returns whether `program` has a valid length for this witness version (BIP 141). For BOLT 11's `P2PKH` and `P2SH`
 * versions, `program` must be a 20-byte hash.
 */
function isProgram(version: number, program: Uint8Array): boolean {
  if (version === P2PKH || version === P2SH) return program.length === 20;
  if (version === 0) return program.length === 20 || program.length === 32;
  return version <= 16 && program.length >= 2 && program.length <= 40;
}

function badFallback(actual: string, options?: ErrorOptions): InvoiceError {
  const expected = "an address of the invoice's network";
  return new InvoiceError('invoice_bad_field', { place: 'fallbackAddresses', expected, actual }, options);
}
