import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  createCircuit,
  restoreCircuit,
  type CircuitData,
  type CircuitEffect,
  type CircuitEvent,
} from '../../../../machines/forwarding/circuit.ts';
import { forwardingMachine, type CircuitState } from '../../../../machines/forwarding/forwarding.machine.ts';
import {
  forwardingFailure,
  forwardingFeeMsat,
  MIN_OUTGOING_BLOCKS,
  type OutgoingChannel,
} from '../../../../machines/forwarding/rules.ts';
import { signChannelUpdate } from '../../../../protocols/gossip/channel-update.ts';
import { BADONION } from '../../../../protocols/onion/failures.ts';
import { branches } from '../../../harness/branches.ts';
import { ignored, reactionOf, unanswered, type Reaction } from '../../../harness/payment/chart-fixtures.ts';

const HEIGHT = 1_000;
const updateOf = (disabled: boolean) =>
  signChannelUpdate(
    {
      chainHash: new Uint8Array(32),
      shortChannelId: 5n,
      direction: 0,
      disabled,
      dontForward: false,
      timestamp: 1,
      cltvExpiryDelta: 40,
      htlcMinimumMsat: 10n,
      htlcMaximumMsat: 5_000_000n,
      feeBaseMsat: 1_000,
      feeProportionalMillionths: 100,
    },
    () => new Uint8Array(64),
  ).raw;
const update = updateOf(false);
const away = updateOf(true);
const disabled = { type: 'channel_disabled', disabledFlags: 0, channelUpdate: away } as const;

const channel: OutgoingChannel = {
  channelIndex: 7,
  policy: {
    feeBaseMsat: 1_000,
    feeProportionalMillionths: 100,
    cltvExpiryDelta: 40,
    htlcMinimumMsat: 10n,
    htlcMaximumMsat: 5_000_000n,
  },
  olderFees: [],
  isDisabled: false,
  isUsable: true,
  channelUpdate: update,
};

/** 1,000,000 msat forwarded at a fee of 1,100. */
const incoming = { amountMsat: 1_001_100n, cltvExpiry: 1_140 };
const outgoing = { amountMsat: 1_000_000n, cltvExpiry: 1_100 };

