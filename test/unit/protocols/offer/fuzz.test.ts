// @module-tag long
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OfferError } from '../../../../protocols/offer/errors.ts';
import { decodeInvoiceError, encodeInvoiceError } from '../../../../protocols/offer/invoice-error.ts';
import { decodeInvoiceRequest, encodeInvoiceRequest } from '../../../../protocols/offer/invoice-request.ts';
import { decodeBolt12Invoice, encodeBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { MAX_BYTES, MAX_RECORDS, MAX_TEXT_LENGTH } from '../../../../protocols/offer/limits.ts';
import { decodeOffer, encodeOffer, readOffer, writeOffer } from '../../../../protocols/offer/offer.ts';
import { coffee, invoiceFor, payablePath, refund, refusal, requestFor } from './samples.ts';

const offer = { ...coffee, offerPaths: [payablePath.path], offerQuantityMax: 3n, offerIssuer: 'Café' };
const request = requestFor(offer, { payerNote: 'Thanks', bip353Name: { name: 'bob', domain: 'example.com' } });

/** Draws the sample with a few bytes replaced, added or removed. */
const damaged = (sample: Uint8Array) =>
  fc
    .array(fc.tuple(fc.nat(sample.length), fc.nat(2), fc.uint8Array({ maxLength: 2 })), { minLength: 1, maxLength: 3 })
    .map((edits) => {
      const bytes = [...sample];
      for (const [place, removed, added] of edits) bytes.splice(place, removed, ...added);
      return Uint8Array.from(bytes);
    });

function orRefused<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof OfferError) return undefined;
    throw error;
  }
}

describe('damaged bytes', () => {
  it.each<[string, Uint8Array, (bytes: Uint8Array) => Uint8Array]>([
    ['an offer', encodeOffer(offer), (bytes) => encodeOffer(decodeOffer(bytes))],
    ['a refund', encodeInvoiceRequest(refund()), (bytes) => encodeInvoiceRequest(decodeInvoiceRequest(bytes))],
    ['an error', encodeInvoiceError({ error: 'No' }), (bytes) => encodeInvoiceError(decodeInvoiceError(bytes))],
  ])('of %s are refused, or written again as they came', async (_, sample, again) => {
    await fc.assert(
      fc.property(fc.oneof(damaged(sample), fc.uint8Array()), (bytes) => {
        expect(orRefused(() => again(bytes)) ?? bytes).toEqual(bytes);
      }),
      { numRuns: 1_000 },
    );
  });

  it.each<[string, Uint8Array, (bytes: Uint8Array) => object]>([
    ['a request', encodeInvoiceRequest(request), decodeInvoiceRequest],
    ['an invoice', encodeBolt12Invoice(invoiceFor(request)), decodeBolt12Invoice],
  ])('of %s never change what is signed', async (_, sample, read) => {
    const original = read(sample);
    await fc.assert(
      fc.property(damaged(sample), (bytes) => {
        expect(orRefused(() => read(bytes)) ?? original).toMatchObject(original);
      }),
      { numRuns: 300 },
    );
  });
});

it('any text is an offer or is refused', async () => {
  const text = writeOffer(offer);
  await fc.assert(
    fc.property(fc.nat(text.length), fc.string({ unit: 'binary', maxLength: 3 }), (place, added) => {
      const read = orRefused(() => readOffer(text.slice(0, place) + added + text.slice(place)));
      if (read !== undefined) expect(readOffer(writeOffer(read))).toEqual(read);
    }),
    { numRuns: 500 },
  );
});

it('the limits on bytes, records and characters hold in both directions', () => {
  const ofSize = (size: number) => {
    const empty = encodeOffer({ ...coffee, offerMetadata: new Uint8Array(1_000) }).length - 1_000;
    return { ...coffee, offerMetadata: new Uint8Array(size - empty) };
  };
  expect(encodeOffer(readOffer(writeOffer(ofSize(MAX_BYTES))))).toHaveLength(MAX_BYTES);
  const unknownRecords = Array.from({ length: MAX_RECORDS }, (_, index) => ({
    type: BigInt(1_000_000_001 + 2 * index),
    value: new Uint8Array(),
  }));
  for (const tooLong of [
    () => encodeOffer(ofSize(MAX_BYTES + 1)),
    () => decodeOffer(new Uint8Array(MAX_BYTES + 1)),
    () => encodeOffer({ ...coffee, unknownRecords }),
    () => readOffer(`lno1q+${' '.repeat(MAX_TEXT_LENGTH)}q`),
  ]) {
    expect(refusal(tooLong)).toBe('bolt12_too_long');
  }
});
