/** A node of the test's mesh writes the messages of BOLT 12 by itself here, also those that no honest node would. */
// @module-tag long
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeInvoiceError } from '../../../../protocols/offer/invoice-error.ts';
import {
  decodeInvoiceRequest,
  encodeInvoiceRequest,
  makeInvoiceRequest,
  readInvoiceRequest,
  type InvoiceRequest,
} from '../../../../protocols/offer/invoice-request.ts';
import {
  decodeBolt12Invoice,
  invoiceForm,
  makeInvoice,
  type Bolt12Invoice,
} from '../../../../protocols/offer/invoice.ts';
import { merkleRoot } from '../../../../protocols/offer/merkle.ts';
import { chainsFor, readOffer, writeOffer, type Offer } from '../../../../protocols/offer/offer.ts';
import { signatureHash } from '../../../../protocols/offer/signature.ts';
import { toText } from '../../../../protocols/offer/text.ts';
import { CONTENT_TYPES } from '../../../../protocols/onion/message-payload.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { STRANGERS_RATE } from '../../../../src/lightning/offers/offer-hub.ts';
import { MAX_ADDED_BYTES } from '../../../../src/lightning/offers/offers.ts';
import { MAX_UNPAID_INVOICES } from '../../../../src/lightning/offers/requested-invoices.ts';
import type { Content, Destination } from '../../../../src/lightning/onion-messages/types.ts';
import { PaymentError } from '../../../../src/lightning/payments/errors.ts';
import { REGTEST_CHAIN_HASH } from '../../../harness/channel/pair.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf, balanceOf, paid } from '../../../harness/offers/offer-mesh.ts';

let mesh: Mesh;
let stranger: MeshNode;
let shop: MeshNode;
const coffee = { amountMsat: 1_000_000n, description: 'coffee' };
const secret = new Uint8Array(32).fill(7);
const key = secp256k1.publicKey(secret);
const sign = (hash: Uint8Array): Uint8Array => secp256k1.signSchnorr(hash, secret);

beforeAll(async () => {
  mesh = await meshOf('sx', 'strangers');
  [shop, stranger] = [mesh.named('s'), mesh.named('x')];
});

function requestFor(offer: Offer, payerNote?: string): Content {
  const context = { chainHash: REGTEST_CHAIN_HASH, nowMs: mesh.clock.now() };
  const request = makeInvoiceRequest(offer, { metadata: mesh.random.bytes(8), payerId: key, payerNote }, context, sign);
  return { type: CONTENT_TYPES.invoiceRequest, value: encodeInvoiceRequest(request) };
}

const asking = (to: Destination, content: Content) =>
  stranger.node.messenger.ask([to], content, { accept: (reply) => reply.content, tries: 1, tryMs: 1_000 });

/** Returns the payment hash of the invoice that comes back, the text of an error, or `silence`. */
async function answerTo(to: Destination, content: Content): Promise<string> {
  const { answer } = await mesh.outcome(asking(to, content));
  if (answer === undefined) return 'silence';
  if (answer.type === CONTENT_TYPES.invoiceError) return decodeInvoiceError(answer.value).error;
  return hexOf(decodeBolt12Invoice(answer.value).invoicePaymentHash);
}

const made = async (wish = {}): Promise<Offer> =>
  readOffer((await apiOf(mesh, shop).offer({ ...coffee, ...wish })).offer);
const HASH = /^[0-9a-f]{64}$/;

/** Makes an invoice of the stranger for a request, and signs it after any changes. */
async function invoiceFor(
  request: InvoiceRequest,
  changes: Partial<Bolt12Invoice> = {},
  isHeld = false,
): Promise<Content> {
  const amountMsat = request.invreqAmountMsat ?? coffee.amountMsat;
  let value: Uint8Array = new Uint8Array();
  await stranger.node.payments.createInvoice({
    amountMsat,
    ...(isHeld && { hold: {} }),
    write({ paymentHash, paths, timestamp: createdAt }) {
      const fields = {
        ...makeInvoice(request, { paymentHash, paths, createdAt, amountMsat, nodeId: key }, sign),
        ...changes,
      };
      const signature = sign(signatureHash('invoice', merkleRoot(invoiceForm.records(fields))));
      value = invoiceForm.encode({ ...fields, signature });
      return toText('lni', value);
    },
  });
  return { type: CONTENT_TYPES.invoice, value };
}

