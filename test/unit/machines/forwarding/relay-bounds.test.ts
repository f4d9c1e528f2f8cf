// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it } from 'vitest';
import { isAllowed, relayed, totalRelay } from '../../../../machines/forwarding/blinded-relay.ts';
import { chooseChannel } from '../../../../machines/forwarding/channel-choice.ts';

describe('a hop of a blinded path', () => {
  const relay = { feeBaseMsat: 10n, feeProportionalMillionths: 1_000, cltvExpiryDelta: 40 };

  it.each([
    [1_011n, 1_000n],
    [1_012n, 1_001n],
    [1_010n, 1_000n],
    [10n, 0n],
  ])('sends on what %i msat leave after its fee, rounded up', (amountMsat, left) => {
    expect(relayed({ amountMsat, cltvExpiry: 500 }, relay)).toEqual({ amountMsat: left, cltvExpiry: 460 });
  });

  it.each([
    [{}, true],
    [{ paymentConstraints: { maxCltvExpiry: 500, htlcMinimumMsat: 7n } }, true],
    [{ paymentConstraints: { maxCltvExpiry: 499, htlcMinimumMsat: 7n } }, false],
    [{ paymentConstraints: { maxCltvExpiry: 500, htlcMinimumMsat: 8n } }, false],
    [{ allowedFeatures: Uint8Array.of(0) }, true],
    [{ allowedFeatures: Uint8Array.of(0, 1) }, false],
    [{ shortChannelId: 1n }, true],
    [{ shortChannelId: 1n, nextNodeId: new Uint8Array(33) }, false],
  ])("keeps to the limits of the path's maker (%#)", (data, isIn) => {
    expect(isAllowed({ amountMsat: 7n, cltvExpiry: 500 }, data)).toBe(isIn);
  });

  it("adds up with the others as in BOLT 4's example", () => {
    const hop = { feeBaseMsat: 100n, feeProportionalMillionths: 500, cltvExpiryDelta: 144 };
    expect(totalRelay([hop, hop])).toEqual({
      feeBaseMsat: 201n,
      feeProportionalMillionths: 1_001,
      cltvExpiryDelta: 288,
    });
  });
});

describe('non-strict forwarding', () => {
  const policy = {
    feeBaseMsat: 10,
    feeProportionalMillionths: 0,
    cltvExpiryDelta: 40,
    htlcMinimumMsat: 1_000n,
    htlcMaximumMsat: 1_000n,
  };
  const expensive = { policy: { ...policy, feeBaseMsat: 11 } };

  it.each([
    ['the named channel', [{}, {}], [], ['pass', 'pass'], 0],
    ['another if the named one has refused', [{}, {}], [0], ['pass', 'pass'], 1],
    ['another if the named one is offline', [{ isUsable: false, isDisabled: true }, {}], [], ['pass', 'pass'], 1],
    ["none for less than the named one's fee", [expensive, {}], [], ['pass', 'pass'], undefined],
    ["none for less than the other's fee", [{}, expensive], [0], ['pass', 'pass'], undefined],
    ['one with room before one with a wait', [{}, {}], [], ['wait', 'pass'], 1],
    ['one with a wait before one that fails', [{}, {}], [], ['slots', 'wait'], 1],
  ])('chooses %s', (_, changes, refusedBy, admissions, chosen) => {
    const channels = changes.map((change, channelIndex) => ({
      channelIndex,
      policy,
      olderFees: [],
      isUsable: true,
      ...change,
    }));
    const choice = chooseChannel({
      incoming: { amountMsat: 1_010n, cltvExpiry: 540 },
      outgoing: { amountMsat: 1_000n, cltvExpiry: 500 },
      blockHeight: 494,
      named: channels[0],
      toPeer: () => channels.toReversed(),
      refusedBy,
      admissionTo: (index) => admissions[index],
    });
    expect(choice?.channel.channelIndex).toBe(chosen);
  });
});
