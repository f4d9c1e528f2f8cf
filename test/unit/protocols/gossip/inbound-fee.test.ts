import { describe, expect, it } from 'vitest';
import { decodeInboundFee, encodeInboundFee, totalFeeMsat } from '../../../../protocols/gossip/inbound-fee.ts';
import { bytesOf } from '../../../../protocols/hex.ts';

const fee = (baseMsat: number, proportionalMillionths: number) => ({ baseMsat, proportionalMillionths });
const RECORD = 'fdd90308fffffc180000000a';

describe("lnd's inbound fee record", () => {
  it('holds the base and the rate as signed 32-bit integers', () => {
    expect(encodeInboundFee(fee(-1_000, 10))).toEqual(bytesOf(RECORD));
    expect(decodeInboundFee(bytesOf(RECORD))).toEqual(fee(-1_000, 10));
  });

  it('is found between unknown odd records', () => {
    expect(decodeInboundFee(bytesOf(`0101ff${RECORD}fdd90500`))).toEqual(fee(-1_000, 10));
  });

  it('is not written for a fee of zero', () => {
    expect(encodeInboundFee(fee(0, 0))).toBeUndefined();
  });

  it.each([
    ['zero', 'fdd903080000000000000000'],
    ['too short', 'fdd9030400000001'],
    ['truncated', 'fdd9030800'],
    ['absent', '0101ff'],
  ])('means no fee if it is %s', (_, hex) => {
    expect(decodeInboundFee(bytesOf(hex))).toBeUndefined();
  });
});

describe("a node's total fee", () => {
  it.each([
    ['applies the rate to the amount plus the outbound fee', 1_000_000n, 100_000n, fee(5, 10_000), 111_005n],
    ['rounds a surcharge down', 1_999n, 0n, fee(0, 1_000), 1n],
    ['rounds a discount towards zero', 1_989n, 10n, fee(0, -1_000), 9n],
    ['is never negative', 1_000n, 10n, fee(-11, 0), 0n],
    ['caps the rate at ten times the amount', 1_000n, 0n, fee(0, 2 ** 31 - 1), 10_000n],
    ['caps a negative rate too', 1_000n, 0n, fee(20_000, -(2 ** 31)), 10_000n],
    ['is the outbound fee without an inbound fee', 1_000n, 7n, undefined, 7n],
  ])('%s', (_, forwardedMsat, outboundMsat, inbound, expectedMsat) => {
    expect(totalFeeMsat(forwardedMsat, outboundMsat, inbound)).toBe(expectedMsat);
  });
});
