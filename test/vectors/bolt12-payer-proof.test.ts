/**
 * The proposal for payer proofs has vectors (`bolt12/payer-proof-test.json` of lightning/bolts at commit 1be97b2). Their
 * invoice is made here from its keys. The payer's signature covers all other bytes of a proof, so it stands for them.
 */
import { expect, it } from 'vitest';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../protocols/hex.ts';
import { invoiceForm } from '../../protocols/offer/invoice.ts';
import { merkleRoot } from '../../protocols/offer/merkle.ts';
import { readPayerProof, writePayerProof } from '../../protocols/offer/payer-proof.ts';
import { signatureHash } from '../../protocols/offer/signature.ts';
import { encodeFeatureBits } from '../../protocols/wire/features.ts';

const filled = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
const key = (byte: number): Uint8Array => secp256k1.publicKey(filled(byte));
const preimage = filled(1);

const fields = {
  invreqMetadata: new Uint8Array(16),
  offerIssuerId: key(0x46),
  invreqAmountMsat: 1_000n,
  invreqPayerId: key(0x42),
  invoicePaths: [
    {
      firstNode: key(0x43),
      firstPathKey: key(0x44),
      hops: [{ blindedNodeId: key(0x45), encryptedData: new Uint8Array(16) }],
    },
  ],
  invoiceBlindedPay: [
    {
      feeBaseMsat: 1n,
      feeProportionalMillionths: 2,
      cltvExpiryDelta: 3,
      htlcMinimumMsat: 4n,
      htlcMaximumMsat: 5n,
      features: new Uint8Array(),
    },
  ],
  invoiceCreatedAt: 0x67527988n,
  invoicePaymentHash: sha256(preimage),
  invoiceAmountMsat: 1_000n,
  invoiceNodeId: key(0x46),
};

it.each([
  {
    name: 'full disclosure',
    more: {
      invoiceFeatures: encodeFeatureBits([99]),
      unknownRecords: [{ type: 3_000_000_001n, value: Uint8Array.of(0x42) }],
    },
    shown: [22n, 82n, 160n, 162n, 164n, 170n, 3_000_000_001n],
    signature:
      '4961333409f453b5518fcbc662936fcb46e6c1db8d963c44b67d5677f0ffce3a' +
      'c5c42293d1bc1298b0d67320a772e20a06c069dfa7079df9207b675357735dd7',
  },
  {
    name: 'minimal disclosure',
    markers: [1n, 2n, 89n, 90n, 91n, 169n],
    signature:
      'cebc25d40a2d927b5ebcab8400f542fbb7a8f462e8dd802bb13e050b9bf293b7' +
      '457c19b46a476740f97c9d6ec141f23434c5d4fa253a1d2eb8896ebad99455cc',
  },
  {
    name: 'a note',
    note: 'test note',
    markers: [1n, 2n, 89n, 90n, 91n, 169n],
    signature:
      '2a47f98770ae814119d682a7b19f7ce9e050a3bb49d9b0a031c46d9cb57a3075' +
      'ddc23a742f6d33bc4ec8e1778327494bea76d2ee564625e99bfb95cc209a7722',
  },
])('a payer proof with $name is that of the vector', ({ more, shown = [], note, markers, signature }) => {
  const unsigned = { ...fields, ...more };
  const hash = signatureHash('invoice', merkleRoot(invoiceForm.records(unsigned)));
  const invoice = { ...unsigned, signature: secp256k1.signSchnorr(hash, filled(0x46)) };
  const text = writePayerProof(invoice, { preimage, shown, note }, (root) => secp256k1.signSchnorr(root, filled(0x42)));
  const proof = readPayerProof(text);
  expect(proof.proofOmittedTlvs).toEqual(markers);
  expect(hexOf(proof.proofSignature)).toBe(signature);
});
