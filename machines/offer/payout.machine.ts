import { equals } from 'uint8arrays';
import { setup, type StateValueFrom } from 'xstate';
import { peerText, type PeerText } from '../../protocols/wire/peer-text.ts';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { PayoutData, PayoutEffect, PayoutEvent } from './payout.ts';

const { step, always, reportUnexpected } = stepsOf<PayoutData, PayoutEffect, PayoutEvent>();

/** Each failed payment stays on disk, so whoever has the code may cause only so many. */
export const MAX_PAYOUT_TRIES = 20;

const refuse = (reason: PeerText) => always(() => ({ effects: [{ type: 'refuse', reason }] }));

/**
 * A payout is an invoice request without an offer, which other nodes call a refund: this node pays the first invoice
 * that comes for it (BOLT 12, "Payment Flow Scenarios"). The turn that begins a payment also writes the payout's state,
 * so no crash lets a second invoice through.
 */
export const payoutMachine = setup({
  types: {
    context: {} as ActorContext<PayoutData, PayoutEffect>,
    events: {} as PayoutEvent,
    input: {} as ActorContext<PayoutData, PayoutEffect>,
    tags: {} as 'finished',
  },
  guards: {
    isRepeated: ({ context: { data }, event }) =>
      event.type === 'invoiced' && data.paymentHash !== undefined && equals(data.paymentHash, event.paymentHash),
    wasLastTry: ({ context }) => context.data.tries >= MAX_PAYOUT_TRIES,
  },
  actions: {
    pay: step('invoiced', ({ tries }, { paymentHash }) => ({
      data: { paymentHash, tries: tries + 1, problem: undefined },
      effects: [{ type: 'pay' }],
    })),
    forgetPayment: always(() => ({ data: { paymentHash: undefined } })),
    noteFailure: step(['failed', 'notBegun'], (_, { problem }) => ({
      data: { problem },
      effects: [{ type: 'reportFailure' }],
    })),
    refuseBusy: refuse(peerText`another invoice for this request is being paid`),
    refusePaid: refuse(peerText`another invoice for this request is paid`),
    refuseCanceled: refuse(peerText`the request is no longer available`),
    refuseExpired: refuse(peerText`the request has expired`),
    reportUnexpected,
  },
}).createMachine({
  id: 'payout',
  description: 'An invoice request without an offer. This node pays one invoice for it, and never a second one.',
  context: ({ input }) => input,
  initial: 'open',
  on: { cancel: {}, expire: {}, failed: {}, '*': { actions: 'reportUnexpected' } },
  states: {
    open: {
      description:
        'Whoever has the code may send an invoice. A payment that seemed to have failed may yet be settled on chain. ' +
        '(BOLT 12, "Payment Flow Scenarios")',
      on: { invoiced: { target: 'paying', actions: 'pay' }, paid: 'paid', cancel: 'canceled', expire: 'expired' },
    },
    paying: {
      description: 'The payment of an invoice is in flight. Other invoices are refused until it has failed.',
      on: {
        invoiced: [{ guard: 'isRepeated' }, { actions: 'refuseBusy' }],
        paid: 'paid',
        failed: [
          { guard: 'wasLastTry', target: 'canceled', actions: 'noteFailure' },
          { target: 'open', actions: 'noteFailure' },
        ],
        notBegun: [
          { guard: 'wasLastTry', target: 'canceled', actions: ['forgetPayment', 'noteFailure'] },
          { target: 'open', actions: ['forgetPayment', 'noteFailure'] },
        ],
        cancel: 'canceling',
      },
    },
    canceling: {
      description: 'The owner has canceled the payout, but a payment in flight cannot be recalled.',
      on: {
        invoiced: [{ guard: 'isRepeated' }, { actions: 'refuseCanceled' }],
        paid: 'paid',
        failed: { target: 'canceled', actions: 'noteFailure' },
      },
    },
    paid: {
      description: 'One invoice is paid.',
      tags: ['finished'],
      on: { invoiced: [{ guard: 'isRepeated' }, { actions: 'refusePaid' }], paid: {} },
    },
    canceled: {
      description: 'The owner has canceled the payout, or too many payments have failed.',
      tags: ['finished'],
      on: { invoiced: { actions: 'refuseCanceled' }, paid: 'paid' },
    },
    expired: {
      description: 'Nobody was paid before the expiry.',
      tags: ['finished'],
      on: { invoiced: { actions: 'refuseExpired' }, paid: 'paid' },
    },
  },
});

export type PayoutState = StateValueFrom<typeof payoutMachine>;
