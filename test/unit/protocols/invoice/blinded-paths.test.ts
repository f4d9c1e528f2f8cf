import { describe, expect, it } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { BLINDED_INVOICE_FEATURES, invoicePath } from '../../../../protocols/invoice/blinded-paths.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { encodeInvoice } from '../../../../protocols/invoice/encode.ts';
import type { InvoiceFields } from '../../../../protocols/invoice/invoice.ts';
import type { BlindedPath, PayablePath } from '../../../../protocols/onion/blinded-path.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import { featureBits } from '../../../../protocols/wire/features.ts';

/** lnd's zpay32 wrote this invoice, and signed it with the key of BOLT 11's examples. */
const OF_LND =
  'lnbc20m1pvjluezpp5qqqsyqcyq5rqwzqfqqqsyqcyq5rqwzqfqqqsyqcyq5rqwzqfqypqdq5xysxxatsyp3k7enxv4js5fdqqqqq2qqqqqpgqyzqqqqqqqqqqqqyqqqqqqqqqqqvsqqqqlnxy0ffrlt2y2jgtzw89kgr3zg4dlwtlfycn3yuek8x5eucnuchqps82xf0m2u6sx5wnjw7xxgnxz5kf09quqsv5zvkgj7d5kpzttp4qz7q5qsyqcyq5pzq2feycsemrh7wvendc4kw3tsmkt25a36ev6kfehrv7ecfkrp5zs9q5zqxqspqtr4avek5quzjn427asptzews5wrczfhychr2sq6ue9phmn35tjqcrspqgpsgpgxquyqjzstpsxsu59zqqqqqpqqqqqqyqq2qqqqqqqqqqqqqqqqqqqqqqqqpgqqqqk8t6endgpc99824amqzk9japgu8synwf3wx4qp4ej2r0h8rghypsqsygpf8ynzr8vwleenxdhzke69wrwed2nk8t9n2e8xudnm8pxcvxs2q5qsyqcyq5y4rdlhtf84f8rgdj34275juwls2ftxtcfh035863q3p9k6s94hpxhdmzfn5gxpsazdznxs56j4vt3fdhe00g9v2l3szher50hp4xlggqkxf77f';
const secretKey = bytesOf('e126f68f7eafcc8b74f54d269fe206be715000f94dac067d1c04a8ca3b2db734');
const sign = (hash: Uint8Array) => secp256k1.signRecoverable(hash, secretKey);

const { timestamp, paymentHash, blindedPaths = [] } = decodeInvoice(OF_LND);
const [long, short] = blindedPaths as [PayablePath, PayablePath];
const fields: InvoiceFields = { currency: 'bc', timestamp, paymentHash, description: '1 cup coffee', blindedPaths };
const withPath = (change: Partial<BlindedPath>): InvoiceFields => ({
  ...fields,
  blindedPaths: [{ ...long, path: { ...long.path, ...change } }],
});

describe('an invoice with blinded paths', () => {
  it('is read as lnd wrote it', () => {
    expect(decodeInvoice(OF_LND).paymentSecret).toBeUndefined();
    expect(long.payInfo).toEqual({
      feeBaseMsat: 40n,
      feeProportionalMillionths: 20,
      cltvExpiryDelta: 130,
      htlcMinimumMsat: 2n,
      htlcMaximumMsat: 100n,
      features: new Uint8Array(),
    });
    expect(long.path.firstNode).toEqual(bytesOf('03a8c97ed5cd40d474e4ef18c899854b25e5070106504cb225e6d2c112d61a805e'));
    expect(hexOf(long.path.firstPathKey)).toBe('03f3311e948feb5115242c4e396c81c448ab7ee5fd24c4e24e66c73533cc4f98b8');
    expect(long.path.hops.map(({ encryptedData }) => encryptedData.length)).toEqual([5, 5, 14]);
    expect(short.path.hops).toHaveLength(1);
  });

  it('has the same data when Runnel writes it', () => {
    // The last 110 characters are the signature and the checksum.
    const written = encodeInvoice({ ...fields, amountMsat: 2_000_000_000n }, sign);
    expect(written.slice(0, -110)).toBe(OF_LND.slice(0, -110));
  });

  it('sets the features that lnd sets', () => {
    const { features } = decodeInvoice(encodeInvoice({ ...fields, features: BLINDED_INVOICE_FEATURES }, sign));
    expect(featureBits(features)).toEqual([8, 15, 17, 24, 262]);
  });

  it("names the introduction node in place of the first hop's blinded id", () => {
    const read = decodeInvoice(encodeInvoice(withPath({ firstNode: short.path.firstNode }), sign));
    expect(read.blindedPaths?.[0]?.path.firstNode).toEqual(short.path.firstNode);
  });

  const hint = { nodeId: long.path.firstPathKey, shortChannelId: 1n };
  const terms = { feeBaseMsat: 1, feeProportionalMillionths: 1, cltvExpiryDelta: 1 };
  const hop = { blindedNodeId: long.path.firstPathKey, encryptedData: new Uint8Array(1) };
  it.each<[string, InvoiceFields, string]>([
    ['route hints', { ...fields, routeHints: [[{ ...hint, ...terms }]] }, 'invoice_conflicting_fields'],
    ['neither a path nor a secret', { ...fields, blindedPaths: [] }, 'invoice_missing_field'],
    ['a path without hops', withPath({ hops: [] }), 'invoice_bad_field'],
    ['a path of eight hops', withPath({ hops: Array.from({ length: 8 }, () => hop) }), 'invoice_bad_field'],
    ['a path too long', withPath({ hops: [{ ...hop, encryptedData: new Uint8Array(600) }] }), 'invoice_bad_field'],
    ['a channel as first node', withPath({ firstNode: { shortChannelId: 1n, direction: 0 } }), 'invoice_bad_field'],
  ])('is not written with %s', (_, invoice, code) => {
    expect(() => encodeInvoice(invoice, sign)).toThrow(expect.objectContaining({ code }));
  });

  it('is refused if a path is cut short anywhere, or claims more data than there is', () => {
    const bytes = encode(invoicePath, short);
    for (let length = 0; length < bytes.length; length++)
      expect(() => decode(invoicePath, bytes.subarray(0, length))).toThrow(WireError);
    const endless = Uint8Array.of(...bytes.subarray(0, -6), ...new Uint8Array(9).fill(0xff));
    expect(() => decode(invoicePath, endless)).toThrow(WireError);
  });
});
