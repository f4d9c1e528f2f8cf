import { describe, expect, it } from 'vitest';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { combineShares, deriveChild, reconstructChildren } from '../../../../protocols/onion/amp.ts';
import { decodeFinalPayload, decodeForwardPayload, encodePayload } from '../../../../protocols/onion/payload.ts';

const first = { rootShare: new Uint8Array(32).fill(1), childIndex: 0 };
const second = { rootShare: Uint8Array.from({ length: 32 }, (_, index) => index), childIndex: 0x80000102 };
const root = combineShares([first.rootShare, second.rootShare]);

describe('the children of an AMP payment', () => {
  it('derive from the root, the share and the index', () => {
    const { preimage, paymentHash } = deriveChild(root, second);
    expect(hexOf(preimage)).toBe('f9c34e979b5582a8ee6a07707d944f767e0ef6b3d6922b8e0ec12867f9034428');
    expect(hexOf(paymentHash)).toBe('8e39871c1f2e19f0eaf57586a29093d0c798b894d1b711f33083d58244fa47d1');
  });

  it('can be reconstructed from all shares, and from no fewer', () => {
    expect(reconstructChildren([first, second])).toEqual([deriveChild(root, first), deriveChild(root, second)]);
    expect(reconstructChildren([first])).not.toEqual([deriveChild(root, first)]);
  });
});

describe('the record of AMP', () => {
  const secrets = '01'.repeat(32) + '02'.repeat(32);
  const payload = (childIndex: number) => ({
    amtToForwardMsat: 1n,
    outgoingCltvValue: 2,
    amp: { rootShare: first.rootShare, setId: new Uint8Array(32).fill(2), childIndex },
  });

  it('ends in a truncated index', () => {
    expect(hexOf(encodePayload(payload(0)))).toBe(`0201010401020e40${secrets}`);
    expect(hexOf(encodePayload(payload(258)))).toBe(`0201010401020e42${secrets}0102`);
  });

  it.each([`3f${secrets.slice(2)}`, `41${secrets}00`, `45${secrets}0101010101`])('is refused as %s', (record) => {
    expect(() => decodeFinalPayload(bytesOf(`0201010401020e${record}`))).toThrow('TLV record 14');
  });

  it('is refused before the final hop', () => {
    const bytes = encodePayload({ ...payload(0), shortChannelId: 1n });
    expect(() => decodeForwardPayload(bytes)).toThrow('expected no TLV record 14 before the final hop');
  });

  it('may come with a custom record of an even type', () => {
    const withMessage = { ...payload(1), customRecords: [{ type: 34_349_334n, value: bytesOf('6869') }] };
    expect(decodeFinalPayload(encodePayload(withMessage))).toEqual(withMessage);
  });
});