describe('what is checked before an HTLC is forwarded', () => {
  const failure = (changes: { incoming?: object; outgoing?: object; channel?: object } = {}) =>
    forwardingFailure(
      { ...incoming, ...changes.incoming },
      { ...outgoing, ...changes.outgoing },
      { ...channel, ...changes.channel },
      HEIGHT,
    );

  it('lets pass what keeps every rule to the msat and to the block', () => {
    expect(forwardingFeeMsat(1_000_000n, channel.policy)).toBe(1_100n);
    expect(failure()).toBeUndefined();
    expect(failure({ incoming: { amountMsat: 2_000_000n, cltvExpiry: HEIGHT + 2016 } })).toBeUndefined();
    expect(
      failure({
        incoming: { cltvExpiry: HEIGHT + MIN_OUTGOING_BLOCKS + 40 },
        outgoing: { cltvExpiry: HEIGHT + MIN_OUTGOING_BLOCKS },
      }),
    ).toBeUndefined();
    expect(failure({ incoming: { amountMsat: 1_010n }, outgoing: { amountMsat: 10n } })).toBeUndefined();
  });

  it("honours an inbound discount with lnd's rounding, but never pays out more than came in", () => {
    const paying = (amountMsat: bigint, baseMsat: number) =>
      failure({ incoming: { amountMsat }, channel: { inboundFees: [{ baseMsat, proportionalMillionths: -999 }] } })
        ?.type;
    // 999 ppm of the amount and the outbound fee are 1000.1 msat.
    expect([paying(1_000_050n, -50), paying(1_000_049n, -50)]).toEqual([undefined, 'fee_insufficient']);
    expect([paying(1_000_000n, -5_000), paying(999_999n, -5_000)]).toEqual([undefined, 'fee_insufficient']);
  });

  it('forwards to a payee that asks for 10 blocks, as Core Lightning does on regtest, from a payer that is behind', () => {
    const cltvExpiry = HEIGHT - 3 + 10;
    expect(failure({ incoming: { cltvExpiry: cltvExpiry + 40 }, outgoing: { cltvExpiry } })).toBeUndefined();
  });

  it('names what is wrong, with the data that the failure asks for', () => {
    expect(forwardingFailure(incoming, outgoing, undefined, HEIGHT)).toEqual({ type: 'unknown_next_peer' });
    expect(failure({ outgoing: { amountMsat: 9n } })).toEqual({
      type: 'amount_below_minimum',
      htlcMsat: 9n,
      channelUpdate: update,
    });
    expect(failure({ incoming: { amountMsat: 1_001_099n } })).toEqual({
      type: 'fee_insufficient',
      htlcMsat: 1_001_099n,
      channelUpdate: update,
    });
    expect(failure({ incoming: { cltvExpiry: 1_139 } })).toEqual({
      type: 'incorrect_cltv_expiry',
      cltvExpiry: 1_100,
      channelUpdate: update,
    });
    const older = [
      { feeBaseMsat: 900, feeProportionalMillionths: 100 },
      { feeBaseMsat: 2_000, feeProportionalMillionths: 0 },
    ];
    expect(failure({ incoming: { amountMsat: 1_001_000n }, channel: { olderFees: older } })).toBeUndefined();
    expect(failure({ incoming: { amountMsat: 1_000_999n }, channel: { olderFees: older } })).toMatchObject({
      type: 'fee_insufficient',
    });
    const soon = { cltvExpiry: HEIGHT + MIN_OUTGOING_BLOCKS - 1 };
    expect(failure({ outgoing: soon })).toEqual({ type: 'expiry_too_soon', channelUpdate: update });
    expect(failure({ channel: { isDisabled: true, isUsable: false, channelUpdate: away } })).toEqual(disabled);
    expect(failure({ channel: { isUsable: false, channelUpdate: away } })).toEqual(disabled);
    expect(failure({ incoming: { cltvExpiry: HEIGHT + 2017 } })).toEqual({ type: 'expiry_too_far' });
    for (const channelUpdate of [update, new Uint8Array()]) {
      expect(failure({ channel: { isUsable: false, channelUpdate } })).toEqual({
        type: 'temporary_channel_failure',
        channelUpdate,
      });
    }
    const large = { incoming: { amountMsat: 9_000_000n }, outgoing: { amountMsat: 5_000_001n } };
    expect(failure(large)).toEqual({ type: 'temporary_channel_failure', channelUpdate: update });
  });

  it('lets an HTLC pass exactly if it has its fee and its CLTV delta', async () => {
    const { taken, expectEnough } = branches({ passes: 40, lacksOnlyFee: 10, lacksOnlyDelta: 10 });
    const margin = fc.constantFrom(-1_000, -1, 0, 1, 500);
    await fc.assert(
      fc.property(
        fc.bigInt({ min: 10n, max: 5_000_000n }),
        fc.record({ feeBaseMsat: fc.nat(5_000), feeProportionalMillionths: fc.nat(1_000_000) }),
        margin,
        margin,
        (amountMsat, fees, spareMsat, spareBlocks) => {
          const feeMsat = BigInt(fees.feeBaseMsat) + (amountMsat * BigInt(fees.feeProportionalMillionths)) / 1_000_000n;
          const found = failure({
            incoming: { amountMsat: amountMsat + feeMsat + BigInt(spareMsat), cltvExpiry: 1_140 + spareBlocks },
            outgoing: { amountMsat },
            channel: { policy: { ...channel.policy, ...fees } },
          });
          expect(taken('passes', found === undefined)).toBe(spareMsat >= 0 && spareBlocks >= 0);
          if (taken('lacksOnlyFee', spareMsat < 0 && spareBlocks >= 0)) expect(found?.type).toBe('fee_insufficient');
          if (taken('lacksOnlyDelta', spareMsat >= 0 && spareBlocks < 0))
            expect(found?.type).toBe('incorrect_cltv_expiry');
        },
      ),
      { numRuns: 200 },
    );
    expectEnough();
  });
});

const preimage = new Uint8Array(32).fill(9);
const reason = new Uint8Array(292).fill(5);

const data: CircuitData = {
  incoming: { channelIndex: 3, id: 11n, ...incoming },
  outgoing: { shortChannelId: 5n, channelIndex: 7, id: undefined, ...outgoing },
  paymentHash: new Uint8Array(32),
  paymentPreimage: undefined,
  failure: undefined,
};

