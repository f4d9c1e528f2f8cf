import { setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { CreditData, CreditEffect, CreditEvent } from './credit.ts';

const { step, always, reportUnexpected } = stepsOf<CreditData, CreditEffect, CreditEvent>();

/**
 * A credit is paid back once for each return invoice that its payer gives. What requests spend is no event here but
 * arithmetic (`machines/credit/meter.ts`), since thousands a second must not step a chart each.
 */
export const creditMachine = setup({
  types: {
    context: {} as ActorContext<CreditData, CreditEffect>,
    events: {} as CreditEvent,
    input: {} as ActorContext<CreditData, CreditEffect>,
  },
  actions: {
    payBack: step('close', (_data, { refund }) => ({ data: { refund }, effects: [{ type: 'payBack', refund }] })),
    payBackAgain: always(({ refund }) => (refund === undefined ? {} : { effects: [{ type: 'payBack', refund }] })),
    forgetRefund: always(() => ({ data: { refund: undefined } })),
    reportUnexpected,
  },
}).createMachine({
  id: 'credit',
  description: "A payer's prepaid balance at a paywall. Requests draw it down, and payments add to it.",
  context: ({ input }) => input,
  initial: 'open',
  on: { '*': { actions: 'reportUnexpected' } },
  states: {
    open: {
      description: 'Requests may spend the remaining balance. After a refund it is zero until the next payment.',
      on: { close: { target: 'refunding', actions: 'payBack' } },
    },
    refunding: {
      description:
        'The node refunds the remaining balance. That amount is reserved, so no request can spend it. While the ' +
        'outcome is unknown, the paywall asks the node again with the same return invoice, which is paid only ' +
        'once.',
      on: {
        unanswered: { actions: 'payBackAgain' },
        paidBack: { target: 'open', actions: 'forgetRefund' },
        refundFailed: { target: 'open', actions: 'forgetRefund' },
      },
    },
  },
});

export type CreditState = StateValueFrom<typeof creditMachine>;
