import { assign, setup } from 'xstate';
import { ANSWER_MS } from './tower-link.machine.ts';

/** The states that are revoked within this time share one portion, and its writes to the disk. */
const GATHER_MS = 100;
/** lnd's tower ends a connection after 15 s of silence, so the node hangs up before that. */
const LINGER_MS = 10_000;
/** The protocol has no ping. The node asks for an idle session at this interval, to notice a tower that has gone. */
const HEARTBEAT_MS = 60_000;
/** The wait between attempts doubles from the first to the longest. */
const FIRST_RETRY_MS = 500;
const LONGEST_RETRY_MS = 30_000;
/** A session is given up after so many connections in a row that ended before the tower took an update. */
const MAX_FAILURES = 5;

/** The chart wants these things done, in this order. A new timer replaces the one before it. */
export type ClientSessionEffect =
  | { readonly type: 'ask' | 'sendPortion' | 'hangUp' | 'closeSession' }
  | { readonly type: 'setTimer'; readonly delayMs: number };

/** Says how many states wait for the tower: none, less than a portion, or more. */
export type Backlog = 'none' | 'short' | 'long';

export type ClientSessionEvent =
  | { readonly type: 'timer' }
  /** Somebody waits for the tower, so the node does now what it would do later. */
  | { readonly type: 'hurry' }
  /** A state is on disk that the tower lacks. */
  | { readonly type: 'changed' }
  /**
   * The tower has the session, and its count of updates agrees with the disk. A session is over when it is full, or
   * when all of its channels have ended.
   */
  | { readonly type: 'agreed'; readonly backlog: Backlog; readonly isOver: boolean; readonly hasAdvanced: boolean }
  /** The tower counts fewer updates than it has confirmed, or more than the disk has sent. */
  | { readonly type: 'disagreed'; readonly problem: string }
  | { readonly type: 'confirmed'; readonly backlog: Backlog; readonly isOver: boolean }
  /** The tower has not taken an update. */
  | { readonly type: 'rejected'; readonly problem: string }
  | { readonly type: 'refused'; readonly problem: string }
  | { readonly type: 'lost'; readonly problem: string }
  /** No state waits, and the session has no update of an open channel. */
  | { readonly type: 'emptied' }
  | { readonly type: 'stop' };

interface ClientSessionInput {
  readonly emit: (effect: ClientSessionEffect) => void;
  /** The node keeps a session of this feerate even without states, to know that the tower serves it. */
  readonly isStanding: boolean;
}

interface ClientSessionContext extends ClientSessionInput {
  readonly retryMs: number;
  readonly failures: number;
  /** Says why the last attempt failed. Undefined once the tower has done what it was asked. */
  readonly problem: string | undefined;
  readonly isRefused: boolean;
  /** Counts how often the tower has done what it was asked. */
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
    "A node's sessions of one feerate at a tower of somebody else, one after the other, by lnd's protocol: whether " +
    'the tower has the penalty of every revoked state.',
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
      description: 'No state waits for a session of this feerate.',
      entry: emit('hangUp'),
      on: { changed: 'asking', hurry: 'asking' },
    },
    asking: {
      description:
        'The node sends create_session, with a fresh key if it has no session. For a session that is in use, the ' +
        'answer says how many updates the tower has. So the node resumes after a lost answer or a restart.',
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
        'The node signs a portion of penalties, writes their numbers to the disk, and sends them without waiting ' +
        'for each answer.',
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
      description: 'A state waits. The node waits 100 ms for more, to send all of them at once.',
      tags: 'waiting',
      entry: wait(GATHER_MS),
      on: { timer: 'sending' },
    },
    lingering: {
      description: 'The tower has everything. The connection stays open for 10 s, in case more comes.',
      entry: wait(LINGER_MS),
      on: { changed: 'gathering', hurry: 'asking', timer: 'idle', lost: 'idle' },
    },
    idle: {
      description: 'The tower has everything. The node asks for the session once a minute, as a sign of life.',
      entry: [emit('hangUp'), wait(HEARTBEAT_MS)],
      on: { changed: 'gathering', hurry: 'asking', timer: 'asking' },
    },
    over: {
      description: 'The session is full, its channels have ended, or the tower takes no more updates in it.',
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
      description: 'The tower grants no session, as when a quota is used up. The node asks again twice a minute.',
      entry: [emit('hangUp'), wait(LONGEST_RETRY_MS)],
      on: { timer: 'asking', hurry: 'asking', emptied: giveUp },
    },
    stopped: { description: 'The node stops, or its owner has removed the tower.', type: 'final' },
  },
});
