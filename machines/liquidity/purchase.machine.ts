import { setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext, type Unexpected } from '../payment/stepping.ts';
import type { PurchaseData, PurchaseEvent } from './purchase.ts';

const { step, always } = stepsOf<PurchaseData, Unexpected, PurchaseEvent>();

/** The LSP's channel must confirm within about a day of the payment. */
export const DELIVERY_BLOCKS = 144;

const opened = { target: 'confirming', actions: 'noteChannel' } as const;
const late = { target: 'overdue', actions: 'noteProblem' } as const;
const broken = { target: 'cheated', actions: 'noteProblem' } as const;
const confirmed = { target: 'leased', actions: 'forgetProblem' } as const;
/** Once the LSP has settled the payment, we ignore its claim to have refunded it. */
const refunded = { guard: 'isUnpaid', target: 'refunded', actions: 'forgetChannel' } as const;

/** The events are facts about payment, channel and chain. They may come again, and a state ignores those that it has no use for. */
export const purchaseMachine = setup({
  types: {
    context: {} as ActorContext<PurchaseData, Unexpected>,
    events: {} as PurchaseEvent,
    input: {} as ActorContext<PurchaseData, Unexpected>,
    tags: {} as 'finished',
  },
  guards: {
    isOrder: ({ context }) => context.data.kind === 'order',
    isAutomatic: ({ context }) => context.data.isAutomatic,
    isUnpaid: ({ context }) => context.data.paidMs === undefined,
  },
  actions: {
    setDeadline: step(['paymentSent', 'paid'], (_, { height }) => ({
      data: { dueHeight: height + DELIVERY_BLOCKS, problem: undefined },
    })),
    notePayment: step('paid', (_, { feePaidMsat, nowMs }) => ({ data: { feePaidMsat, paidMs: nowMs } })),
    reserveFee: step('partHeld', (_, { channelIndex }) => ({ data: { channelIndex } })),
    noteChannel: step('opened', ({ leaseBlocks, capacitySat }, { channelIndex, channelId, height, ...real }) => ({
      data: {
        channelIndex,
        channelId,
        capacitySat: capacitySat ?? real.capacitySat,
        leaseEndHeight: height + leaseBlocks,
      },
    })),
    forgetChannel: always(() => ({
      data: { channelIndex: undefined, channelId: undefined, leaseEndHeight: undefined },
    })),
    noteRisk: step('riskChanged', (_, { atRiskMsat }) => ({ data: { atRiskMsat } })),
    noteProblem: step(['paymentFailed', 'late', 'broken'], (_, { problem }) => ({ data: { problem } })),
    forgetProblem: always(() => ({ data: { problem: undefined } })),
  },
}).createMachine({
  id: 'liquidity-purchase',
  description: 'This node buys a channel from an LSP: by an order as in bLIP 51, or just in time as in bLIP 52.',
  context: ({ input }) => input,
  initial: 'agreed',
  on: { paid: { actions: 'notePayment' }, riskChanged: { actions: 'noteRisk' } },
  states: {
    agreed: {
      description: "The LSP has quoted a price within the owner's limits. A purchase is never stored in this state.",
      always: [{ guard: 'isOrder', target: 'ordered' }, { target: 'offered' }],
    },
    ordered: {
      description: 'The order waits for its payment, which any wallet may make.',
      on: {
        paymentSent: { target: 'paying', actions: 'setDeadline' },
        paid: { target: 'paid', actions: ['notePayment', 'setDeadline'] },
        refunded,
        lapsed: 'unpaid',
      },
    },
    paying: {
      description: 'The payment is in flight. An honest LSP holds it until the funding transaction is broadcast.',
      on: {
        paid: { target: 'paid', actions: 'notePayment' },
        paymentFailed: [
          { guard: 'isAutomatic', target: 'unpaid', actions: 'noteProblem' },
          { target: 'ordered', actions: 'noteProblem' },
        ],
        opened,
        refunded,
        late,
      },
    },
    offered: {
      description:
        'An invoice has a route hint for a channel that does not exist yet. The LSP may open one zero-conf channel for it.',
      on: { partHeld: { target: 'receiving', actions: 'reserveFee' }, lapsed: 'unpaid' },
    },
    receiving: {
      description:
        'Parts of the payment have come over the new channel. The fee is set aside in the budget, and no other invoice pays for that channel.',
      on: {
        paid: { target: 'paid', actions: ['notePayment', 'setDeadline'] },
        partsFailed: { target: 'offered', actions: 'forgetChannel' },
      },
    },
    paid: { description: 'The LSP is paid, and owes the channel.', on: { opened, late } },
    confirming: {
      description:
        'The channel waits for its confirmations. A just-in-time channel is used meanwhile, up to the amount that the owner trusts LSPs with.',
      on: { opened: { actions: 'noteChannel' }, confirmed, refunded, late, broken, released: 'ended' },
    },
    overdue: {
      description:
        'No channel has confirmed within a day, or its funding transaction has left the mempool. The owner gets an alarm, and the node avoids the LSP.',
      on: { opened: { actions: 'noteChannel' }, confirmed, refunded, broken },
    },
    leased: {
      description: 'The channel has confirmed, and the LSP has promised to keep it open.',
      on: { released: 'ended', broken },
    },
    ended: { description: 'The lease has run out, or this node has closed the channel.', tags: ['finished'] },
    refunded: { description: 'The LSP opened no channel, and refunded the payment.', tags: ['finished'] },
    unpaid: {
      description: 'Nobody paid in time, or the payment needed no new channel. Nothing was bought.',
      tags: ['finished'],
    },
    cheated: {
      description:
        'The channel never confirmed, or the LSP closed or shrank it within the lease. The node does not choose that LSP again automatically.',
      tags: ['finished'],
    },
  },
});

export type PurchaseState = Exclude<StateValueFrom<typeof purchaseMachine>, 'agreed'>;
