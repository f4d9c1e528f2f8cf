import { setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { StreamPayerData, StreamPayerEffect, StreamPayerEvent } from './stream-payer.ts';

const { step, always, reportUnexpected } = stepsOf<StreamPayerData, StreamPayerEffect, StreamPayerEvent>();

/**
 * Payments are no events here: each is a signature over a total (`machines/stream/voucher-hash.ts`), since thousands a
 * second must not step a chart each.
 */
export const streamPayerMachine = setup({
  types: {
    context: {} as ActorContext<StreamPayerData, StreamPayerEffect>,
    events: {} as StreamPayerEvent,
    input: {} as ActorContext<StreamPayerData, StreamPayerEffect>,
  },
  guards: {
    isAnnounced: ({ context: { data } }) => data.isAnnounced === true,
  },
  actions: {
    noteAnnouncement: always(() => ({ data: { isAnnounced: true } })),
    noteClosing: step('closed', (_data, { height: spentHeight, returned }) => ({ data: { spentHeight, returned } })),
    noteRefund: step('refunded', (_data, { height: spentHeight }) => ({ data: { spentHeight, returned: undefined } })),
    forgetSpend: always(() => ({ data: { spentHeight: undefined, returned: undefined } })),
    reportUnexpected,
  },
}).createMachine({
  id: 'streamPayer',
  description: 'A stream channel as its payer sees it: where its money is, and how the rest comes back.',
  context: ({ input }) => input,
  initial: 'preparing',
  on: { '*': { actions: 'reportUnexpected' } },
  states: {
    preparing: {
      description: 'All that a refund takes is on disk. The chain has not taken the funding transaction yet.',
      on: { published: { target: 'funding' }, refused: { target: 'abandoned' }, confirmed: { target: 'open' } },
    },
    funding: {
      description: 'The funding transaction waits for a block.',
      on: {
        published: {},
        refused: { target: 'abandoned' },
        announced: { actions: 'noteAnnouncement' },
        confirmed: [{ guard: 'isAnnounced', target: 'closing' }, { target: 'open' }],
      },
    },
    open: {
      description: 'The payer can pay by signing totals. Only the payee can close before the expiry.',
      on: {
        unconfirmed: { target: 'funding' },
        closed: { target: 'closing', actions: 'noteClosing' },
        announced: { target: 'closing', actions: 'noteAnnouncement' },
        expired: { target: 'refunding' },
      },
    },
    closing: {
      description:
        'The payee closes, and this node sweeps the output that pays it back. If a closing is not worth its fee, the channel expires.',
      on: {
        unconfirmed: { target: 'funding' },
        closed: { target: 'closing', actions: 'noteClosing' },
        unspent: [
          { guard: 'isAnnounced', target: 'closing', actions: 'forgetSpend' },
          { target: 'open', actions: 'forgetSpend' },
        ],
        expired: { target: 'refunding' },
        buried: { target: 'returned' },
      },
    },
    refunding: {
      description: 'The channel has expired, and this node takes all of it back. The payee can still be faster.',
      on: {
        unexpired: [{ guard: 'isAnnounced', target: 'closing' }, { target: 'open' }],
        unconfirmed: { target: 'funding' },
        closed: { target: 'closing', actions: 'noteClosing' },
        refunded: { target: 'refunding', actions: 'noteRefund' },
        unspent: { target: 'refunding', actions: 'forgetSpend' },
        buried: { target: 'refunded' },
      },
    },
    returned: { description: 'The payee has closed, and the rest is back in the wallet.', type: 'final' },
    refunded: { description: 'The payee has taken nothing, and all is back in the wallet.', type: 'final' },
    abandoned: { description: 'No money was ever locked: the chain did not take the funding.', type: 'final' },
  },
});

export type StreamPayerState = StateValueFrom<typeof streamPayerMachine>;
