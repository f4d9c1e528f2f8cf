/**
 * Invariants of forwards, payments and invoices. A running node checks invariant 1 in each turn: see `invariants.ts`.
 *
 * 1. [checked] We fail an incoming HTLC only after its outgoing HTLC has ended without a preimage. The outgoing HTLC
 *    must be irrevocably failed, withdrawn before it was signed, or resolved on chain with enough confirmations. There
 *    is one exception: the outgoing channel is closing, and the incoming HTLC expires within `GIVE_UP_BLOCKS`.
 * 2. We offer an outgoing HTLC only after the incoming HTLC is irrevocably committed. The incoming HTLC must cover the
 *    outgoing amount, our fee and our `cltv_expiry_delta`.
 * 3. When we learn a preimage, we pass it to the incoming channel in the same turn. Both changes are written in one
 *    database transaction.
 * 4. A payment counts as failed only when none of its HTLCs is in flight. It counts as succeeded only when we have the
 *    preimage.
 * 5. We fulfill an invoice's parts only when they add up to the invoice amount, and we then fulfill every part.
 */
import { not, setup, type StateValueFrom } from 'xstate';
import { failureFromMalformed } from '../../protocols/onion/failures.ts';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { CircuitData, CircuitEffect, CircuitEvent, CircuitFailure } from './circuit.ts';
import { channelFailure, forwardingFailure } from './rules.ts';

const { step, always, reportUnexpected } = stepsOf<CircuitData, CircuitEffect, CircuitEvent>();

type EventOf<T extends CircuitEvent['type']> = Extract<CircuitEvent, { type: T }>;

/**
 * Returns why we reject a forward, or undefined. If the incoming peer has reached a jamming limit, we return the same
 * failure as if the outgoing channel were full.
 */
function refusal({ incoming, outgoing }: CircuitData, event: EventOf<'forward'>): CircuitFailure | undefined {
  const { channel, blockHeight, pathKey, admission } = event;
  const failure = forwardingFailure(incoming, outgoing, channel, blockHeight, pathKey !== undefined);
  if (failure !== undefined) return { by: 'us', failure };
  if (channel === undefined || admission === 'pass' || admission === 'wait') return undefined;
  return { by: 'us', failure: channelFailure(channel.channelUpdate), limit: admission };
}

const fail = (failure: CircuitFailure, attribution?: Uint8Array) => ({
  data: { failure },
  effects: [{ type: 'failIncoming', failure, attribution } as const],
});

const known = (paymentPreimage: Uint8Array) => ({ paymentPreimage, failure: undefined });

/**
 * Relays the outgoing HTLC's failure to the incoming HTLC. If the peer reported a malformed onion, we create the error
 * packet on its behalf (BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and
 * update_fail_malformed_htlc").
 */
function failAsDownstream({ removal }: EventOf<'htlcFailed'>) {
  if (removal.kind === 'failed') return fail({ by: 'downstream', reason: removal.reason }, removal.attribution);
  return fail({ by: 'us', failure: failureFromMalformed(removal.failureCode, removal.sha256OfOnion) });
}

/**
 * Creates our own failure when the outgoing HTLC ended without an error from downstream. There are two cases:
 * - The HTLC timed out on chain (BOLT 5, "HTLC Output Handling").
 * - The HTLC was withdrawn, because the peer disconnected before we sent `commitment_signed`
 *   (BOLT 2, "Message Retransmission").
 */
function ownFailure({ code, channelUpdate }: EventOf<'htlcReturned'>): CircuitFailure {
  return { by: 'us', failure: code === 'permanent_channel_failure' ? { type: code } : channelFailure(channelUpdate) };
}

/**
 * A circuit links an incoming HTLC to its outgoing HTLC, so that both are resolved once and with the same outcome. Each
 * forward has its own actor.
 */
