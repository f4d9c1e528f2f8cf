import { describe, expect, it } from 'vitest';
import { OfferError } from '../../../../protocols/offer/errors.ts';
import { decodeInvoiceError, encodeInvoiceError, invoiceErrorOf } from '../../../../protocols/offer/invoice-error.ts';
import {
  checkRefund,
  checkRequest,
  decodeInvoiceRequest,
  encodeInvoiceRequest,
  readInvoiceRequest,
  requestId,
  writeInvoiceRequest,
  type InvoiceRequest,
} from '../../../../protocols/offer/invoice-request.ts';
import {
  checkAnswer,
  checkInvoice,
  decodeBolt12Invoice,
  encodeBolt12Invoice,
  multiPart,
  payablePaths,
  readBolt12Invoice,
  writeBolt12Invoice,
  type Bolt12Invoice,
} from '../../../../protocols/offer/invoice.ts';
import { chainsFor, checkOffer, offerId, offerOf, type Offer } from '../../../../protocols/offer/offer.ts';
import { MAINNET } from '../../../../protocols/offer/rules.ts';
import { MAX_MSAT } from '../../../../protocols/units.ts';
import { encodeFeatureBits } from '../../../../protocols/wire/features.ts';
import {
  coffee,
  context,
  invoiceFor,
  issuer,
  NOW,
  payablePath,
  payer,
  refund,
  refusal,
  requestFor,
  stranger,
} from './samples.ts';

const at = (seconds: number) => ({ ...context, nowMs: seconds * 1_000 });
const mainnet = { ...context, chainHash: MAINNET };
const tips: Offer = { ...coffee, offerAmount: undefined };
const beans: Offer = { ...coffee, offerQuantityMax: 5n };
const odd = (type: bigint) => ({ type, value: Uint8Array.of(1, 2) });

describe('an offer', () => {
  it('holds on its chains alone, and names mainnet by silence', () => {
    expect(refusal(() => checkOffer(coffee, mainnet))).toBe('bolt12_wrong_chain');
    const plain = { ...coffee, offerChains: chainsFor(MAINNET) };
    expect(plain.offerChains).toBeUndefined();
    expect(refusal(() => checkOffer(plain, mainnet))).toBeUndefined();
    expect(refusal(() => checkOffer(plain, context))).toBe('bolt12_wrong_chain');
  });

  it('holds until the end of the second of its expiry', () => {
    const until = (expiry: bigint, now: number) =>
      refusal(() => checkOffer({ ...coffee, offerAbsoluteExpiry: expiry }, at(now)));
    expect([until(100n, 100.999), until(100n, 101), until(2n ** 64n - 1n, NOW)]).toEqual([
      undefined,
      'bolt12_expired',
      undefined,
    ]);
  });
});

