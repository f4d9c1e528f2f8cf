import { describe, expect, it } from 'vitest';
import { followBalance, DEFAULT_UPDATE_RATE, ppmOf } from '../../../../machines/forwarding/balance-fee.ts';
import { forwardingMachine } from '../../../../machines/forwarding/forwarding.machine.ts';
import { admission } from '../../../../machines/forwarding/peer-share.ts';
import { forwardingFailure } from '../../../../machines/forwarding/rules.ts';
import { stepOnce } from '../../../../machines/payment/stepping.ts';
import { fake, type Fake } from '../../../harness/fakes.ts';

const policy = {
  feeBaseMsat: 10,
  feeProportionalMillionths: 0,
  cltvExpiryDelta: 40,
  htlcMinimumMsat: 1n,
  htlcMaximumMsat: 1_000n,
};
const channel = {
  channelIndex: 7,
  policy,
  olderFees: [],
  isUsable: true,
  isDisabled: false,
  channelUpdate: new Uint8Array(),
};
const incoming = { amountMsat: 1_010n, cltvExpiry: 540 };
const outgoing = { amountMsat: 1_000n, cltvExpiry: 500, channelIndex: 3, id: 9n };
const step = (state: string, event: object): Fake =>
  stepOnce(forwardingMachine, state, { incoming, outgoing }, fake(event));
const forward = { type: 'forward', channel, blockHeight: 400, admission: 'pass' };

describe('a forward', () => {
  it.each([
    ['pass', 'offering', [{ type: 'offerHtlc', channelIndex: 7, amountMsat: 1_000n }]],
    ['wait', 'waiting', []],
    [
      'slots',
      'failing',
      [{ type: 'failIncoming', failure: { limit: 'slots', failure: { type: 'temporary_channel_failure' } } }],
    ],
  ])("records the channel that it tried, where its peer's share says %s", (share, to, effects) => {
    for (const state of ['received', 'waiting'])
      expect(step(state, { ...forward, admission: share })).toMatchObject({
        state: to,
        effects,
        data: { outgoing: { channelIndex: 7 } },
      });
  });

  it("pays the LSP's fee for a just-in-time channel out of its amount", () => {
    expect(step('held', { ...forward, extraFeeMsat: 300n })).toMatchObject({
      data: { outgoing: { channelIndex: 7, amountMsat: 700n } },
      effects: [{ type: 'offerHtlc', amountMsat: 700n, extraFeeMsat: 300n }],
    });
  });

  it.each([
    ['temporary_channel_failure', true, 'waiting', undefined],
    ['temporary_channel_failure', false, 'failing', undefined],
    ['permanent_channel_failure', false, 'failing', 9n],
  ])('keeps the id of its outgoing HTLC only if the peer had that: %s, may wait: %s', (code, mayWait, state, id) => {
    const after = step('offered', { type: 'htlcReturned', code, mayWait, channelUpdate: new Uint8Array() });
    expect([after.state, after.data.outgoing.id]).toEqual([state, id]);
  });

  it('may lack 1 msat of its fee by rounding only inside a blinded path', () => {
    const steep = { ...channel, policy: { ...policy, feeProportionalMillionths: 1_000 } };
    const to = (pathKey?: Uint8Array) => step('received', { ...forward, channel: steep, pathKey }).state;
    expect([to(), to(new Uint8Array(33))]).toEqual(['failing', 'offering']);
    expect(forwardingFailure(incoming, outgoing, steep, 400)?.type).toBe('fee_insufficient');
  });

  it.each([
    [494, 540, undefined],
    [495, 540, 'expiry_too_soon'],
    [400, 2_416, undefined],
    [400, 2_417, 'expiry_too_far'],
  ])('needs 6 blocks for its outgoing HTLC, and locks at most 2,016: at %i until %i', (height, cltvExpiry, type) => {
    expect(forwardingFailure({ ...incoming, cltvExpiry }, outgoing, channel, height)?.type).toBe(type);
  });

  it.each([
    [749n, 30_000, 'pass'],
    [750n, 29_999, 'wait'],
    [750n, 30_000, 'liquidity'],
  ])(
    "waits 30 seconds for its peer's share of the liquidity: %i msat in use after %i ms",
    (amountMsat, waitedMs, verdict) => {
      const shares = { slotsPercent: 50, liquidityPercent: 75, heldSeconds: 90 };
      const room = { slots: 483, othersCount: 0, freeMsat: () => 1_000n - amountMsat };
      expect(admission(shares, { count: 2, amountMsat, heldCount: 1, heldMsat: 1n }, room, waitedMs)).toBe(verdict);
    },
  );
});

describe('a fee that follows the balance', () => {
  const DAY_MS = 86_400_000;
  const empty = { localMsat: 0n, capacityMsat: 1_000n };

  it.each([
    [DAY_MS, { type: 'change', to: { step: 4, rateFreeAtMs: 2 * DAY_MS } }],
    [DAY_MS + 1, { type: 'wait', untilMs: 1, step: 4 }],
    [2 * DAY_MS, { type: 'wait', untilMs: DAY_MS, step: 4 }],
    [2 * DAY_MS + 1, { type: 'change', to: { step: 4, rateFreeAtMs: DAY_MS } }],
  ])('changes twice at once and then daily, unless the clock was wrong: free at %i', (rateFreeAtMs, decision) => {
    expect(followBalance({ step: 0, rateFreeAtMs }, empty, DEFAULT_UPDATE_RATE, 0)).toEqual(decision);
  });

  it('is rounded down, and is the lowest for a channel without capacity', () => {
    expect([0, 1, 2, 3, 4].map((each) => ppmOf({ minPpm: 10, maxPpm: 13 }, each))).toEqual([10, 10, 11, 12, 13]);
    expect(followBalance(undefined, { ...empty, capacityMsat: 0n }, DEFAULT_UPDATE_RATE, 0)).toMatchObject({
      to: { step: 0 },
    });
  });
});
