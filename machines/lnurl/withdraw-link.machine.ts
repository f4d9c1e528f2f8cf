import { setup, type StateValueFrom } from 'xstate';
import { stepOnce, stepsOf, type ActorContext, type Stepped, type Unexpected } from '../payment/stepping.ts';

/** Each failed payment stays on disk and probes our channels, so whoever has the link may cause only so many. */
export const MAX_FAILURES_PER_USE = 20;
/** A payee can hold the HTLCs of a payment for weeks, and they take slots in our channels. */
export const MAX_IN_FLIGHT = 25;

export interface WithdrawLinkData {
  /** The number of payments that the link allows. `paid + inFlight` stays within it. */
  readonly uses: number;
  readonly paid: number;
  readonly inFlight: number;
  readonly failures: number;
  /** Why the last payment failed or did not begin, or why the node stopped the link. */
  readonly problem: string | undefined;
}

export type WithdrawLinkEvent =
  /** A wallet has sent an invoice that this link has not paid and is not paying. */
  | { readonly type: 'invoiced' }
  | { readonly type: 'paid' }
  /** A payment that counted as failed has succeeded after all, which takes a very deep reorg or the node's owner. */
  | { readonly type: 'paidLate' }
  | { readonly type: 'failed' | 'notBegun'; readonly problem: string }
  | { readonly type: 'revoke' | 'expire' }
  /** The database is proved to be an old copy, which may lack payments of this link. */
  | { readonly type: 'dataLoss' };

/** The node is to begin the invoice's payment in this turn. If it cannot, it answers with `notBegun`. */
export type WithdrawLinkEffect = { readonly type: 'pay' } | Unexpected;

type Context = ActorContext<WithdrawLinkData, WithdrawLinkEffect>;

const { step, always } = stepsOf<WithdrawLinkData, WithdrawLinkEffect, WithdrawLinkEvent>();

const ends = { revoke: 'revoked', dataLoss: { target: 'stopped', actions: 'noteDataLoss' } } as const;

/**
 * A withdraw link (LUD-03). The turn that begins or ends a payment also writes the link, so no crash lets a use be paid
 * twice. A payment in flight cannot be recalled, so its end is counted in every state.
 */
export const withdrawLinkMachine = setup({
  types: {
    context: {} as Context,
    events: {} as WithdrawLinkEvent,
    input: {} as Context,
    tags: {} as 'finished',
  },
  guards: {
    isUsedUp: ({ context: { data } }) => data.paid >= data.uses,
    hasFailedTooOften: ({ context: { data } }) => data.failures >= MAX_FAILURES_PER_USE * data.uses,
    isFull: ({ context: { data } }) => isFull(data),
    isNotFull: ({ context: { data } }) => !isFull(data),
  },
  actions: {
    pay: always(({ inFlight }) => ({ data: { inFlight: inFlight + 1 }, effects: [{ type: 'pay' }] })),
    countPaid: step(['paid', 'paidLate'], ({ paid, inFlight }, { type }) => ({
      data: { paid: paid + 1, inFlight: inFlight - Number(type === 'paid'), problem: undefined },
    })),
    freeUse: step(['failed', 'notBegun'], ({ inFlight, failures }, { type, problem }) => ({
      data: { inFlight: inFlight - 1, failures: failures + Number(type === 'failed'), problem },
    })),
    noteDataLoss: always(() => ({
      data: { problem: "the node's database was an old copy, which may lack payments of this link" },
    })),
  },
}).createMachine({
  id: 'withdraw-link',
  description: 'A link that pays the invoices of whoever has it, up to a number of uses.',
  context: ({ input }) => input,
  initial: 'open',
  on: {
    paid: { actions: 'countPaid' },
    paidLate: { actions: 'countPaid' },
    failed: { actions: 'freeUse' },
    notBegun: { actions: 'freeUse' },
  },
  states: {
    open: {
      description: 'A use is free, and the node pays the next invoice.',
      always: [
        { guard: 'isUsedUp', target: 'used' },
        { guard: 'hasFailedTooOften', target: 'stopped' },
        { guard: 'isFull', target: 'paying' },
      ],
      on: { invoiced: { actions: 'pay' }, expire: 'expired', ...ends },
    },
    paying: {
      description: 'Payments in flight hold every use that is left, or are at their limit. A failure frees its use.',
      always: { guard: 'isNotFull', target: 'open' },
      on: ends,
    },
    used: { description: 'Every use is paid.', tags: ['finished'] },
    revoked: { description: 'The owner has ended the link.', tags: ['finished'] },
    expired: { description: 'The time is over, and not every use was paid before.', tags: ['finished'] },
    stopped: {
      description: 'The node has ended the link, since too many payments failed or its database was an old copy.',
      tags: ['finished'],
    },
  },
});

export type WithdrawLinkState = StateValueFrom<typeof withdrawLinkMachine>;

const isFull = ({ uses, paid, inFlight }: WithdrawLinkData): boolean =>
  inFlight > 0 && inFlight >= Math.min(uses - paid, MAX_IN_FLIGHT);

export const stepWithdrawLink = (
  state: WithdrawLinkState,
  data: WithdrawLinkData,
  event: WithdrawLinkEvent,
): Stepped<WithdrawLinkState, WithdrawLinkData, WithdrawLinkEffect> =>
  stepOnce(withdrawLinkMachine, state, data, event);
