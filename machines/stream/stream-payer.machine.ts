import { setup, type StateValueFrom } from 'xstate';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { StreamPayerData, StreamPayerEffect, StreamPayerEvent } from './stream-payer.ts';

const { step, always, reportUnexpected } = stepsOf<StreamPayerData, StreamPayerEffect, StreamPayerEvent>();

/**
 * The payer's statechart for a stream channel. Individual payments do not go through the statechart, because there can
 * be thousands per second. A payment is just a signature over the new total (`machines/stream/voucher-hash.ts`).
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
  description: 'A stream channel as its payer sees it: where its funds are, and how the unspent rest is returned.',
  context: ({ input }) => input,
  initial: 'preparing',
  on: { '*': { actions: 'reportUnexpected' } },
  states: {
    preparing: {
      description: 'The data needed for a refund is stored. The funding transaction has not been broadcast yet.',
      on: { published: { target: 'funding' }, refused: { target: 'abandoned' }, confirmed: { target: 'open' } },
    },
    funding: {
      description: 'The funding transaction is unconfirmed.',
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
        'The payee closes, and this node sweeps its change output. If closing is not worth the fee, the channel expires instead.',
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
      description:
        "The channel has expired, and this node claims a full refund. The payee's close can still confirm first.",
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
    refunded: { description: 'The payee claimed nothing, and the refund is in the wallet.', type: 'final' },
    abandoned: { description: 'No funds were locked: the funding transaction was rejected.', type: 'final' },
  },
});

export type StreamPayerState = StateValueFrom<typeof streamPayerMachine>;
