import { assign, setup } from 'xstate';
import { ANSWER_MS } from './tower-link.machine.ts';

/**
 * After a revocation, we wait this long for more revoked states, so that we can batch them into one upload and one disk
 * write.
 */
const GATHER_MS = 100;
/** How long we keep an idle connection open. The value is below 15 s, the idle timeout of lnd's watchtower. */
const LINGER_MS = 10_000;
/**
 * How often we query the watchtower while a session is idle. The protocol has no ping, so we use these queries to
 * detect an offline watchtower.
 */
const HEARTBEAT_MS = 60_000;
/** The initial and maximum retry delays. The delay doubles after each failure. */
const FIRST_RETRY_MS = 500;
const LONGEST_RETRY_MS = 30_000;
/** We abandon a session if the watchtower accepts none of our state updates for this many connections in a row. */
const MAX_FAILURES = 5;

/** The statechart's effects, which are performed in order. `setTimer` replaces any running timer. */
export type ClientSessionEffect =
  | { readonly type: 'ask' | 'sendPortion' | 'hangUp' | 'closeSession' }
  | { readonly type: 'setTimer'; readonly delayMs: number };

/**
 * How many revoked states are waiting to be sent. `short` is less than a full batch, and `long` is a full batch or
 * more.
 */
export type Backlog = 'none' | 'short' | 'long';

export type ClientSessionEvent =
  | { readonly type: 'timer' }
  /** Contact the watchtower now instead of waiting for the timer, because a caller needs a response. */
  | { readonly type: 'hurry' }
  /** We have stored a revoked state that the watchtower does not have yet. */
  | { readonly type: 'changed' }
  /**
   * The watchtower knows the session, and agrees with us on the number of state updates in it. `isOver` is true if the
   * session is full, or if all channels backed up in the session have closed.
   */
  | { readonly type: 'agreed'; readonly backlog: Backlog; readonly isOver: boolean; readonly hasAdvanced: boolean }
  /**
   * The watchtower reports an impossible update count for the session: either fewer updates than it acknowledged
   * earlier, or more updates than we have recorded as sent.
   */
  | { readonly type: 'disagreed'; readonly problem: string }
  | { readonly type: 'confirmed'; readonly backlog: Backlog; readonly isOver: boolean }
  /** The watchtower rejected an update. */
  | { readonly type: 'rejected'; readonly problem: string }
  | { readonly type: 'refused'; readonly problem: string }
  | { readonly type: 'lost'; readonly problem: string }
  /** The session is no longer needed: we have nothing to send, and the session does not protect any open channel. */
  | { readonly type: 'emptied' }
  | { readonly type: 'stop' };

interface ClientSessionInput {
  readonly emit: (effect: ClientSessionEffect) => void;
  /**
   * If true, we keep a session open even when we have no revoked states to upload at the session's feerate. We query
   * the idle session to verify that the watchtower still accepts us as a client.
   */
  readonly isStanding: boolean;
}

interface ClientSessionContext extends ClientSessionInput {
  readonly retryMs: number;
  readonly failures: number;
  /** Why the last request to the watchtower failed. Cleared by the next successful request. */
  readonly problem: string | undefined;
  readonly isRefused: boolean;
  /** The number of successful requests to the watchtower. */
  readonly successes: number;
}

const emit = (type: Exclude<ClientSessionEffect['type'], 'setTimer'>) => ({ type: 'emit', params: { type } }) as const;
const wait = (delayMs: number) => ({ type: 'emit', params: { type: 'setTimer', delayMs } }) as const;
const backlogIs = (backlog: Backlog) => ({ type: 'backlogIs', params: backlog }) as const;
const giveUp = { guard: 'isOnDemand', target: 'unneeded', actions: [emit('closeSession'), 'noteSuccess'] } as const;

