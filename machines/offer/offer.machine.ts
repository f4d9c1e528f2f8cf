import { setup, type StateValueFrom } from 'xstate';
import { peerText, type PeerText } from '../../protocols/wire/peer-text.ts';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { OfferData, OfferEffect, OfferEvent } from './offer.ts';

const { step, always, reportUnexpected } = stepsOf<OfferData, OfferEffect, OfferEvent>();

const refuse = (reason: PeerText) => always(() => ({ effects: [{ type: 'refuse', reason }] }));

/** An offer is a code that can be paid again and again. Each payer asks for an invoice of its own (BOLT 12, "Offers"). */
export const offerMachine = setup({
  types: {
    context: {} as ActorContext<OfferData, OfferEffect>,
    events: {} as OfferEvent,
    input: {} as ActorContext<OfferData, OfferEffect>,
    tags: {} as 'finished',
  },
  guards: {
    isSingleUse: ({ context }) => context.data.isSingleUse,
  },
  actions: {
    invoice: always(() => ({ effects: [{ type: 'invoice' }] })),
    refuseUsed: refuse(peerText`the offer could be paid once, and is paid`),
    refuseDisabled: refuse(peerText`the offer is no longer available`),
    refuseExpired: refuse(peerText`the offer has expired`),
    countPayment: step('paid', ({ uses, receivedMsat }, { amountMsat }) => ({
      data: { uses: uses + 1, receivedMsat: receivedMsat + amountMsat },
    })),
    takeBack: step('takenBack', ({ uses, receivedMsat }, { amountMsat, isAll }) => ({
      data: { uses: isAll ? uses - 1 : uses, receivedMsat: receivedMsat - amountMsat },
    })),
    withdrawInvoices: always(() => ({ effects: [{ type: 'withdrawInvoices' }] })),
    reportUnexpected,
  },
}).createMachine({
  id: 'offer',
  description: 'An offer of this node: a code for which payers ask for invoices.',
  context: ({ input }) => input,
  initial: 'active',
  on: {
    takenBack: { actions: 'takeBack' },
    disable: {},
    expire: {},
    '*': { actions: 'reportUnexpected' },
  },
  states: {
    active: {
      description:
        'Each valid invoice request gets an invoice, even for a single-use offer, where the first payment wins. ' +
        '(BOLT 12, "Requirements for Invoice Requests")',
      on: {
        requested: { actions: 'invoice' },
        paid: [
          { guard: 'isSingleUse', target: 'used', actions: ['countPayment', 'withdrawInvoices'] },
          { actions: 'countPayment' },
        ],
        disable: { target: 'disabled', actions: 'withdrawInvoices' },
        expire: 'expired',
      },
    },
    used: {
      description: 'A single-use offer is paid. Its other invoices were canceled in the same turn.',
      tags: ['finished'],
      on: { requested: { actions: 'refuseUsed' } },
    },
    disabled: {
      description: 'The owner has withdrawn the offer, and with it the invoices that were not paid.',
      tags: ['finished'],
      on: { requested: { actions: 'refuseDisabled' } },
    },
    expired: {
      description:
        'The offer has expired, and its invoices with it. A payment whose first part came in time is still ' +
        'accepted. ' +
        '(BOLT 12, "Requirements For Offers")',
      tags: ['finished'],
      on: {
        requested: { actions: 'refuseExpired' },
        paid: [
          { guard: 'isSingleUse', target: 'used', actions: ['countPayment', 'withdrawInvoices'] },
          { actions: 'countPayment' },
        ],
      },
    },
  },
});

export type OfferState = StateValueFrom<typeof offerMachine>;