describe('a request for an offer', () => {
  it.each([
    ['the price', coffee, {}, 5_000n],
    ['a tip on top', coffee, { amountMsat: 5_001n }, 5_001n],
    ['any amount', tips, { amountMsat: 1n }, 1n],
    ['one item by default', beans, {}, 5_000n],
    ['the most items', beans, { quantity: 5n }, 25_000n],
    ['items without a limit', { ...coffee, offerQuantityMax: 0n }, { quantity: 1_000n }, 5_000_000n],
  ])('pays %s', (_, offer, terms, amountMsat) => {
    const request = decodeInvoiceRequest(encodeInvoiceRequest(requestFor(offer, terms)));
    expect(checkRequest(request, offer, context)).toBe(amountMsat);
  });

  it.each([
    ['less than the price', coffee, { amountMsat: 4_999n }, 'bolt12_bad_amount'],
    ['less than all items', beans, { quantity: 2n, amountMsat: 9_999n }, 'bolt12_bad_amount'],
    ['no amount', tips, {}, 'bolt12_bad_amount'],
    ['nothing', tips, { amountMsat: 0n }, 'bolt12_bad_amount'],
    ['more than all bitcoin', { ...beans, offerAmount: MAX_MSAT }, { quantity: 2n }, 'bolt12_bad_amount'],
    ['too many items', beans, { quantity: 6n }, 'bolt12_bad_quantity'],
    ['no items', { ...coffee, offerQuantityMax: 0n }, { quantity: 0n }, 'bolt12_bad_quantity'],
    ['two of a single item', coffee, { quantity: 2n }, 'bolt12_bad_quantity'],
  ])('is neither made nor answered with %s', (_, offer, terms: { amountMsat?: bigint; quantity?: bigint }, code) => {
    expect(refusal(() => requestFor(offer, terms))).toBe(code);
    const request = {
      ...requestFor(coffee),
      ...offer,
      invreqAmountMsat: terms.amountMsat,
      invreqQuantity: terms.quantity,
    };
    expect(refusal(() => checkRequest(request, offer, context))).toBe(code);
  });

  it('is not answered for another offer or chain, without its quantity, or in a currency', () => {
    const answer = (request: InvoiceRequest, offer: Offer) => refusal(() => checkRequest(request, offer, context));
    expect(answer(requestFor({ ...coffee, offerAmount: 1n }), coffee)).toBe('bolt12_mismatch');
    expect(answer(requestFor({ ...coffee, unknownRecords: [odd(33n)] }), coffee)).toBe('bolt12_mismatch');
    expect(answer({ ...requestFor(coffee), invreqChain: undefined }, coffee)).toBe('bolt12_wrong_chain');
    expect(answer({ ...requestFor(beans), invreqQuantity: undefined }, beans)).toBe('bolt12_bad_quantity');
    const dollars = { ...coffee, offerCurrency: 'USD' };
    expect(answer(requestFor(dollars, { amountMsat: 1n }), dollars)).toBe('bolt12_bad_amount');
  });

  it.each<[string, Partial<InvoiceRequest>, string]>([
    ['no signature', { signature: undefined }, 'bolt12_missing_field'],
    ['a changed note', { invreqPayerNote: 'x' }, 'bolt12_bad_signature'],
    ['another payer', { invreqPayerId: stranger.id }, 'bolt12_bad_signature'],
    ['an unknown even feature', { invreqFeatures: encodeFeatureBits([16]) }, 'bolt12_unknown_feature'],
    ['an unknown even record', { unknownRecords: [odd(92n)] }, 'bolt12_malformed'],
    ['a name with a space', { invreqBip353Name: { name: 'a b', domain: 'example.com' } }, 'bolt12_malformed'],
  ])('is not read with %s', (_, change, code) => {
    expect(refusal(() => decodeInvoiceRequest(encodeInvoiceRequest({ ...requestFor(coffee), ...change })))).toBe(code);
  });

  it("is not read with a record of an invoice's range", () => {
    const bytes = Uint8Array.of(...encodeInvoiceRequest(refund()), 161, 0);
    expect(() => decodeInvoiceRequest(bytes)).toThrow('must not have a field of type 161');
  });
});

describe('a refund', () => {
  it('is read with and without a signature, but not with a wrong one', () => {
    for (const sign of [undefined, payer.sign]) {
      expect(checkRefund(readInvoiceRequest(writeInvoiceRequest(refund(sign))), context)).toBe(7_000n);
    }
    expect(refusal(() => readInvoiceRequest(writeInvoiceRequest(refund(stranger.sign))))).toBe('bolt12_bad_signature');
  });

  it('is refused late, on another chain, without an amount, or with terms of an offer', () => {
    const read = (change: Partial<InvoiceRequest>) =>
      refusal(() => readInvoiceRequest(writeInvoiceRequest({ ...refund(), ...change })));
    expect(refusal(() => checkRefund(refund(), at(NOW + 61)))).toBe('bolt12_expired');
    expect(refusal(() => checkRefund(refund(), mainnet))).toBe('bolt12_wrong_chain');
    expect(refusal(() => checkRefund(requestFor(coffee), context))).toBe('bolt12_mismatch');
    expect(read({ invreqAmountMsat: undefined })).toBe('bolt12_missing_field');
    expect(read({ offerQuantityMax: 0n })).toBe('bolt12_malformed');
  });

  it('is answered by any node', () => {
    const invoice = invoiceFor(refund(payer.sign), { nodeId: stranger.id }, stranger.sign);
    expect(refusal(() => checkAnswer(readBolt12Invoice(writeBolt12Invoice(invoice)), refund()))).toBeUndefined();
  });
});

