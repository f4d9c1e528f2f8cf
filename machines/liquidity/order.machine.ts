import type { StateValueFrom } from 'xstate';
import { saleSetup, soldStates } from './sale-setup.ts';

const refund = { target: 'refunded', actions: ['forgetChannel', 'noteProblem', 'refund'] } as const;

/** An LSP runs this chart for each channel that a buyer orders and pays in advance (bLIP 51, "4.1 Channel Open"). */
export const orderMachine = saleSetup.createMachine({
  id: 'order',
  description:
    'A channel that a buyer orders from this node. The payment is held until the channel is funded, and refunded ' +
    'if that fails.',
  context: ({ input }) => input,
  initial: 'awaitingPayment',
  on: { costsChanged: { actions: 'noteLaterCosts' }, '*': { actions: 'reportUnexpected' } },
  states: {
    awaitingPayment: {
      description: 'The buyer has a hold invoice. No capital is set aside yet.',
      on: { paymentHeld: { target: 'queued', actions: 'startWaiting' }, timedOut: 'expired' },
    },
    queued: {
      description:
        'The payment is held. The order waits for its buyer to be connected, and for other orders that can share ' +
        'its funding transaction.',
      on: {
        open: { target: 'opening', actions: 'noteChannel' },
        refused: refund,
        timedOut: refund,
        paymentCanceled: refund,
      },
    },
    opening: {
      description:
        'The buyer has to accept the channel and sign. If another buyer of the batch does not, this order is ' +
        'queued again.',
      on: {
        accepted: { actions: 'noteCost' },
        funded: { target: 'settling', actions: 'noteFunding' },
        interrupted: { target: 'queued', actions: 'forgetChannel' },
        refused: refund,
      },
    },
    settling: {
      description: 'The channel is funded, so this node settles the payment.',
      on: {
        paymentSettled: { target: 'leased', actions: 'notePaid' },
        paymentCanceled: { target: 'reclaiming', actions: 'close' },
      },
    },
    ...soldStates,
    refunded: {
      description: 'No channel was opened, and the payment went back to its payer.',
      tags: 'finished',
    },
    expired: {
      description: 'Nobody paid the invoice in time. The order is deleted.',
      tags: 'finished',
    },
  },
});

export type OrderState = StateValueFrom<typeof orderMachine>;