describe('the issuer of an offer', () => {
  it('is silent unless a request comes the way that its offer names', async () => {
    const [plain, hidden, other] = [await made(), await made({ blinded: true }), await made({ blinded: true })];
    const [path, otherPath] = [hidden.offerPaths![0]!, other.offerPaths![0]!];
    expect(await answerTo(path, requestFor(hidden))).toMatch(HASH);
    expect(await answerTo(shop.nodeId, requestFor(hidden))).toBe('silence');
    expect(await answerTo(otherPath, requestFor(hidden))).toBe('silence');
    expect(await answerTo(path, requestFor(plain))).toBe('silence');
    // A node that has never heard of the offer must look the same.
    expect(await answerTo(shop.nodeId, requestFor({ ...hidden, offerAmount: 1n }))).toBe('silence');
  });

  it('says why it refuses a request', async () => {
    const offer = await made();
    const forged = requestFor(offer);
    forged.value[forged.value.length - 1]! ^= 1;
    expect(await answerTo(shop.nodeId, requestFor({ ...offer, offerAmount: 1n }))).toBe('this node has no such offer');
    expect(await answerTo(shop.nodeId, forged)).toMatch(/sign/);
    expect(await answerTo(shop.nodeId, { ...forged, value: Uint8Array.of(1, 2) })).toMatch(/cut off/);
    expect(await answerTo(shop.nodeId, requestFor(offer, 'x'.repeat(MAX_ADDED_BYTES)))).toMatch(/shorten its note/);
  });

  it('gives a repeated request the same invoice, also after a kill, and a new one once that is canceled', async () => {
    const request = requestFor(await made(), 'a NUL \0 and an escape \u001b[2J');
    const paymentHash = await answerTo(shop.nodeId, request);
    shop.crash();
    await mesh.settle();
    expect(await answerTo(shop.nodeId, request)).toBe(paymentHash);
    await apiOf(mesh, shop).cancelinvoice({ paymentHash });
    const next = await answerTo(shop.nodeId, request);
    expect([next, next === paymentHash]).toEqual([expect.stringMatching(HASH), false]);
  });

  it('deletes the oldest unpaid invoice when it has too many', async () => {
    const offer = await made();
    const oldest = bytesOf(await answerTo(shop.nodeId, requestFor(offer)));
    // This row stands for all the invoices in between.
    shop.database.run(
      `INSERT INTO requested_invoices SELECT MAX(number) + ?, x'00', '', NULL FROM requested_invoices`,
      MAX_UNPAID_INVOICES - 1,
    );
    expect(shop.node.payments.getInvoice(oldest).status).toBe('open');
    expect(await answerTo(shop.nodeId, requestFor(offer))).toMatch(HASH);
    expect(() => shop.node.payments.getInvoice(oldest)).toThrow('no invoice');
    expect(shop.database.all('SELECT number FROM requested_invoices WHERE payment_hash = ?', oldest)).toEqual([]);
  });

  it('warns its owner once a minute of requests for which it can make no invoice', async () => {
    const offer = await made();
    const warn = vi.spyOn(shop.node.options.logger, 'warn').mockImplementation(() => {});
    const create = vi.spyOn(shop.node.payments.inTurnApi.invoices, 'create').mockImplementation(() => {
      throw new PaymentError('no_blinded_path', 'no path');
    });
    const answers = [await answerTo(shop.nodeId, requestFor(offer)), await answerTo(shop.nodeId, requestFor(offer))];
    const warnings = warn.mock.calls.length;
    for (const spy of [warn, create]) spy.mockRestore();
    expect([...new Set(answers), warnings]).toEqual([expect.stringContaining('cannot take a payment now'), 1]);
  });

  it('reads requests at its rate', async () => {
    await mesh.runFor(10_000);
    const junk = { type: CONTENT_TYPES.invoiceRequest, value: Uint8Array.of(1) };
    const half = () => Array.from({ length: STRANGERS_RATE.burst / 2 + 20 }, () => asking(shop.nodeId, junk));
    // The link holds no more messages at once.
    const all = half();
    await mesh.runFor(100);
    all.push(...half());
    const answered = (await mesh.outcome(Promise.all(all))).filter(({ answer }) => answer !== undefined).length;
    expect(answered).toBeGreaterThanOrEqual(STRANGERS_RATE.burst);
    expect(answered).toBeLessThan(all.length - 20);
  });
});