describe('an invoice', () => {
  const request = requestFor(coffee);

  it('repeats the unknown records of offer and request, and a byte order mark', () => {
    const offer = { ...coffee, offerDescription: '\ufeffCoffee', unknownRecords: [odd(33n), odd(1_000_000_001n)] };
    const asked = {
      ...requestFor(offer, { payerNote: 'Thanks', bip353Name: { name: 'bob', domain: 'example.com' } }),
      unknownRecords: [odd(33n), odd(93n), odd(241n), odd(1_000_000_001n), odd(2_000_000_001n)],
    };
    const invoice = readBolt12Invoice(writeBolt12Invoice(invoiceFor(asked)));
    expect(invoice.unknownRecords?.map(({ type }) => type)).toEqual([33n, 93n, 1_000_000_001n, 2_000_000_001n]);
    expect(invoice.invreqBip353Name).toEqual({ name: 'bob', domain: 'example.com' });
    expect(offerOf(invoice)).toEqual(offer);
    expect([offerId(invoice), requestId(invoice)]).toEqual([offerId(offer), requestId(asked)]);
  });

  it.each<[string, Partial<Bolt12Invoice>, string]>([
    ['another note', { invreqPayerNote: 'x' }, 'bolt12_mismatch'],
    ["a further record of the request's range", { unknownRecords: [odd(2_999_999_999n)] }, 'bolt12_mismatch'],
    ['another signer', { invoiceNodeId: stranger.id }, 'bolt12_mismatch'],
    ['more than the price', { invoiceAmountMsat: 5_001n }, 'bolt12_bad_amount'],
  ])('does not answer the request with %s', (_, change, code) => {
    expect(refusal(() => checkAnswer({ ...invoiceFor(request), ...change }, request))).toBe(code);
  });

  it('may have unknown records of its own', () => {
    const invoice = { ...invoiceFor(request), unknownRecords: [odd(161n), odd(3_000_000_001n)] };
    expect(refusal(() => checkAnswer(invoice, request))).toBeUndefined();
  });

  it('for an offer without an id is signed by the end of the path that was asked', () => {
    const hidden = requestFor({ ...coffee, offerIssuerId: undefined, offerPaths: [payablePath.path] });
    expect(refusal(() => checkAnswer(invoiceFor(hidden), hidden, [issuer.id]))).toBeUndefined();
    expect(refusal(() => checkAnswer(invoiceFor(hidden), hidden, [stranger.id]))).toBe('bolt12_mismatch');
    expect(refusal(() => invoiceFor(hidden, { nodeId: stranger.id }))).toBe('bolt12_mismatch');
  });

  it('holds on its chain for two hours, or as long as it says', () => {
    const check = (relativeExpiry: number | undefined, seconds: number) =>
      refusal(() => checkInvoice(invoiceFor(request, { relativeExpiry }), at(NOW + seconds)));
    expect([check(undefined, 7_200), check(60, 60)]).toEqual([undefined, undefined]);
    expect([check(undefined, 7_201), check(60, 61)]).toEqual(['bolt12_expired', 'bolt12_expired']);
    expect(refusal(() => checkInvoice(invoiceFor(request), mainnet))).toBe('bolt12_wrong_chain');
  });

  const strange = { ...payablePath, payInfo: { ...payablePath.payInfo, features: encodeFeatureBits([100]) } };

  it.each<[string, object, string]>([
    ['no payment hash', { invoicePaymentHash: undefined }, 'bolt12_missing_field'],
    ['no path', { invoicePaths: [], invoiceBlindedPay: [] }, 'bolt12_malformed'],
    ['fees for two paths', { invoiceBlindedPay: [payablePath.payInfo, payablePath.payInfo] }, 'bolt12_malformed'],
    ['no usable path', { invoiceBlindedPay: [strange.payInfo] }, 'bolt12_unknown_feature'],
    ['an unknown even feature', { invoiceFeatures: encodeFeatureBits([14]) }, 'bolt12_unknown_feature'],
    ["another key than the offer's", { invoiceNodeId: stranger.id }, 'bolt12_mismatch'],
    ['a changed amount', { invoiceAmountMsat: 1n }, 'bolt12_bad_signature'],
  ])('is not read with %s', (_, change, code) => {
    expect(refusal(() => decodeBolt12Invoice(encodeBolt12Invoice({ ...invoiceFor(request), ...change })))).toBe(code);
  });

  it('says which paths to use, and in how many parts', () => {
    expect(payablePaths(invoiceFor(request, { paths: [strange, payablePath] }))).toEqual([payablePath]);
    expect(
      [[], [17], [16]].map((bits) => multiPart(invoiceFor(request, { features: encodeFeatureBits(bits) }))),
    ).toEqual(['forbidden', 'allowed', 'required']);
  });
});

it('an invoice error names the field at fault', () => {
  const bytes = encodeInvoiceError(invoiceErrorOf(new OfferError('bolt12_bad_amount', 'No', { type: 82n })));
  expect(bytes).toEqual(Uint8Array.of(1, 1, 82, 5, 2, 0x4e, 0x6f));
  expect(decodeInvoiceError(bytes)).toEqual({ erroneousField: 82n, error: 'No' });
  expect(refusal(() => decodeInvoiceError(bytes.subarray(0, 3)))).toBe('bolt12_missing_field');
  expect(refusal(() => encodeInvoiceError({ error: 'No', suggestedValue: bytes }))).toBe('bolt12_missing_field');
});
