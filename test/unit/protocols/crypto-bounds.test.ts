import { createHash, createHmac } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { hmacSha256, sha256OfText } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { randomSecretKey } from '../../../protocols/crypto/secret-key.ts';
import { fake, filled, thrownBy } from '../../harness/fakes.ts';

describe('a wrong argument of secp256k1', () => {
  const point = secp256k1.publicKey(filled(1));
  const kinds = {
    hash: { good: filled(2), code: 'invalid_hash', bad: undefined },
    secret: { good: filled(1), code: 'invalid_secret_key', bad: filled(0) },
    scalar: { good: filled(1), code: 'invalid_scalar', bad: filled(0xff) },
    point: { good: point, code: 'invalid_public_key', bad: filled(5, 33) },
    signature: { good: secp256k1.signRecoverable(filled(2), filled(1)), code: 'invalid_signature', bad: filled(0, 65) },
  };
  const calls = fake({ ...secp256k1, addPoints: (...points) => secp256k1.addPoints(points) });

  it.each<[string, (keyof typeof kinds)[]]>([
    ['publicKey', ['secret']],
    ['sign', ['hash', 'secret']],
    ['signSchnorr', ['hash', 'secret']],
    ['recover', ['signature', 'hash']],
    ['ecdh', ['point', 'secret']],
    ['addPoints', ['point', 'point']],
    ['multiplyPoint', ['point', 'scalar']],
    ['addScalars', ['scalar', 'scalar']],
    ['multiplyScalars', ['scalar', 'scalar']],
  ])('is named by %s, with its length if that is the fault', (name, parameters) => {
    const good = parameters.map((kind): unknown => kinds[kind].good);
    for (const [at, kind] of parameters.entries()) {
      const {
        good: { length },
        code,
        bad,
      } = kinds[kind];
      const errorFor = (value: unknown) => thrownBy(() => calls[name](...good.with(at, value)));
      expect(errorFor(filled(1, 20))).toMatchObject({ code, details: { expectedLength: length } });
      expect(errorFor(Array(length).fill(1))).toMatchObject({ code, message: expect.stringContaining('type object') });
      expect(errorFor(bad)).toMatchObject({ code });
    }
  });

  it('is our fault if it is the hash of a signature check', () => {
    for (const verify of [secp256k1.verify, secp256k1.verifySchnorr])
      expect(thrownBy(() => verify(filled(1, 64), filled(1, 31), point))?.code).toBe('invalid_hash');
  });
});

it('draws again until the bytes are a secret key', () => {
  const draws = [filled(0), filled(0xff), filled(1)];
  expect(randomSecretKey(() => draws.shift()!)).toEqual(filled(1));
});

it.each([
  [0, 0],
  [63, 1],
  [64, 1_984],
  [65, 1],
  [32, 1_985],
])("has OpenSSL's HMAC for a key of %i bytes and a message of %i", (keyLength, length) => {
  const [key, message] = [filled(1, keyLength), filled(2, length)];
  expect(Buffer.from(hmacSha256(key, message))).toEqual(createHmac('sha256', key).update(message).digest());
});

it.each([10_912, 10_913, 11_000])('hashes the whole of a text of %i three-byte characters', (length) => {
  const text = '€'.repeat(length);
  expect(Buffer.from(sha256OfText(filled(1), text))).toEqual(
    createHash('sha256').update(filled(1)).update(text).digest(),
  );
});
