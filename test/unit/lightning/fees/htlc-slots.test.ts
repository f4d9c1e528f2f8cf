import { describe, expect, it } from 'vitest';
import { htlcSlotsFor, slotsWarning } from '../../../../src/lightning/fees/htlc-slots.ts';
import { fake, fakeChannel, LOCAL, ZERO_FEE } from '../../../harness/chain/fakes.ts';

// The worst force close costs 20,700 sat with 31 HTLC outputs, and 215,060 sat with 483.
describe("a new channel's HTLC slots", () => {
  it.each([
    [-1n, 30],
    [55_199n, 30],
    [55_200n, 31],
    [573_493n, 482],
    [573_494n, 483],
  ])('with %s sat in the wallet are %i', (walletSat, maxAcceptedHtlcs) => {
    expect(htlcSlotsFor(walletSat, 'anchors', false)).toEqual({ maxAcceptedHtlcs });
  });

  it.each([
    [0n, 30],
    [4_139_999n, 30],
    [4_140_000n, 31],
    [43_012_000n, undefined],
  ])('stay 483 with option_htlc_output_limit, where %s sat allow %s outputs', (walletSat, maxHtlcOutputs) => {
    expect(htlcSlotsFor(walletSat, 'anchors', true)).toEqual({ maxAcceptedHtlcs: 483, maxHtlcOutputs });
  });

  it('are at most 114 with zero-fee commitments', () => {
    expect(htlcSlotsFor(10n ** 9n, 'zero_fee', false)).toEqual({ maxAcceptedHtlcs: 114 });
    expect(htlcSlotsFor(0n, 'zero_fee', true)).toEqual({ maxAcceptedHtlcs: 114, maxHtlcOutputs: 30 });
  });
});

describe('the warning about fewer slots', () => {
  const warning = (maxAcceptedHtlcs: number, options: object = {}, data: object = {}) =>
    slotsWarning(
      fakeChannel({ local: { ...LOCAL, maxAcceptedHtlcs }, ...data }).data,
      fake({ fitsHtlcsToWallet: true, signer: { isRemote: false }, ...options }),
    );

  it('names the funds that give a channel all slots', () => {
    expect(warning(30)).toMatch(/accepts 30 HTLCs at once instead of 483.*keep 573\u202f494 sat on chain/);
  });

  it('is absent unless the wallet has lowered the number', () => {
    expect(warning(483)).toBeUndefined();
    expect(warning(114, {}, ZERO_FEE)).toBeUndefined();
    expect(warning(30, { fitsHtlcsToWallet: false })).toBeUndefined();
    expect(warning(30, { signer: { isRemote: true } })).toBeUndefined();
  });
});
