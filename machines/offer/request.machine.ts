import { setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { RequestData, RequestEffect, RequestEvent } from './request.ts';

const { step, always } = stepsOf<RequestData, RequestEffect, RequestEvent>();

/**
 * A request is a message of BOLT 12 that waits for its answer: an invoice request for its invoice, or the invoice for
 * somebody's payout for its payment. It ends once, so of two invoices only the first one can be paid.
 *
 * A request is never on disk. After a crash nobody waits for its invoice, and so nobody pays it.
 */
export const requestMachine = setup({
  types: {
    context: {} as ActorContext<RequestData, RequestEffect>,
    events: {} as RequestEvent,
    input: {} as ActorContext<RequestData, RequestEffect>,
    tags: {} as 'finished',
  },
  actions: {
    send: always(() => ({ effects: [{ type: 'send' }] })),
    noteProblem: step(['invalidAnswer', 'invoiceError', 'unsendable'], (_, { problem }) => ({ data: { problem } })),
    end: always(() => ({ effects: [{ type: 'end' }] })),
  },
}).createMachine({
  id: 'request',
  description:
    'An invoice request that waits for its invoice, or an invoice that waits for the payment of a payout. Late ' +
    'responses are ignored.',
  context: ({ input }) => input,
  initial: 'new',
  states: {
    new: {
      description: 'The message is signed, and nothing is sent yet.',
      on: { start: { target: 'asking', actions: 'send' } },
    },
    asking: {
      description:
        'Onion messages can get lost, so the node resends the message over other paths. ' +
        '(BOLT 12, "Requirements For Offers")',
      exit: 'end',
      on: {
        answered: 'answered',
        invalidAnswer: { target: 'invalid', actions: 'noteProblem' },
        invoiceError: { target: 'refused', actions: 'noteProblem' },
        unsendable: { target: 'unreachable', actions: 'noteProblem' },
        timeout: 'unanswered',
        abandon: 'abandoned',
      },
    },
    answered: { description: 'The invoice or the payment has arrived.', tags: ['finished'] },
    invalid: { description: 'The invoice must not be paid. (BOLT 12, "Invoices")', tags: ['finished'] },
    refused: { description: 'The other node has refused. (BOLT 12, "Invoice Errors")', tags: ['finished'] },
    unreachable: { description: 'The message could not be sent.', tags: ['finished'] },
    unanswered: { description: 'No response arrived in time.', tags: ['finished'] },
    abandoned: {
      description: 'The caller has disconnected and may ask again, so an invoice that arrives now must not be paid.',
      tags: ['finished'],
    },
  },
});

export type RequestState = StateValueFrom<typeof requestMachine>;