export const forwardingMachine = setup({
  types: {
    context: {} as ActorContext<CircuitData, CircuitEffect>,
    events: {} as CircuitEvent,
    input: {} as ActorContext<CircuitData, CircuitEffect>,
    tags: {} as 'finished',
  },
  guards: {
    breaksRule: ({ context, event }) => event.type === 'forward' && refusal(context.data, event) !== undefined,
    mustWait: ({ event }) => event.type === 'forward' && event.admission === 'wait',
    mayWait: ({ event }) => event.type === 'htlcReturned' && event.mayWait === true,
    isPaid: ({ event }) => event.type === 'htlcEnded' && event.isPaid,
  },
  actions: {
    refuse: step('forward', (data, event) => {
      const failure = refusal(data, event);
      return failure === undefined ? {} : fail(failure);
    }),
    noteChannel: step('forward', ({ outgoing }, { channel }) =>
      channel === undefined || channel.channelIndex === outgoing.channelIndex
        ? {}
        : { data: { outgoing: { ...outgoing, channelIndex: channel.channelIndex } } },
    ),
    offer: step(
      'forward',
      ({ outgoing: { amountMsat, cltvExpiry } }, { channel, onionRoutingPacket, pathKey, extraFeeMsat }) =>
        channel === undefined
          ? {}
          : {
              effects: [
                {
                  type: 'offerHtlc',
                  channelIndex: channel.channelIndex,
                  amountMsat,
                  cltvExpiry,
                  onionRoutingPacket,
                  pathKey,
                  extraFeeMsat,
                },
              ],
            },
    ),
    deductFee: step('forward', ({ outgoing }, { extraFeeMsat = 0n }) => ({
      data: { outgoing: { ...outgoing, amountMsat: outgoing.amountMsat - extraFeeMsat } },
    })),
    failHeld: step('noChannel', (_data, { failure }) => fail({ by: 'us', failure })),
    failForHook: step('hookFailed', (_data, { failure }) => fail(failure)),
    settleForHook: step('hookSettled', ({ outgoing }, { paymentPreimage }) => ({
      data: { ...known(paymentPreimage), outgoing: { ...outgoing, channelIndex: undefined } },
      effects: [{ type: 'fulfillIncoming', paymentPreimage }],
    })),
    noteOffered: step('htlcOffered', ({ outgoing }, { id }) => ({ data: { outgoing: { ...outgoing, id } } })),
    forgetOffered: always(({ outgoing }) => ({ data: { outgoing: { ...outgoing, id: undefined } } })),
    failTemporarily: step('htlcRefused', (_data, { channelUpdate }) =>
      fail({ by: 'us', failure: channelFailure(channelUpdate) }),
    ),
    passFailureBack: step('htlcFailed', (_data, event) => failAsDownstream(event)),
    failReturned: step('htlcReturned', ({ outgoing }, event) => {
      const failed = fail(ownFailure(event));
      if (event.code === 'permanent_channel_failure') return failed;
      // Forget the id of the withdrawn HTLC, since the channel will assign that id to its next HTLC.
      return { ...failed, data: { ...failed.data, outgoing: { ...outgoing, id: undefined } } };
    }),
    giveUp: always(() => fail({ by: 'us', failure: { type: 'permanent_channel_failure' } })),
    notePreimage: step('htlcFulfilled', (_data, { paymentPreimage }) => ({ data: known(paymentPreimage) })),
    passPreimageBack: step('htlcFulfilled', (_data, { paymentPreimage, attribution, fulfillmentPayload }) => ({
      data: known(paymentPreimage),
      effects: [{ type: 'fulfillIncoming', paymentPreimage, attribution, fulfillmentPayload }],
    })),
    fulfillAgain: always(({ paymentPreimage }) =>
      paymentPreimage === undefined ? {} : { effects: [{ type: 'fulfillIncoming', paymentPreimage }] },
    ),
    failAgain: always(({ failure }) => (failure === undefined ? {} : { effects: [{ type: 'failIncoming', failure }] })),
    reportUnexpected,
  },
}).createMachine({
  id: 'forwarding',
  description:
    'A forwarded payment: an incoming HTLC, and the outgoing one that this node offers for it. Both should be ' +
    'fulfilled, or both failed.',
  context: ({ input }) => input,
  initial: 'received',
  on: { '*': { actions: 'reportUnexpected' } },
  states: {
    received: {
      description:
        'The incoming HTLC is irrevocably committed. This node has not offered an outgoing one yet. ' +
        '(BOLT 2, "Forwarding HTLCs")',
      on: {
        forward: [
          { guard: 'breaksRule', target: 'failing', actions: ['noteChannel', 'refuse'] },
          { guard: 'mustWait', target: 'waiting', actions: 'noteChannel' },
          { target: 'offering', actions: ['noteChannel', 'offer'] },
        ],
        hold: 'held',
        intercept: 'intercepted',
        htlcRefused: { target: 'failing', actions: 'failTemporarily' },
      },
    },
    intercepted: {
      description:
        "A hook, which is a program of the node's owner, resumes, fails or settles the forward. Without an answer, " +
        'the forward fails 20 blocks before the incoming HTLC expires. (BOLT 2, "Forwarding HTLCs")',
      on: {
        resume: 'received',
        hookSettled: { target: 'settling', actions: 'settleForHook' },
        hookFailed: { target: 'failing', actions: 'failForHook' },
        htlcReceived: {},
        htlcEnded: 'failed',
      },
    },
    offering: {
      description:
        'This node asks the outgoing channel for an HTLC. It answers at once. If it refuses, another channel to the ' +
        'same peer is asked. (BOLT 2, "Adding an HTLC: update_add_htlc")',
      on: {
        htlcReceived: {},
        htlcOffered: { target: 'offered', actions: 'noteOffered' },
        channelRefused: 'received',
        htlcRefused: { target: 'failing', actions: 'failTemporarily' },
      },
    },
    waiting: {
      description:
        'The forward waits for up to 30 seconds. The incoming peer has used up its share of the outgoing channel, ' +
        'that channel is full or quiescent, the fee reserve has no room, or a peer has not reconnected since the ' +
        'restart. ' +
        '(BOLT 2, "Forwarding HTLCs")',
      on: {
        forward: [
          { guard: 'breaksRule', target: 'failing', actions: ['noteChannel', 'refuse'] },
          { guard: 'mustWait', actions: 'noteChannel' },
          { target: 'offering', actions: ['noteChannel', 'offer'] },
        ],
        htlcReceived: {},
        htlcRefused: { target: 'failing', actions: 'failTemporarily' },
        htlcEnded: 'failed',
      },
    },
    held: {
      description:
        'The next node buys a channel with this payment. The forward waits for the other parts and for that channel, ' +
        'for 90 seconds at most, as bLIP 52 has it. (BOLT 2, "Forwarding HTLCs")',
      on: {
        forward: [
          { guard: 'breaksRule', target: 'failing', actions: 'refuse' },
          { target: 'offering', actions: ['noteChannel', 'deductFee', 'offer'] },
        ],
        noChannel: { target: 'failing', actions: 'failHeld' },
        htlcReceived: {},
        htlcEnded: 'failed',
      },
    },
    offered: {
      description:
        'The outgoing HTLC is pending. This node must not settle the incoming one before it. ' +
        '(BOLT 2, "Forwarding HTLCs")',
      on: {
        htlcReceived: {},
        htlcFulfilled: { target: 'settling', actions: 'passPreimageBack' },
        htlcFailed: { target: 'failing', actions: 'passFailureBack' },
        htlcReturned: [
          { guard: 'mayWait', target: 'waiting', actions: 'forgetOffered' },
          { target: 'failing', actions: 'failReturned' },
        ],
        // The incoming HTLC is about to expire, and we cannot claim an expired HTLC anyway. Fail it now, to avoid a
        // force close of the incoming channel.
        incomingExpires: { target: 'failing', actions: 'giveUp' },
        htlcEnded: { guard: not('isPaid'), target: 'stranded' },
      },
    },
    settling: {
      description: 'The preimage is known. This node fulfills the incoming HTLC with it. (BOLT 2, "Forwarding HTLCs")',
      on: {
        htlcReceived: { actions: 'fulfillAgain' },
        htlcFulfilled: {},
        htlcFailed: {},
        htlcReturned: {},
        htlcEnded: [{ guard: 'isPaid', target: 'settled' }, { target: 'lost' }],
      },
    },
    failing: {
      description:
        'The outgoing HTLC failed or was never offered, so this node fails the incoming one. If a very deep reorg ' +
        'still reveals the preimage, this node uses it. ' +
        '(BOLT 2, "Forwarding HTLCs")',
      on: {
        htlcReceived: { actions: 'failAgain' },
        htlcFulfilled: { target: 'settling', actions: 'passPreimageBack' },
        htlcFailed: {},
        htlcReturned: {},
        htlcEnded: 'failed',
      },
    },
    stranded: {
      description:
        'The incoming HTLC was lost on chain while the outgoing one is pending. If the outgoing one is fulfilled, ' +
        'this node loses the amount. ' +
        '(BOLT 2, "cltv_expiry_delta Selection")',
      on: {
        htlcReceived: {},
        htlcFulfilled: { target: 'lost', actions: 'notePreimage' },
        htlcFailed: 'failed',
        htlcReturned: 'failed',
        htlcEnded: {},
      },
    },
    settled: {
      description:
        'Both HTLCs are fulfilled, or a hook has settled the incoming one. This node earned the fee. ' +
        '(BOLT 2, "Normal Operation")',
      tags: ['finished'],
      on: { htlcFulfilled: {} },
    },
    failed: {
      description:
        'Neither HTLC is fulfilled, so nobody was paid. Only a very deep reorg could change that. ' +
        '(BOLT 2, "Normal Operation")',
      tags: ['finished'],
      on: { htlcFulfilled: { target: 'lost', actions: 'notePreimage' } },
    },
    lost: {
      description:
        'The outgoing HTLC was fulfilled and the incoming one was not. This node lost the amount. ' +
        '(BOLT 2, "cltv_expiry_delta Selection")',
      tags: ['finished'],
      on: { htlcFulfilled: {} },
    },
  },
});

export type CircuitState = StateValueFrom<typeof forwardingMachine>;
