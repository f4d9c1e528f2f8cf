// @module-tag long
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OfferError } from '../../../../protocols/offer/errors.ts';
import { invoiceForm } from '../../../../protocols/offer/invoice.ts';
import { merkleRoot } from '../../../../protocols/offer/merkle.ts';
import { readPayerProof, writePayerProof } from '../../../../protocols/offer/payer-proof.ts';
import { signatureHash } from '../../../../protocols/offer/signature.ts';
import { fromText, toText } from '../../../../protocols/offer/text.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream } from '../../../../protocols/wire/tlv.ts';
import { coffee, invoiceFor, issuer, payer, preimage, refusal, requestFor, stranger } from './samples.ts';

const offer = { ...coffee, unknownRecords: [{ type: 1_000_000_001n, value: Uint8Array.of(5) }] };
const invoice = invoiceFor(requestFor(offer, { payerNote: 'A secret' }));
const typesOf = (text: string) => decode(rawTlvStream, fromText('lnp', text)).map(({ type }) => type);

it('a proof shows the chosen fields and no others', async () => {
  const types = invoiceForm.records(invoice).map(({ type }) => type);
  await fc.assert(
    fc.property(fc.subarray(types), (shown) => {
      const text = writePayerProof(invoice, { preimage, shown }, payer.sign);
      const expected = types.filter((type) => type > 0n && [...shown, 88n, 168n, 176n, 240n].includes(type));
      expect(typesOf(text).filter((type) => type <= 240n || type > 1_005n)).toEqual(expected);
    }),
    { numRuns: 20 },
  );
});

it('only the payer makes a proof, and only with the preimage', () => {
  expect(refusal(() => writePayerProof(invoice, { preimage, shown: [] }, issuer.sign))).toBe('bolt12_bad_signature');
  const guess = { preimage: new Uint8Array(32), shown: [] };
  expect(refusal(() => writePayerProof(invoice, guess, payer.sign))).toBe('bolt12_bad_proof');
});

it("a payer who signs an invoice of their own cannot show another's offer", () => {
  const forged = { ...invoice, invoiceNodeId: stranger.id };
  const signature = stranger.sign(signatureHash('invoice', merkleRoot(invoiceForm.records(forged))));
  const prove = () => writePayerProof({ ...forged, signature }, { preimage, shown: [22n] }, payer.sign);
  expect(refusal(prove)).toBe('bolt12_mismatch');
});

describe('a proof that the payer has changed and signed again', () => {
  const text = writePayerProof(invoice, { preimage, shown: [170n], note: 'For the court' }, payer.sign);
  const records = decode(rawTlvStream, fromText('lnp', text));

  function changed(type: bigint, change: (old: number[]) => number[] | undefined): string {
    const value = change([...(records.find((each) => each.type === type)?.value ?? [])]);
    const others = records.filter((each) => each.type !== type);
    const all = [...others, ...(value ? [{ type, value: Uint8Array.from(value) }] : [])];
    all.sort((a, b) => Number(a.type - b.type));
    const signature = payer.sign(signatureHash('payer proof', merkleRoot(all)));
    const signed = all.map((each) => (each.type === 241n ? { ...each, value: signature } : each));
    return toText('lnp', encode(rawTlvStream, signed));
  }

  it('holds with another note', () => expect(readPayerProof(changed(1005n, () => [0x41])).proofNote).toBe('A'));

  it.each<[string, bigint, (old: number[]) => number[] | undefined, string]>([
    ['a higher amount', 170n, (old) => [1, ...old], 'signature of the invoice'],
    ['a made-up description', 10n, () => [0x41], 'lacks hashes'],
    ['the metadata', 0n, () => [1], 'shows invreq_metadata'],
    ['no preimage', 1001n, () => undefined, 'has no proof_preimage'],
    ['a marker of zero', 1002n, (old) => [0, ...old], 'marker 0'],
    ['markers out of order', 1002n, (old) => [...old, 89], 'marker 89'],
    ['a marker after a gap', 1002n, (old) => [...old, 200], 'marker 200'],
    ['a marker of a field that is shown', 1002n, (old) => [...old.filter((each) => each < 170), 170], 'marker 170'],
    ['a hash too few', 1003n, (old) => old.slice(32), 'lacks hashes'],
    ['a hash too many', 1003n, (old) => [...old, ...preimage], 'too many hashes'],
    ['a nonce too many', 1004n, (old) => [...old, ...preimage], 'too many hashes'],
  ])('is refused with %s', (_, type, change, message) => {
    expect(() => readPayerProof(changed(type, change))).toThrow(message);
  });

  it('is refused with any byte changed by somebody else', async () => {
    const bytes = fromText('lnp', text);
    await fc.assert(
      fc.property(fc.nat(bytes.length - 1), fc.integer({ min: 1, max: 255 }), (place, bits) => {
        const damaged = bytes.map((byte, index) => (index === place ? byte ^ bits : byte));
        expect(() => readPayerProof(toText('lnp', damaged))).toThrow(OfferError);
      }),
      { numRuns: 150 },
    );
  });
});
