/** The charts of an order and of a just-in-time sale share these actions, and the states of a channel that exists. */
import { setup } from 'xstate';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import {
  BUDGET_PERIOD_MS,
  CLOSE_PATIENCE_MS,
  ORDER_PATIENCE_MS,
  type SaleData,
  type SaleEffect,
  type SaleEvent,
} from './sale.ts';

const { step, always, reportUnexpected } = stepsOf<SaleData, SaleEffect, SaleEvent>();

const PROBLEMS = {
  timedOut: 'the channel could not be opened in time',
  paymentCanceled: 'the payment was canceled',
  interrupted: 'the opening was interrupted',
};

export const saleSetup = setup({
  types: {
    context: {} as ActorContext<SaleData, SaleEffect>,
    events: {} as SaleEvent,
    input: {} as ActorContext<SaleData, SaleEffect>,
    tags: {} as 'finished',
  },
  guards: {
    isPaidInFull: ({ context, event }) =>
      event.type === 'partEnded' && event.isPaid && context.data.parts?.unpaid === 1,
    isLastPart: ({ context }) => context.data.parts?.inFlight === 1,
  },
  actions: {
    startWaiting: step('paymentHeld', (_data, { nowMs }) => ({ data: { deadlineMs: nowMs + ORDER_PATIENCE_MS } })),
    noteChannel: step('open', ({ attempts }, { channelIndex }) => ({ data: { channelIndex, attempts: attempts + 1 } })),
    forgetChannel: always(() => ({
      data: { channelIndex: undefined, costSat: 0n, fundingFeeSat: undefined, riskSat: 0n },
    })),
    noteCost: step('accepted', (_data, { costSat, fundingFeeSat, riskSat }) => ({
      data: { costSat, fundingFeeSat, riskSat },
    })),
    noteLaterCosts: step('costsChanged', ({ costs = [] }, { nowMs, childFeeSat, closeFeesSat, lostSat }) => {
      const oldest = costs.findLastIndex(({ atMs }) => atMs <= nowMs - BUDGET_PERIOD_MS);
      return {
        data: { costs: [...costs.slice(Math.max(oldest, 0)), { atMs: nowMs, childFeeSat, closeFeesSat, lostSat }] },
      };
    }),
    noteFunding: step('funded', (_data, { funding }) => ({ data: { funding } })),
    noteParts: step('forward', (_data, { paymentHash, feeMsat, numParts, riskSat }) => ({
      data: { paymentHash, feeMsat, riskSat, parts: { inFlight: numParts, unpaid: numParts } },
    })),
    countPart: step('partEnded', ({ parts }, { isPaid }) =>
      parts ? { data: { parts: { inFlight: parts.inFlight - 1, unpaid: parts.unpaid - Number(isPaid) } } } : {},
    ),
    notePaid: step(['partEnded', 'paymentSettled'], (_data, { nowMs }) => ({ data: { paidAtMs: nowMs } })),
    noteProblem: step(['refused', 'timedOut', 'paymentCanceled', 'interrupted'], (_data, event) => ({
      data: { endedAtMs: event.nowMs, problem: event.type === 'refused' ? event.problem : PROBLEMS[event.type] },
    })),
    noteEnd: step('channelClosed', (_data, { nowMs }) => ({ data: { endedAtMs: nowMs } })),
    refund: always(() => ({ effects: [{ type: 'refund' }] })),
    close: step(['timedOut', 'paymentCanceled'], (_data, { nowMs }) => ({
      data: { deadlineMs: nowMs + CLOSE_PATIENCE_MS, problem: 'the channel was never paid for' },
      effects: [{ type: 'close' }],
    })),
    forceClose: step('timedOut', (_data, { nowMs }) => ({
      data: { deadlineMs: nowMs + CLOSE_PATIENCE_MS },
      effects: [{ type: 'forceClose' }],
    })),
    reportUnexpected,
  },
});

export const channelClosed = { target: 'closed', actions: 'noteEnd' } as const;

/** The lease is `channel_expiry_blocks` in bLIP 51, and `min_lifetime` in bLIP 52. */
export const soldStates = {
  leased: {
    description: 'The channel is paid for. This node has promised to keep it open until the lease ends.',
    on: { leaseEnded: 'leaseOver', channelClosed },
  },
  leaseOver: {
    description: 'The lease has ended. The channel stays open until one side closes it.',
    on: { channelClosed },
  },
  reclaiming: {
    description:
      'The channel was never paid for, so this node closes it to get its capital back. After a day without the ' +
      "buyer's help, it closes by force.",
    on: { timedOut: { actions: 'forceClose' }, channelClosed },
  },
  closed: {
    description: 'The channel is closed, and its capacity is on offer again.',
    tags: 'finished',
  },
} as const;
