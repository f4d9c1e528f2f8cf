import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { derivePublicKey } from '../../../../machines/commitment/keys.ts';
import type { StreamTerms } from '../../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';
import { verifyStreamProof } from '../../../../src/features/audit/stream-proof.ts';
import { formatStreamProof } from '../../../../src/lightning/streams/proof.ts';

const { streams } = createSigner(new Uint8Array(64).fill(3), 'regtest');
const terms: StreamTerms = {
  outpoint: { txid: new Uint8Array(32).fill(0xab), outputIndex: 1 },
  capacitySat: 20_000n,
  expiryHeight: 2_100,
  payeeKey: derivePublicKey(streams.payeePoint, new Uint8Array(16)),
  ...streams.payerKeys(4),
};
const totalMsat = 4_638_000n;
const signature = secp256k1.sign(new VoucherHashes(terms).of(totalMsat), streams.payerSecret(4));
const proof = formatStreamProof('regtest', terms, { totalMsat, signature });

describe('the proof of a stream channel', () => {
  it('says what was paid, however the file was saved', () => {
    const upperCase = proof.replace(/[a-f\d]{64,}/g, (digits) => digits.toUpperCase());
    for (const text of [proof, proof.replaceAll('\n', '\r\n'), upperCase]) {
      expect(verifyStreamProof(text)).toMatchObject({ paidMsat: totalMsat, capacitySat: 20_000n, expiryHeight: 2_100 });
    }
  });

  it('leaves other files to their own readers', () => {
    for (const text of ['', '{}', 'null', '{"format":"runnel-audit"}']) expect(verifyStreamProof(text)).toBeUndefined();
  });

  it('is refused after any change of a digit', async () => {
    const digits = [...proof.matchAll(/(?<=": "?[\da-f:]*)[\da-f](?=[\da-f:]*"?,?\n)/g)].map(({ index }) => index);
    await fc.assert(
      fc.property(fc.constantFrom(...digits), fc.integer({ min: 1, max: 9 }), (at, step) => {
        const changed = ((Number.parseInt(proof[at] ?? '0', 16) + step) % 10).toString();
        fc.pre(changed !== proof[at]);
        expect(() => verifyStreamProof(proof.slice(0, at) + changed + proof.slice(at + 1))).toThrow(
          /^(the payer has not signed|the proof is damaged)/,
        );
      }),
    );
  });
});
