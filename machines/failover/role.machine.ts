import { and, assertEvent, assign, not, or, setup } from 'xstate';

/** A machine has looked at the log, and found nothing wrong with it. */
export interface Look {
  readonly type: 'looked';
  readonly nowMs: number;
  /** Changes with each write of a leader. */
  readonly beat: string;
  /** Changes when the server restarts or is replaced. */
  readonly serverRun: string;
  /** The working copy holds the whole log. */
  readonly isLevel: boolean;
  /** The machine could run the node: its chain backend answers. */
  readonly isFit: boolean;
  /** The last leader has stopped in order. */
  readonly isFree: boolean;
  /** This machine was the last leader. `moved` says that the server has promoted a replica or restored a backup since. */
  readonly own: 'here' | 'moved' | undefined;
}

export type RoleEvent =
  | Look
  /** The server does not answer, or its commits are not safe. */
  | { readonly type: 'unusable' }
  /** The log lacks acknowledged records, cannot be replayed, or needs a newer version. */
  | { readonly type: 'distrusted' }
  | { readonly type: 'claimed' }
  | { readonly type: 'outrun' }
  | { readonly type: 'handedOver' };

export interface RoleContext {
  readonly leaseMs: number;
  readonly last: Look | undefined;
  /** The present beat was first seen at this time. */
  readonly sinceMs: number;
}

/** Whether the machine has watched the same server without a break since its last look. */
const isUnbroken = ({ last, leaseMs }: RoleContext, look: Look): boolean =>
  last?.serverRun === look.serverRun && look.nowMs - last.nowMs < leaseMs;

const onLook =
  (guard: (context: RoleContext, look: Look) => boolean) =>
  ({ context, event }: { context: RoleContext; event: RoleEvent }): boolean =>
    event.type === 'looked' && guard(context, event);

const mayClaim = and(['isLevel', 'isFit', or(['isFree', 'hasExpired'])]);

/**
 * This chart decides when a machine claims a node's log, and whether it can be sure that the log is whole. Its clock
 * only decides how soon that happens: the claim itself shuts out the former leader.
 */
export const roleMachine = setup({
  types: { context: {} as RoleContext, events: {} as RoleEvent, input: {} as Pick<RoleContext, 'leaseMs'> },
  guards: {
    isLevel: onLook((_, look) => look.isLevel),
    isFit: onLook((_, look) => look.isFit),
    isFree: onLook((_, look) => look.isFree),
    isOwn: onLook((_, look) => look.own !== undefined),
    isOwnHere: onLook((_, look) => look.own === 'here'),
    isUnbroken: onLook(isUnbroken),
    hasBeaten: onLook((context, look) => isUnbroken(context, look) && context.last?.beat !== look.beat),
    hasExpired: onLook(
      (context, look) =>
        isUnbroken(context, look) &&
        context.last?.beat === look.beat &&
        look.nowMs - context.sinceMs >= context.leaseMs,
    ),
  },
  actions: {
    note: assign(({ context, event }) => {
      assertEvent(event, 'looked');
      const isSame = isUnbroken(context, event) && context.last?.beat === event.beat;
      return { last: event, sinceMs: isSame ? context.sinceMs : event.nowMs };
    }),
    forget: assign({ last: undefined }),
  },
}).createMachine({
  id: 'role',
  description: 'The failover role of one machine, for a node whose log is in PostgreSQL.',
  context: ({ input }) => ({ leaseMs: input.leaseMs, last: undefined, sinceMs: 0 }),
  initial: 'paused',
  on: { unusable: { target: '.paused', actions: 'forget' }, distrusted: { target: '.refusing', actions: 'forget' } },
  states: {
    paused: {
      description: 'PostgreSQL cannot be used. The node does not run, and no channel changes.',
      on: { looked: { target: 'following', actions: 'note' } },
    },
    refusing: {
      description:
        'The log lacks records, is damaged or is too new. The machine keeps its working copy, and does not lead.',
      on: { looked: { target: 'following', actions: 'note' } },
    },
    following: {
      description: 'The machine applies the log. It has not seen a leader write to it, so the log may be stale.',
      on: {
        looked: [
          { guard: and(['isLevel', 'isFit', 'isOwnHere']), target: 'claiming' },
          { guard: and(['isLevel', 'isFit', 'isOwn']), target: 'claiming.doubtful' },
          { guard: 'hasBeaten', target: 'witnessing', actions: 'note' },
          { guard: mayClaim, target: 'claiming.doubtful' },
          { actions: 'note' },
        ],
      },
    },
    witnessing: {
      description: 'The machine has seen a leader write to the log, which proves that the log is complete.',
      on: {
        looked: [
          { guard: not('isUnbroken'), target: 'following', actions: 'note' },
          { guard: mayClaim, target: 'claiming' },
          { actions: 'note' },
        ],
      },
    },
    claiming: {
      description: 'The machine raises the epoch, unless another machine has written since its last check.',
      initial: 'sure',
      on: { claimed: 'leading', outrun: 'following' },
      states: {
        sure: { description: 'The log contains every state that any leader has sent to its peers.' },
        doubtful: { description: 'The log may be stale, so no channel is force closed until its state is verified.' },
      },
    },
    leading: {
      description: 'The node runs on this machine.',
      on: { handedOver: { target: 'yielding', actions: 'forget' } },
    },
    yielding: {
      description: 'The machine has released the lease for a standby. If none acquires it in time, it leads again.',
      on: { looked: [{ guard: or([not('isOwn'), 'hasExpired']), target: 'following' }, { actions: 'note' }] },
    },
  },
});
