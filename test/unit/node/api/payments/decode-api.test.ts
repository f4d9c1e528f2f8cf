/** What `runnel decode` says of each kind of code, from the pasted text to the printed one. */
import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { writeInvoiceRequest } from '../../../../../protocols/offer/invoice-request.ts';
import { writeBolt12Invoice } from '../../../../../protocols/offer/invoice.ts';
import { offerId, writeOffer } from '../../../../../protocols/offer/offer.ts';
import { writePayerProof } from '../../../../../protocols/offer/payer-proof.ts';
import { decodeApi } from '../../../../../src/api/answers/payments/decode-api.ts';
import { addIsoTimes } from '../../../../../src/api/iso-times.ts';
import { renderCode } from '../../../../../src/cli/render/codes.ts';
import { contract } from '../../../../../src/features/all/contract.ts';
import type { Output } from '../../../../../src/sdk/client/client.ts';
import vectors from '../../../../vectors/data/bolt11.json' with { type: 'json' };
import * as samples from '../../../protocols/offer/samples.ts';

const { coffee, invoiceFor, issuer, NOW, payablePath, payer, preimage, refund, requestFor, stranger } = samples;
const { input, output } = contract.decode;
const api = decodeApi({
  options: { clock: { now: () => (NOW + 100) * 1_000 } },
  payments: { decode: (text) => ({ ...decodeInvoice(text), blindedPaths: [payablePath], isExpired: false }) },
});

async function decoded(invoice: string) {
  const answer = await api.decode(input.parse({ invoice }), undefined);
  return { json: addIsoTimes(output, z.encode(output, answer)), text: renderCode(answer) };
}

it('an invoice of BOLT 11 keeps its fields and their types, and shows its blinded paths', async () => {
  expectTypeOf<Output<'decode'>['paymentHash']>().toEqualTypeOf<string>();
  expectTypeOf<Output<'decode'>['expirySeconds']>().toEqualTypeOf<number>();
  const { json, text } = await decoded(vectors.valid[0]!.invoice);
  expect(json).toMatchObject({ kind: 'bolt11', network: 'main', createdAtIso: '2017-06-01T10:57:38.000Z' });
  expect(text).toContain(`from ${hexOf(stranger.id)}, 2 nodes, fee 1 sat + 100 ppm, 144 blocks`);
});

it('an offer shows its terms, and its text stays text', async () => {
  const path = { ...payablePath.path, firstNode: { shortChannelId: 1n << 40n, direction: 1 as const } };
  const offer = {
    ...coffee,
    offerIssuer: 'Café\u001b[2J',
    offerQuantityMax: 0n,
    offerPaths: [path],
    offerAbsoluteExpiry: 2n ** 64n - 1n,
  };
  const { json, text } = await decoded(`bitcoin:?lno=${writeOffer(offer)}`);
  expect(json).toMatchObject({
    kind: 'offer',
    networks: ['regtest'],
    offerId: hexOf(offerId(offer)),
    payee: hexOf(issuer.id),
    amountMsat: '5000',
    expired: false,
    blindedPaths: [{ firstChannel: { shortChannelId: '1x0x0', direction: 1 }, hops: 2 }],
  });
  expect(text).toMatch(/^issuer +Café\ufffd\[2J\namount +5 sat\nitems at a time +any number$/m);
});

it('a price in a currency is not taken for millisatoshis', async () => {
  const { json, text } = await decoded(writeOffer({ ...coffee, offerCurrency: 'USD' }));
  expect(json).toMatchObject({ price: { currency: 'USD', amount: '5000' } });
  expect(json).not.toHaveProperty('amountMsat');
  expect(text).toContain('50.00 USD');
});

it('a request, a refund and an invoice show what is to be paid, and until when', async () => {
  const request = requestFor({ ...coffee, offerQuantityMax: 5n }, { quantity: 3n, payerNote: 'Hot' });
  const codes = [writeInvoiceRequest(request), writeInvoiceRequest(refund()), writeBolt12Invoice(invoiceFor(request))];
  expect(await Promise.all(codes.map(async (code) => (await decoded(code)).json))).toMatchObject([
    { kind: 'invoiceRequest', amountMsat: '15000', quantity: '3', payerNote: 'Hot', payerId: hexOf(payer.id) },
    { kind: 'refund', amountMsat: '7000', expiresAt: NOW + 60, expired: true },
    {
      kind: 'bolt12Invoice',
      amountMsat: '15000',
      paymentHash: hexOf(sha256(preimage)),
      expiresAt: NOW + 7_200,
      expired: false,
    },
  ]);
});

it('a payer proof shows only what it proves', async () => {
  const invoice = invoiceFor(requestFor(coffee, { amountMsat: 9_000n }));
  const proof = writePayerProof(invoice, { preimage, shown: [8n, 10n, 22n], note: 'For Carol' }, payer.sign);
  const { json, text } = await decoded(proof);
  expect(json).toMatchObject({ kind: 'payerProof', networks: [], description: 'Coffee', proof: { note: 'For Carol' } });
  expect(Object.keys(json).filter((name) => ['amountMsat', 'offerId', 'createdAt'].includes(name))).toEqual([]);
  expect(text).toMatch(/^amount +hidden$/m);
  await expect(decoded(proof.slice(0, -16))).rejects.toThrow('cut off');
});
