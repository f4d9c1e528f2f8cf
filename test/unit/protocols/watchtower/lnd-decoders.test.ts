// @module-tag long
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { Transaction } from 'bitcoinjs-lib';
import * as fc from 'fast-check';
import { concat } from 'uint8arrays/concat';
import { describe, expect, it } from 'vitest';
import { completeJustice } from '../../../../machines/tower/lnd-justice.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { breachKey, decryptKit, encryptKit, NONCE_BYTES } from '../../../../protocols/watchtower/lnd-blob.ts';
import {
  CLIENT_FEATURES,
  decodeLndMessage,
  encodeLndMessage,
  isBlobType,
  requiresUnknownFeature,
  TOWER_FEATURES,
} from '../../../../protocols/watchtower/lnd-messages.ts';
import { decodeMessage, UnknownMessageError } from '../../../../protocols/wire/messages.ts';
import vectors from '../../../vectors/data/lnd-watchtower.json' with { type: 'json' };

/** Returns the code of the typed error that `run` throws, or `accepted`. Any other error fails the test. */
function outcome(run: () => unknown): string {
  try {
    run();
    return 'accepted';
  } catch (error) {
    if (error instanceof RunnelError) return error.code;
    throw error;
  }
}

/** Draws copies of `original` in which up to three bytes are replaced. */
function damaged(original: Uint8Array): fc.Arbitrary<Uint8Array> {
  return fc.array(fc.tuple(fc.nat(original.length - 1), fc.nat(255)), { maxLength: 3 }).map((changes) => {
    const copy = Uint8Array.from(original);
    for (const [index, value] of changes) copy[index] = value;
    return copy;
  });
}

describe("the messages of lnd's watchtower", () => {
  const samples = Object.values(vectors.messages).map(bytesOf);

  it('are not decoded as messages between peers', () => {
    for (const sample of samples) expect(() => decodeMessage(sample)).toThrow(UnknownMessageError);
  });

  it('ignore bytes after the last field, and are refused when cut short', () => {
    for (const sample of samples) {
      expect(decodeLndMessage(concat([sample, Uint8Array.of(2, 9)]))).toEqual(decodeLndMessage(sample));
      for (let length = 0; length < sample.length; length++) {
        expect(outcome(() => decodeLndMessage(sample.subarray(0, length)))).toBe('wire_truncated');
      }
    }
  });

  it.each([
    ['0260', 'wire_unknown_message'],
    ['02590028fd0100aa', 'wire_not_minimal'],
    ['02590028fe00000100', 'wire_too_long'],
    ['025a0006040000000000000000000000000100000000', 'wire_bad_value'],
  ])('refuse %s as %s', (hex, code) => {
    expect(outcome(() => decodeLndMessage(bytesOf(hex)))).toBe(code);
  });

  it.each([0, 252, 253, 65528])('carry data of %i bytes', (length) => {
    const message = { type: 'error', code: 50, data: new Uint8Array(length).fill(7) } as const;
    expect(decodeLndMessage(encodeLndMessage(message))).toEqual(message);
  });

  it('give a typed error for damaged bytes, or a message that can be written again', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...samples).chain(damaged), (bytes) => {
        const result = outcome(() => decodeLndMessage(bytes));
        if (result !== 'accepted') return void expect(result).toMatch(/^wire_/);
        const message = decodeLndMessage(bytes);
        expect(decodeLndMessage(encodeLndMessage(message))).toEqual(message);
      }),
      { numRuns: 2000 },
    );
  });

  it('may require only the features that lnd knows', () => {
    const features = [CLIENT_FEATURES, TOWER_FEATURES, Uint8Array.of(0x11), Uint8Array.of(0x80), Uint8Array.of(0x40)];
    expect(features.map(requiresUnknownFeature)).toEqual([false, false, false, false, true]);
  });

  it('name blob types for rewards and taproot, which Runnel does not punish', () => {
    expect([0, 2, 3, 6, 7, 10, 26].filter(isBlobType)).toEqual([2, 6]);
  });
});

describe('a blob', () => {
  const vector = vectors.backups.find(({ blobType, withToRemote }) => blobType === 6 && withToRemote)!;
  const breach = Transaction.fromHex(vector.breach);
  const txid = breach.getHash();
  const blob = bytesOf(vector.blob);
  const nonce = blob.subarray(0, NONCE_BYTES);
  const cipher = () => xchacha20poly1305(breachKey(txid), nonce);
  const plaintext = cipher().decrypt(blob.subarray(NONCE_BYTES));
  const sealed = (bytes: Uint8Array) => concat([nonce, cipher().encrypt(bytes)]);

  it('is refused with another length, another txid or any changed byte', () => {
    expect(outcome(() => decryptKit(blob.subarray(1), txid))).toBe('blob_wrong_length');
    expect(outcome(() => decryptKit(blob, new Uint8Array(32)))).toBe('blob_wrong_key');
    for (const at of blob.keys()) {
      const changed = blob.map((byte, index) => (index === at ? byte ^ 1 : byte));
      expect(outcome(() => decryptKit(changed, txid))).toBe('blob_wrong_key');
    }
  });

  it('is not made of a nonce or a payout script that does not fit', () => {
    const kit = decryptKit(blob, txid);
    expect(outcome(() => encryptKit(kit, txid, new Uint8Array(12)))).toBe('wire_bad_value');
    expect(outcome(() => encryptKit({ ...kit, payoutScript: new Uint8Array(43) }, txid, nonce))).toBe('wire_too_long');
  });

  it('with a damaged kit gives a typed error, or the transaction that the client signed', async () => {
    const policy = { blobType: 6, feeratePerKw: vector.feeratePerKw } as const;
    const outcomes = (await fc.sample(damaged(plaintext), { numRuns: 1000 })).map((bytes) => {
      const justice = () => completeJustice(policy, decryptKit(sealed(bytes), txid), breach);
      const result = outcome(justice);
      if (result === 'accepted') expect(justice().toHex()).toBe(vector.justice);
      return result;
    });
    expect(outcomes).toEqual(
      expect.arrayContaining(['accepted', 'blob_malformed', 'justice_output_missing', 'justice_bad_signature']),
    );
  });
});