const dataIn: Record<CircuitState, CircuitData> = {
  received: data,
  waiting: data,
  held: data,
  intercepted: data,
  offering: data,
  offered: { ...data, outgoing: { ...data.outgoing, id: 4n } },
  settling: { ...data, outgoing: { ...data.outgoing, id: 4n }, paymentPreimage: preimage },
  failing: { ...data, failure: { by: 'downstream', reason } },
  settled: { ...data, outgoing: { ...data.outgoing, id: 4n }, paymentPreimage: preimage },
  stranded: { ...data, outgoing: { ...data.outgoing, id: 4n } },
  failed: { ...data, failure: { by: 'downstream', reason } },
  lost: { ...data, outgoing: { ...data.outgoing, id: 4n }, paymentPreimage: preimage },
};

const forward = { type: 'forward', onionRoutingPacket: new Uint8Array(1366), channel, blockHeight: HEIGHT } as const;

const events = {
  forward: { ...forward, admission: 'pass' },
  forwardWrong: { ...forward, channel: undefined, admission: 'wait' },
  forwardLater: { ...forward, admission: 'wait' },
  forwardOverShare: { ...forward, admission: 'slots' },
  hold: { type: 'hold' },
  intercept: { type: 'intercept' },
  resume: { type: 'resume' },
  hookFailed: { type: 'hookFailed', failure: { by: 'downstream', reason } },
  hookSettled: { type: 'hookSettled', paymentPreimage: preimage },
  noChannel: { type: 'noChannel', failure: { type: 'unknown_next_peer' } },
  htlcReceived: { type: 'htlcReceived' },
  htlcOffered: { type: 'htlcOffered', id: 4n },
  htlcRefused: { type: 'htlcRefused', channelUpdate: update },
  htlcFulfilled: { type: 'htlcFulfilled', paymentPreimage: preimage },
  htlcFailed: { type: 'htlcFailed', removal: { kind: 'failed', reason } },
  htlcMalformed: {
    type: 'htlcFailed',
    removal: { kind: 'malformed', sha256OfOnion: new Uint8Array(32), failureCode: BADONION | 0x4000 | 5 },
  },
  htlcWithdrawn: { type: 'htlcReturned', code: 'temporary_channel_failure', channelUpdate: away },
  htlcTimedOut: { type: 'htlcReturned', code: 'permanent_channel_failure', channelUpdate: update },
  htlcPaid: { type: 'htlcEnded', isPaid: true },
  htlcUnpaid: { type: 'htlcEnded', isPaid: false },
} as const satisfies Record<string, CircuitEvent>;

/** Every answer of the chart; what is not listed is not answered. */
const answers: Record<CircuitState, Partial<Record<keyof typeof events, Reaction>>> = {
  received: {
    forward: { to: 'offering', effects: ['offerHtlc'] },
    forwardWrong: { to: 'failing', effects: ['failIncoming'] },
    forwardLater: ignored('waiting'),
    forwardOverShare: { to: 'failing', effects: ['failIncoming'] },
    hold: ignored('held'),
    intercept: ignored('intercepted'),
    htlcRefused: { to: 'failing', effects: ['failIncoming'] },
  },
  intercepted: {
    resume: ignored('received'),
    hookFailed: { to: 'failing', effects: ['failIncoming'] },
    hookSettled: { to: 'settling', effects: ['fulfillIncoming'] },
    htlcReceived: ignored('intercepted'),
    htlcPaid: ignored('failed'),
    htlcUnpaid: ignored('failed'),
  },
  held: {
    forward: { to: 'offering', effects: ['offerHtlc'] },
    forwardWrong: { to: 'failing', effects: ['failIncoming'] },
    forwardLater: { to: 'offering', effects: ['offerHtlc'] },
    forwardOverShare: { to: 'failing', effects: ['failIncoming'] },
    noChannel: { to: 'failing', effects: ['failIncoming'] },
    htlcReceived: ignored('held'),
    htlcPaid: ignored('failed'),
    htlcUnpaid: ignored('failed'),
  },
  waiting: {
    forward: { to: 'offering', effects: ['offerHtlc'] },
    forwardWrong: { to: 'failing', effects: ['failIncoming'] },
    forwardLater: ignored('waiting'),
    forwardOverShare: { to: 'failing', effects: ['failIncoming'] },
    htlcReceived: ignored('waiting'),
    htlcRefused: { to: 'failing', effects: ['failIncoming'] },
    htlcPaid: ignored('failed'),
    htlcUnpaid: ignored('failed'),
  },
  offering: {
    htlcReceived: ignored('offering'),
    htlcOffered: ignored('offered'),
    htlcRefused: { to: 'failing', effects: ['failIncoming'] },
  },
  offered: {
    htlcReceived: ignored('offered'),
    htlcFulfilled: { to: 'settling', effects: ['fulfillIncoming'] },
    htlcFailed: { to: 'failing', effects: ['failIncoming'] },
    htlcMalformed: { to: 'failing', effects: ['failIncoming'] },
    htlcWithdrawn: { to: 'failing', effects: ['failIncoming'] },
    htlcTimedOut: { to: 'failing', effects: ['failIncoming'] },
    htlcUnpaid: ignored('stranded'),
  },
  settling: {
    htlcReceived: { to: 'settling', effects: ['fulfillIncoming'] },
    htlcFulfilled: ignored('settling'),
    htlcFailed: ignored('settling'),
    htlcMalformed: ignored('settling'),
    htlcWithdrawn: ignored('settling'),
    htlcTimedOut: ignored('settling'),
    htlcPaid: ignored('settled'),
    htlcUnpaid: ignored('lost'),
  },
  failing: {
    htlcReceived: { to: 'failing', effects: ['failIncoming'] },
    htlcFulfilled: { to: 'settling', effects: ['fulfillIncoming'] },
    htlcFailed: ignored('failing'),
    htlcMalformed: ignored('failing'),
    htlcWithdrawn: ignored('failing'),
    htlcTimedOut: ignored('failing'),
    htlcPaid: ignored('failed'),
    htlcUnpaid: ignored('failed'),
  },
  stranded: {
    htlcReceived: ignored('stranded'),
    htlcFulfilled: ignored('lost'),
    htlcFailed: ignored('failed'),
    htlcMalformed: ignored('failed'),
    htlcWithdrawn: ignored('failed'),
    htlcTimedOut: ignored('failed'),
    htlcPaid: ignored('stranded'),
    htlcUnpaid: ignored('stranded'),
  },
  settled: { htlcFulfilled: ignored('settled') },
  failed: { htlcFulfilled: ignored('lost') },
  lost: { htlcFulfilled: ignored('lost') },
};

