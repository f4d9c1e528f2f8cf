import { describe, expect, it } from 'vitest';
import { bigsize, tu16, tu64 } from '../../../../protocols/wire/bigsize.ts';
import {
  array,
  decode,
  encode,
  restArray,
  restBytes,
  struct,
  u16Array,
  u16Bytes,
  type Codec,
} from '../../../../protocols/wire/codec.ts';
import {
  combineFeatures,
  isNegotiated,
  namedFeatures,
  encodeFeatureBits,
} from '../../../../protocols/wire/features.ts';
import { encodeMessage, readMessage } from '../../../../protocols/wire/messages.ts';
import { missingRequired } from '../../../../protocols/wire/required-features.ts';
import { printableText } from '../../../../protocols/wire/text.ts';
import { rawTlvStream, record, tlvStream } from '../../../../protocols/wire/tlv.ts';
import { commitmentNumber, msat, satoshis, signedSatoshis, u8 } from '../../../../protocols/wire/types.ts';
import { fake, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';

const ALL_SAT = 2_100_000_000_000_000n;

describe('a codec', () => {
  it.each<[string, Codec<Fake>, unknown, unknown, string]>([
    ['65,535 bytes', u16Bytes, filled(0, 65_535), filled(0, 65_536), 'at most 65535 bytes'],
    ['65,535 items', u16Array(u8), Array(65_535).fill(0), Array(65_536).fill(0), 'at most 65535 items'],
    ['a fixed count', array(u8, 2), [1, 2], [1], 'expected 2 items'],
    ['an array of fixed length', array(u8, 2), [1, 2], Uint8Array.of(1, 2), 'expected an array'],
    ['a counted array', u16Array(u8), [1], Uint8Array.of(1), 'expected an array'],
    ['an array to the end', restArray(u8), [1], Uint8Array.of(1), 'expected an array'],
    ['bytes, and not a text', u16Bytes, filled(1, 1), 'x'.repeat(65_536), 'expected bytes, got string'],
    ['bytes, and not null', restBytes, filled(1, 1), null, 'expected bytes, got null'],
    ['an object, and not null', struct({ a: u8 }), { a: 1 }, null, 'expected an object'],
    ['an object, and not a number', struct({ a: u8 }), { a: 1 }, 1, 'expected an object'],
    ['21 million bitcoin in sat', satoshis, ALL_SAT, ALL_SAT + 1n, 'at most'],
    ['21 million bitcoin in msat', msat, ALL_SAT * 1_000n, ALL_SAT * 1_000n + 1n, 'at most'],
    ['a splice-in of as much', signedSatoshis, ALL_SAT, ALL_SAT + 1n, 'at most'],
    ['a splice-out of as much', signedSatoshis, -ALL_SAT, -ALL_SAT - 1n, 'at most'],
    ['a commitment number of 48 bits', commitmentNumber, 2 ** 48 - 1, 2 ** 48, 'of 6 bytes'],
    ['a truncated integer of 64 bits', tu64, 2n ** 64n - 1n, 2n ** 64n, '64-bit'],
    ['no negative truncated integer', tu64, 0n, -1n, '64-bit'],
    ['a truncated integer of 16 bits', tu16, 65_535, 65_536, 'of 2 bytes'],
    ['a BigSize of 64 bits', bigsize, 2n ** 64n - 1n, 2n ** 64n, '64-bit'],
    ['no negative BigSize', bigsize, 0n, -1n, 'unsigned'],
  ])('carries %s, and says what is wrong beyond that', (_, codec, last, beyond, text) => {
    const bytes = encode(codec, last);
    expect(Buffer.compare(encode(codec, decode(codec, bytes)), bytes)).toBe(0);
    expect(thrownBy(() => encode(codec, beyond))).toMatchObject({
      code: expect.stringMatching(/^wire_/),
      message: expect.stringContaining(text),
    });
  });

  it('leaves no byte unread', () => {
    expect(thrownBy(() => decode(u8, filled(1, 2)))?.code).toBe('wire_trailing_bytes');
  });
});

describe('a TLV stream', () => {
  it('is written by rising types, in whatever order they were declared', () => {
    const stream = tlvStream({ b: record(2, u8), c: record(3, u8), a: record(1, u8) });
    expect([...encode(stream, { c: 9, a: 7, b: 8 })]).toEqual([1, 1, 7, 2, 1, 8, 3, 1, 9]);
  });

  it('names a record that is longer than the rest', () => {
    expect(() => decode(rawTlvStream, Uint8Array.of(5, 2, 0))).toThrow('TLV record 5 claims 2 bytes, 1 remain');
  });
});

describe('features', () => {
  const none = new Uint8Array();

  it.each([
    ['option_data_loss_protect', 0],
    ['var_onion_optin', 8],
    ['option_static_remotekey', 12],
    ['payment_secret', 14],
    ['option_channel_type', 44],
  ] as const)('include %s without saying so, as BOLT 9 assumes', (name, bit) => {
    expect([isNegotiated(none, none, name), missingRequired(encodeFeatureBits([bit]), none)]).toEqual([true, []]);
  });

  it('are named with their level, or by their bit', () => {
    expect(namedFeatures(encodeFeatureBits([22, 25, 101]))).toEqual([
      'option_anchors (required)',
      'option_route_blinding (optional)',
      'bit 101',
    ]);
  });

  it('of globalfeatures and features end at the same byte', () => {
    expect([...combineFeatures(Uint8Array.of(1), Uint8Array.of(4, 2))]).toEqual([4, 3]);
  });
});

it("shows 1,000 characters of a peer's text", () => {
  expect(printableText(filled(0x41, 1_001))).toBe('A'.repeat(1_000));
});

it('reads no message from malformed bytes, but hides no fault of the caller', () => {
  expect(readMessage(Uint8Array.of(0, 18, 0))).toBeUndefined();
  expect(() => readMessage(fake(undefined))).toThrow(TypeError);
});

it("limits the text of a stream channel's payment to 500 bytes", () => {
  const outpoint = { txid: filled(1), outputIndex: 0 };
  const payment = (length: number) => () =>
    encodeMessage({
      type: 'stream_payment',
      outpoint,
      totalMsat: 1n,
      signature: filled(1, 64),
      text: filled(0x41, length),
    });
  expect(payment(500)).not.toThrow();
  expect(payment(500 + 1)).toThrow('expected a text of at most');
});
