import { describe, expect, it } from 'vitest';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { OfferError } from '../../protocols/offer/errors.ts';
import { readInvoiceRequest, makeInvoiceRequest, writeInvoiceRequest } from '../../protocols/offer/invoice-request.ts';
import { merkleRoot, noncesOf, recordNode } from '../../protocols/offer/merkle.ts';
import { encodeOffer, offerOf, readOffer, writeOffer } from '../../protocols/offer/offer.ts';
import { MAINNET } from '../../protocols/offer/rules.ts';
import { signatureHash } from '../../protocols/offer/signature.ts';
import { decode } from '../../protocols/wire/codec.ts';
import { rawTlvStream } from '../../protocols/wire/tlv.ts';
import texts from './data/bolt12/format-string-test.json' with { type: 'json' };
import offers from './data/bolt12/offers-test.json' with { type: 'json' };
import signatures from './data/bolt12/signature-test.json' with { type: 'json' };

describe('the text of an offer', () => {
  it.each(texts.filter(({ valid }) => valid))('$comment', ({ string }) => {
    expect(writeOffer(readOffer(string))).toBe(texts[0]!.string);
  });

  it.each(texts.filter(({ valid }) => !valid))('$comment', ({ string }) => {
    expect(() => readOffer(string)).toThrow(expect.objectContaining({ code: 'bolt12_bad_text' }));
  });
});

describe('an offer', () => {
  it.each(offers.filter(({ valid }) => valid))('is read and written: $description', ({ bolt12, fields }) => {
    const offer = readOffer(bolt12);
    const records = decode(rawTlvStream, encodeOffer(offer));
    expect(records.map(({ type, value }) => ({ type: Number(type), length: value.length, hex: hexOf(value) }))).toEqual(
      fields,
    );
    expect(writeOffer(offer)).toBe(bolt12);
  });

  it.each(offers.filter(({ valid }) => !valid))('is refused: $description', ({ bolt12 }) => {
    expect(() => readOffer(bolt12)).toThrow(OfferError);
  });
});

describe('a signature', () => {
  it.each(signatures)('covers the merkle root: $comment', ({ leaves, merkle }) => {
    // The name of each leaf's hash holds the bytes of its record.
    const stream = leaves.map((leaf) => /,(\w+)\)/.exec(Object.keys(leaf)[0]!)![1]).join('');
    const records = decode(rawTlvStream, bytesOf(stream));
    const nonceOf = noncesOf(records);
    expect(
      records.map((record) => [nonceOf(record.type), recordNode(record, nonceOf(record.type))].map(hexOf)),
    ).toEqual(leaves.map((leaf) => Object.values(leaf).slice(1)));
    expect(hexOf(merkleRoot(records))).toBe(merkle);
  });

  it('of an invoice request is made byte for byte', () => {
    const vector = signatures.at(-1)!;
    expect(hexOf(signatureHash('invoice request', bytesOf(vector.merkle)))).toBe(vector['H(signature_tag,merkle)']);
    const bob = new Uint8Array(32).fill(0x42);
    const request = makeInvoiceRequest(
      offerOf(readInvoiceRequest(vector.bolt12!)),
      { metadata: new Uint8Array(8), payerId: secp256k1.publicKey(bob) },
      { chainHash: MAINNET, nowMs: 0 },
      (hash) => secp256k1.signSchnorr(hash, bob),
    );
    expect(request).toMatchObject({ offerCurrency: 'USD', offerAmount: 100n });
    expect(hexOf(request.signature!)).toBe(vector.signature);
    expect(writeInvoiceRequest(request)).toBe(vector.bolt12);
  });
});

it.each([
  ['lno1qqb', 'The offer has an invalid bech32 character at position 7.'],
  ['lno1qQ', 'The offer mixes upper and lower case.'],
  ['lni1qq', 'The offer does not begin with lno1.'],
  ['lno1p', 'The offer is cut off, or has an extra character.'],
])('says what is wrong with the text %s', (text, message) => expect(() => readOffer(text)).toThrow(message));
