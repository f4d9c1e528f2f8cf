import { setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { StreamPayeeData, StreamPayeeEffect, StreamPayeeEvent } from './stream-payee.ts';

const { step, always, reportUnexpected } = stepsOf<StreamPayeeData, StreamPayeeEffect, StreamPayeeEvent>();

/**
 * The payee's statechart for a stream channel. Individual payments do not go through the statechart, because thousands
 * can arrive per second. The accounting for payments is in `machines/credit/meter.ts`.
 */
export const streamPayeeMachine = setup({
  types: {
    context: {} as ActorContext<StreamPayeeData, StreamPayeeEffect>,
    events: {} as StreamPayeeEvent,
    input: {} as ActorContext<StreamPayeeData, StreamPayeeEffect>,
  },
  guards: {
    isAsked: ({ context: { data } }) => data.reason !== undefined,
  },
  actions: {
    noteReason: step('close', (_data, { reason }) => ({ data: { reason } })),
    noteSpend: step(['closed', 'refunded'], (_data, { height: spentHeight }) => ({ data: { spentHeight } })),
    forgetSpend: always(() => ({ data: { spentHeight: undefined } })),
    reportLoss: always(() => ({ effects: [{ type: 'lost' }] })),
    reportChance: always(() => ({ effects: [{ type: 'regained' }] })),
    reportUnexpected,
  },
}).createMachine({
  id: 'streamPayee',
  description: 'A stream channel as its payee sees it: when it closes, and whether the money arrives.',
  context: ({ input }) => input,
  initial: 'funding',
  on: { '*': { actions: 'reportUnexpected' } },
  states: {
    funding: {
      description: 'The funding transaction is unconfirmed. By default, no payments are accepted yet.',
      on: {
        confirmed: [{ guard: 'isAsked', target: 'closing' }, { target: 'open' }],
        timedOut: { target: 'void' },
        close: { actions: 'noteReason' },
      },
    },
    open: {
      description: 'The payer pays by signing a growing total. This node can claim the latest total at any time.',
      on: {
        unconfirmed: { target: 'funding' },
        close: { target: 'closing', actions: 'noteReason' },
        // The payer's refund confirmed before we started to close. Either we had earned nothing, or this node was
        // offline until the channel expired.
        refunded: { target: 'lost', actions: ['noteSpend', 'reportLoss'] },
      },
    },
    closing: {
      description:
        'The node claims the amount paid, with a fee that rises towards the expiry. Many channels share a ' +
        'transaction.',
      on: {
        close: {},
        unconfirmed: { target: 'funding' },
        closed: { target: 'closing', actions: 'noteSpend' },
        unspent: { target: 'closing', actions: 'forgetSpend' },
        refunded: { target: 'lost', actions: ['noteSpend', 'reportLoss'] },
        buried: { target: 'settled' },
      },
    },
    lost: {
      description: 'The payer’s refund confirmed first. Unless a reorg removes it, nothing can be claimed any more.',
      on: {
        unspent: { target: 'closing', actions: ['forgetSpend', 'reportChance'] },
        buried: { target: 'refunded' },
      },
    },
    settled: { description: 'The amount paid is in the wallet.', type: 'final' },
    refunded: { description: 'The payer has reclaimed the whole capacity.', type: 'final' },
    void: { description: 'The funding transaction did not confirm in time.', type: 'final' },
  },
});

export type StreamPayeeState = StateValueFrom<typeof streamPayeeMachine>;