describe('the payer of an offer', () => {
  const offer: Offer = { offerChains: chainsFor(REGTEST_CHAIN_HASH), offerDescription: 'coffee', offerIssuerId: key };
  const codeOf = (price: Offer): string =>
    writeOffer({ ...offer, ...price, offerPaths: stranger.node.messenger.pathsToSelf({ kind: 'mail', data: secret }) });

  /** Lets the stranger answer each request with one invoice for each of these changes. */
  function answerWith(...changes: Partial<Bolt12Invoice>[]): void {
    const { offers, messenger } = stranger.node;
    offers.offers.requested = async (message) => {
      const request = decodeInvoiceRequest(message.content.value);
      const invoices = await Promise.all(changes.map((each) => invoiceFor(request, each)));
      for (const invoice of invoices) await messenger.reply(message, invoice);
    };
  }

  it('pays one of two invoices for its request, and not a payment hash that it has paid before', async () => {
    await mesh.runFor(10_000);
    const before = balanceOf(shop);
    const invoice = codeOf({ offerAmount: coffee.amountMsat });
    answerWith({}, {});
    const { paymentHash } = await paid(mesh, shop, { invoice });
    await mesh.runFor(1_000);
    answerWith({ invoicePaymentHash: bytesOf(paymentHash) });
    await expect(apiOf(mesh, shop).pay({ invoice })).rejects.toThrow('an earlier payment');
    expect(before - balanceOf(shop)).toBe(coffee.amountMsat);
  });

  it.each([
    ['a higher amount', { invoiceAmountMsat: coffee.amountMsat + 1n }],
    ['another description', { offerDescription: 'tea' }],
    ['a time long ago', { invoiceCreatedAt: 1n }],
  ])('pays no invoice with %s', async (_, changes) => {
    answerWith(changes);
    const paying = apiOf(mesh, shop).pay({ invoice: codeOf({ offerAmount: coffee.amountMsat }) });
    await expect(paying).rejects.toMatchObject({ code: 'request_invalid_answer' });
  });

  it('pays a price in another currency only with an amount that it has named or seen', async () => {
    const invoice = codeOf({ offerCurrency: 'USD', offerAmount: 250n });
    const api = apiOf(mesh, shop);
    answerWith({ invoiceAmountMsat: 5_000_000n });
    await expect(api.pay({ invoice })).rejects.toMatchObject({ code: 'amount_missing' });
    await expect(api.pay({ invoice, amountMsat: 2_000n })).rejects.toMatchObject({ code: 'request_invalid_answer' });
    expect(await api.fetchinvoice({ offer: invoice })).toMatchObject({ amountMsat: 5_000_000n });
    answerWith({});
    expect(await paid(mesh, shop, { invoice, amountMsat: 2_000n })).toMatchObject({ status: 'succeeded' });
  });
});

describe('the maker of a payout', () => {
  it('pays no other amount, no payment hash that it knows, and nothing that comes another way', async () => {
    const api = apiOf(mesh, shop);
    const { request: text = '', payoutId } = await api.payout({ ...coffee, blinded: true });
    const request = readInvoiceRequest(text);
    const path = request.invreqPaths![0]!;
    const sent = async (to: Destination, changes = {}) =>
      answerTo(to, await mesh.outcome(invoiceFor(request, changes)));
    const known = shop.node.payments.listPayments().payments[0]!.paymentHash;
    expect(await sent(shop.nodeId)).toBe('silence');
    expect(await sent(path, { invoiceAmountMsat: coffee.amountMsat + 1n })).toMatch(/were agreed/);
    expect(await sent(path, { invreqAmountMsat: 2_000_000n, invoiceAmountMsat: 2_000_000n })).toMatch(/no such/);
    // An answer of its own would tell that the hidden node is the one that made the known payment.
    expect(await sent(path, { invoicePaymentHash: known })).toBe('the payment has failed');
    expect([mesh.problems, (await api.payouts({ payoutId })).payouts]).toMatchObject([
      [],
      [{ status: 'open', tries: 1, problem: expect.stringContaining('another payment') }],
    ]);
    await api.cancelpayout({ payoutId });
    expect(await sent(path, { invoicePaymentHash: known })).toBe(await sent(path));
  });

  it('pays no second invoice while one is in flight, whatever another payout is told about its payment hash', async () => {
    const api = apiOf(mesh, shop);
    const [large, small] = [await api.payout(coffee), await api.payout({ ...coffee, amountMsat: 1n })];
    const [forLarge, forSmall] = [readInvoiceRequest(large.request!), readInvoiceRequest(small.request!)];
    const held = await mesh.outcome(invoiceFor(forLarge, {}, true));
    const { invoicePaymentHash, invoiceBlindedPay } = decodeBolt12Invoice(held.value);
    // No payment begins for an invoice whose only path begins at an unknown channel, so its hash stays free.
    const invoicePaths = decodeBolt12Invoice(held.value).invoicePaths.map((path) => ({
      ...path,
      firstNode: { shortChannelId: 1n, direction: 0 as const },
    }));
    const twin = await mesh.outcome(invoiceFor(forSmall, { invoicePaymentHash, invoicePaths, invoiceBlindedPay }));
    expect(await answerTo(shop.nodeId, twin)).toBe('the payment has failed');
    expect(await answerTo(shop.nodeId, held)).toBe('silence');
    expect(await answerTo(shop.nodeId, twin)).toBe('the payment has failed');
    expect(await answerTo(shop.nodeId, await mesh.outcome(invoiceFor(forLarge)))).toMatch(/is being paid/);
    expect(await api.cancelpayout({ payoutId: large.payoutId })).toMatchObject({ status: 'canceling' });
    await mesh.outcome(stranger.node.payments.settleInvoice(invoicePaymentHash));
    await mesh.settle();
    expect((await api.payouts({ limit: 2 })).payouts.map(({ status }) => status)).toEqual(['open', 'paid']);
  });
});
