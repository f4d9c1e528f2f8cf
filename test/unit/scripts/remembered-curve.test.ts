import { expect, it } from 'vitest';
import { libsecp256k1 } from '../../../protocols/crypto/secp256k1.ts';

it('the curve gets one memory, although its setup file runs before each test file', async () => {
  const url = new URL('../../harness/remembered-curve.ts', import.meta.url);
  await import(`${url}?first`);
  const operations = { ...libsecp256k1 };
  await import(`${url}?second`);
  expect({ ...libsecp256k1 }).toEqual(operations);
});