export const clientSessionMachine = setup({
  types: {
    context: {} as ClientSessionContext,
    events: {} as ClientSessionEvent,
    input: {} as ClientSessionInput,
    tags: {} as 'waiting',
  },
  guards: {
    backlogIs: ({ event }, backlog: Backlog) => 'backlog' in event && event.backlog === backlog,
    isOver: ({ event }) => 'isOver' in event && event.isOver,
    isStuck: ({ context, event }) => event.type === 'agreed' && !event.hasAdvanced && context.failures >= MAX_FAILURES,
    isOnDemand: ({ context }) => !context.isStanding,
    isNeeded: ({ context, event }) => context.isStanding || ('backlog' in event && event.backlog !== 'none'),
  },
  actions: {
    emit: ({ context }, effect: ClientSessionEffect) => context.emit(effect),
    waitToRetry: assign(({ context }) => {
      context.emit({ type: 'setTimer', delayMs: context.retryMs });
      return { retryMs: Math.min(2 * context.retryMs, LONGEST_RETRY_MS) };
    }),
    noteProblem: assign(({ event }) => ({
      problem: 'problem' in event ? event.problem : `it has not answered within ${ANSWER_MS / 1_000} s`,
      isRefused: event.type === 'refused' || event.type === 'rejected',
    })),
    noteSuccess: assign(({ context }) => ({
      problem: undefined,
      retryMs: FIRST_RETRY_MS,
      failures: 0,
      successes: context.successes + 1,
    })),
    countFailure: assign(({ context, event }) => ({
      failures: event.type === 'rejected' ? MAX_FAILURES : context.failures + 1,
    })),
    noteAdvance: assign(({ event }) => (event.type === 'agreed' && event.hasAdvanced ? { failures: 0 } : {})),
    forgetFailures: assign({ failures: 0 }),
  },
}).createMachine({
  id: 'clientSession',
  description:
    "A node's successive sessions at one feerate with a third-party watchtower, using lnd's protocol. Does the " +
    'tower have a justice transaction for every revoked state?',
  context: ({ input }) => ({
    ...input,
    retryMs: FIRST_RETRY_MS,
    failures: 0,
    problem: undefined,
    isRefused: false,
    successes: 0,
  }),
  initial: 'unneeded',
  on: {
    lost: { target: '.away', actions: 'noteProblem' },
    refused: { target: '.refused', actions: 'noteProblem' },
    stop: '.stopped',
  },
  states: {
    unneeded: {
      description: 'No revoked state needs a session at this feerate.',
      entry: emit('hangUp'),
      on: { changed: 'asking', hurry: 'asking' },
    },
    asking: {
      description:
        'The node sends create_session, with a fresh key if it has no session. For a session that is in use, the ' +
        'response says how many updates the tower has. So the node resumes after a lost response or a restart.',
      tags: 'waiting',
      entry: [emit('hangUp'), wait(ANSWER_MS), emit('ask')],
      on: {
        agreed: [
          { guard: 'isOver', target: 'over' },
          { guard: 'isStuck', target: 'over' },
          { guard: backlogIs('none'), target: 'idle', actions: 'noteSuccess' },
          { target: 'sending', actions: 'noteAdvance' },
        ],
        disagreed: { target: 'away', actions: [emit('closeSession'), 'forgetFailures', 'noteProblem'] },
        timer: { target: 'away', actions: 'noteProblem' },
      },
    },
    sending: {
      description:
        'The node signs a batch of justice transactions, stores their sequence numbers, and sends them without ' +
        'waiting for each response.',
      tags: 'waiting',
      entry: [wait(ANSWER_MS), emit('sendPortion')],
      on: {
        confirmed: [
          { guard: 'isOver', target: 'over', actions: 'noteSuccess' },
          { guard: backlogIs('long'), target: 'sending', reenter: true, actions: 'noteSuccess' },
          { guard: backlogIs('short'), target: 'gathering', actions: 'noteSuccess' },
          { target: 'lingering', actions: 'noteSuccess' },
        ],
        rejected: { target: 'away', actions: ['countFailure', 'noteProblem'] },
        lost: { target: 'away', actions: ['countFailure', 'noteProblem'] },
        timer: { target: 'away', actions: ['countFailure', 'noteProblem'] },
      },
    },
    gathering: {
      description: 'A revoked state is ready. The node waits 100 ms for more, to send them as one batch.',
      tags: 'waiting',
      entry: wait(GATHER_MS),
      on: { timer: 'sending' },
    },
    lingering: {
      description: 'The tower is up to date. The connection stays open for 10 s in case more states follow.',
      entry: wait(LINGER_MS),
      on: { changed: 'gathering', hurry: 'asking', timer: 'idle', lost: 'idle' },
    },
    idle: {
      description: 'The tower is up to date. The node queries the session once a minute as a heartbeat.',
      entry: [emit('hangUp'), wait(HEARTBEAT_MS)],
      on: { changed: 'gathering', hurry: 'asking', timer: 'asking' },
    },
    over: {
      description: 'The session is full, its channels are closed, or the tower accepts no more updates for it.',
      entry: [emit('closeSession'), 'forgetFailures'],
      always: [
        { guard: 'isNeeded', target: 'asking' },
        { target: 'unneeded', actions: 'noteSuccess' },
      ],
    },
    away: {
      description: 'An attempt has failed. The node tries again, at growing intervals of up to half a minute.',
      entry: [emit('hangUp'), 'waitToRetry'],
      on: { timer: 'asking', hurry: 'asking', emptied: giveUp },
    },
    refused: {
      description:
        'The tower refuses a session, for example because a quota is used up. The node retries every 30 seconds.',
      entry: [emit('hangUp'), wait(LONGEST_RETRY_MS)],
      on: { timer: 'asking', hurry: 'asking', emptied: giveUp },
    },
    stopped: { description: 'The node stops, or its owner has removed the tower.', type: 'final' },
  },
});