const begun = () => reactionOf<CircuitEvent, CircuitEffect>((emit) => createCircuit(data, emit), events.forward);

describe('the chart of a forwarding circuit', () => {
  const states = Object.keys(forwardingMachine.states) as CircuitState[];

  for (const state of states) {
    it(`answers every event in ${state}`, () => {
      for (const [name, event] of Object.entries(events)) {
        const { to, effects } = reactionOf<CircuitEvent, CircuitEffect>(
          (emit) => restoreCircuit(state, dataIn[state], emit),
          event,
        );
        expect({ to, effects }, name).toEqual(answers[state][name as keyof typeof events] ?? unanswered(state));
      }
    });
  }

  it('has a description of each state', () => {
    for (const state of states) expect(forwardingMachine.states[state]!.description).toMatch(/ \(BOLT \d+, .+\)$/);
  });

  it('passes the preimage back as it came, and a failure as it came', () => {
    const settled = reactionOf((emit) => restoreCircuit('offered', dataIn.offered, emit), events.htlcFulfilled);
    expect(settled.emitted).toEqual([{ type: 'fulfillIncoming', paymentPreimage: preimage }]);
    const failed = reactionOf((emit) => restoreCircuit('offered', dataIn.offered, emit), events.htlcFailed);
    expect(failed.emitted).toEqual([{ type: 'failIncoming', failure: { by: 'downstream', reason } }]);
  });

  it('reports in its own name what its peer could not read', () => {
    const { emitted } = reactionOf((emit) => restoreCircuit('offered', dataIn.offered, emit), events.htlcMalformed);
    expect(emitted).toEqual([
      {
        type: 'failIncoming',
        failure: { by: 'us', failure: { type: 'invalid_onion_hmac', sha256OfOnion: new Uint8Array(32) } },
      },
    ]);
  });

  it('reports in its own name what came to nothing in its own channel', () => {
    const after = (event: CircuitEvent) => reactionOf((emit) => restoreCircuit('offered', dataIn.offered, emit), event);
    const outgoingId = ({ actor }: ReturnType<typeof after>) =>
      (actor.getSnapshot() as unknown as { context: { data: CircuitData } }).context.data.outgoing.id;
    const withdrawn = after(events.htlcWithdrawn);
    expect(withdrawn.emitted).toEqual([{ type: 'failIncoming', failure: { by: 'us', failure: disabled } }]);
    // Its number is another's from now on.
    expect(outgoingId(withdrawn)).toBeUndefined();
    const timedOut = after(events.htlcTimedOut);
    const permanent = { type: 'permanent_channel_failure' };
    expect(timedOut.emitted).toEqual([{ type: 'failIncoming', failure: { by: 'us', failure: permanent } }]);
    expect(outgoingId(timedOut)).toBe(4n);
  });

  it('offers what the onion asks for, from the channel that it names', () => {
    const { emitted } = reactionOf((emit) => createCircuit(data, emit), events.forward);
    expect(emitted).toEqual([
      {
        type: 'offerHtlc',
        channelIndex: 7,
        amountMsat: 1_000_000n,
        cltvExpiry: 1_100,
        onionRoutingPacket: new Uint8Array(1366),
      },
    ]);
  });

  it('asks another channel only after the first has refused, and keeps which one it asked', () => {
    const { actor, emitted } = begun();
    const other = { ...events.forward, channel: { ...channel, channelIndex: 8 } };
    const asked = () => emitted.flatMap((effect) => (effect.type === 'offerHtlc' ? [effect.channelIndex] : []));
    actor.send(other);
    expect(asked()).toEqual([7]);
    for (const event of [{ type: 'channelRefused' }, other, events.htlcOffered] as const) actor.send(event);
    for (const event of [{ type: 'channelRefused' }, events.forward] as const) actor.send(event);
    expect(asked()).toEqual([7, 8]);
    expect(actor.getSnapshot()).toMatchObject({
      value: 'offered',
      context: { data: { outgoing: { shortChannelId: 5n, channelIndex: 8, id: 4n } } },
    });
  });

  it('settles its incoming HTLC one way only, in whatever order, unless the chain changes its mind', async () => {
    const { taken, expectEnough } = branches({ fulfilled: 40, settled: 15 });
    const anyEvent = fc.oneof(
      fc.constantFrom<CircuitEvent>(...Object.values(events)),
      fc.constantFrom<CircuitEvent>(events.htlcFulfilled, events.htlcFulfilled, events.htlcPaid),
    );
    await fc.assert(
      fc.property(fc.array(anyEvent, { maxLength: 30 }), fc.nat(3), (sequence, start) => {
        const { actor, emitted } = begun();
        if (start > 0) actor.send(events.htlcOffered);
        for (const event of sequence) actor.send(event);
        const decided = emitted.map(({ type }) => type).filter((type) => type.endsWith('Incoming'));
        // A failure may be followed by a preimage, which is the better end; never the other way round.
        const firstPreimage = decided.indexOf('fulfillIncoming');
        if (taken('fulfilled', firstPreimage >= 0)) expect(decided.slice(firstPreimage)).not.toContain('failIncoming');
        expect(emitted.filter(({ type }) => type === 'offerHtlc')).toHaveLength(1);
        const state = String(actor.getSnapshot().value) as CircuitState;
        if (taken('settled', state === 'settled')) expect(decided).toContain('fulfillIncoming');
      }),
      { numRuns: 300 },
    );
    expectEnough();
  });

  it('leaves nothing live once both its HTLCs have ended, in whatever order, and tells a loss from a failure', async () => {
    const outgoingEnds = fc.constantFrom('htlcFulfilled', 'htlcFailed', 'htlcMalformed', 'htlcTimedOut');
    await fc.assert(
      fc.property(outgoingEnds, fc.boolean(), fc.boolean(), fc.boolean(), (outgoingEnd, isPaidIn, isFirst, repeats) => {
        const { actor, emitted } = begun();
        actor.send(events.htlcOffered);
        const isPaidOut = outgoingEnd === 'htlcFulfilled';
        // Who has not given the preimage is not paid.
        const incomingEnd = isPaidIn && isPaidOut && !isFirst ? 'htlcPaid' : 'htlcUnpaid';
        for (const name of isFirst ? ([incomingEnd, outgoingEnd] as const) : ([outgoingEnd, incomingEnd] as const)) {
          actor.send(events[name]);
          if (repeats) actor.send(events[name === 'htlcFulfilled' ? name : 'htlcReceived']);
        }
        const state = String(actor.getSnapshot().value);
        if (!isPaidOut) expect(state).toBe('failed');
        else expect(state).toBe(incomingEnd === 'htlcPaid' ? 'settled' : 'lost');
        if (!repeats) expect(emitted.map(({ type }) => type)).not.toContain('unexpected');
      }),
    );
  });
});
