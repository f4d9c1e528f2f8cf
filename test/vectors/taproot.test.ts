import { Transaction } from 'bitcoinjs-lib';
import { fromString, toString } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { noble } from '../../protocols/crypto/noble.ts';
import { libsecp256k1, loadWasm } from '../../protocols/crypto/secp256k1.ts';
import { verifyScript } from '../../src/adapters/bitcore/verify.ts';
import { STANDARD_FLAGS } from '../../src/bitcoin/script/flags.ts';
import { keyPathSighashes } from '../../src/bitcoin/script/taproot.ts';
import { boltVectors, hasVectors, NO_VECTORS, readVectors } from '../harness/public-vectors.ts';

const bytes = (hex = ''): Uint8Array => fromString(hex.toLowerCase(), 'base16');
const hexOf = (data: Uint8Array): string => toString(data, 'base16');

function bip340() {
  const [, ...rows] = readVectors('bitcoin/bip340-signatures.csv').toString().trim().split(/\r?\n/);
  return rows.map((row) => {
    const [index, secretKey, publicKey, auxiliary, message, signature, result] = row.split(',');
    return {
      name: `vector ${index}`,
      secretKey: bytes(secretKey),
      xOnly: bytes(publicKey),
      auxiliary: bytes(auxiliary),
      message: bytes(message),
      signature: bytes(signature),
      isValid: result === 'TRUE',
    };
  });
}

interface KeyPathVector {
  given: { rawUnsignedTx: string; utxosSpent: { scriptPubKey: string; amountSats: number }[] };
  inputSpending: {
    given: { txinIndex: number; hashType: number };
    intermediary: { tweakedPrivkey: string; sigHash: string };
    expected: { witness: [string] };
  }[];
  auxiliary: { fullySignedTx: string };
}

function bip341() {
  const [{ given, inputSpending, auxiliary }]: [KeyPathVector] =
    boltVectors('bitcoin/bip341-wallet.json').keyPathSpending;
  const spent = given.utxosSpent.map(({ scriptPubKey, amountSats }) => ({
    script: bytes(scriptPubKey),
    amountSat: BigInt(amountSats),
  }));
  expect(inputSpending.map((input) => input.given.hashType).sort((a, b) => a - b)).toEqual([0, 1, 2, 3, 129, 130, 131]);
  const [unsigned, signed] = [Transaction.fromHex(given.rawUnsignedTx), Transaction.fromHex(auxiliary.fullySignedTx)];
  return { unsigned, signed, spent, inputs: inputSpending };
}

describe.each([libsecp256k1!, loadWasm()!, noble])('$implementation', (curve) => {
  it('verifies the signatures of BIP 340', ({ skip }) => {
    skip(!hasVectors, NO_VECTORS);
    const vectors = bip340().filter(({ message }) => message.length === 32);
    expect(vectors).toHaveLength(15);
    for (const { name, xOnly, message, signature, isValid } of vectors) {
      for (const parity of [2, 3]) {
        expect(curve.verifySchnorr(signature, message, Uint8Array.of(parity, ...xOnly)), name).toBe(isValid);
      }
    }
  });

  it('refuses the messages of BIP 340 that are not a hash of 32 bytes', ({ skip }) => {
    skip(!hasVectors, NO_VECTORS);
    const vectors = bip340().filter(({ message }) => message.length !== 32);
    expect(vectors).toHaveLength(4);
    for (const { name, secretKey, message, signature } of vectors) {
      const error = expect.objectContaining({ name: 'CryptoError' });
      expect(() => curve.signSchnorr(message, secretKey), name).toThrow(error);
      expect(() => curve.verifySchnorr(signature, message, curve.publicKey(secretKey)), name).toThrow(error);
    }
  });

  // The interface fixes the auxiliary randomness at zero, so only such vectors can give the same bytes.
  it('signs with the keys of BIP 340', ({ skip }) => {
    skip(!hasVectors, NO_VECTORS);
    const vectors = bip340().filter(({ secretKey, message }) => secretKey.length > 0 && message.length === 32);
    expect(vectors).toHaveLength(4);
    for (const { name, secretKey, xOnly, auxiliary, message, signature } of vectors) {
      const [publicKey, own] = [curve.publicKey(secretKey), curve.signSchnorr(message, secretKey)];
      expect(hexOf(publicKey.subarray(1)), name).toBe(hexOf(xOnly));
      expect(curve.verifySchnorr(own, message, publicKey), name).toBe(true);
      expect(hexOf(own) === hexOf(signature), name).toBe(auxiliary.every((byte) => byte === 0));
    }
  });

  it('makes the key-path signatures of BIP 341', ({ skip }) => {
    skip(!hasVectors, NO_VECTORS);
    for (const { intermediary, expected } of bip341().inputs) {
      const signature = curve.signSchnorr(bytes(intermediary.sigHash), bytes(intermediary.tweakedPrivkey));
      expect(hexOf(signature)).toBe(expected.witness[0].slice(0, 128));
    }
  });
});

describe('the key-path spends of BIP 341', () => {
  it('have their sighashes', ({ skip }) => {
    skip(!hasVectors, NO_VECTORS);
    const { unsigned, spent, inputs } = bip341();
    const sighashes = keyPathSighashes(unsigned, spent);
    for (const { given, intermediary } of inputs) {
      expect(hexOf(sighashes(given.txinIndex, given.hashType)!)).toBe(intermediary.sigHash);
    }
  });

  it('are valid, and fail if the verifier is not told the spent outputs', ({ skip }) => {
    skip(!hasVectors, NO_VECTORS);
    const { signed: transaction, spent, inputs } = bip341();
    const known = { keyPathSighashes: keyPathSighashes(transaction, spent) };
    for (const [index, { script, amountSat }] of spent.entries()) {
      const input = { transaction, index, amountSat };
      expect(verifyScript(script, STANDARD_FLAGS, { ...input, ...known }), `input ${index}`).toBeUndefined();
      const isTaproot = inputs.some(({ given }) => given.txinIndex === index);
      expect(verifyScript(script, STANDARD_FLAGS, input)).toBe(isTaproot ? 'UNKNOWN_ERROR' : undefined);
    }
  });
});
