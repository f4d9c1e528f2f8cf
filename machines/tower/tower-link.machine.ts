import { and, assign, setup, stateIn } from 'xstate';

/**
 * After a revocation, we wait this long for more revocations, and send them all in one message. A busy channel revokes
 * hundreds of commitments per second.
 */
const GATHER_MS = 50;
/**
 * While the connection is idle, we send the tower an empty update (a `cover` message) at this interval, so that both
 * sides notice a dead connection.
 */
export const HEARTBEAT_MS = 30_000;
/** A tower has this long to accept a connection and to answer each message. */
export const ANSWER_MS = 10_000;
/** The initial and maximum reconnection delays. The delay doubles after each failure. */
const FIRST_RETRY_MS = 500;
const LONGEST_RETRY_MS = 30_000;

/** The statechart's effects, which are performed in order. A new timer replaces the previous one. */
export type TowerLinkEffect =
  | { readonly type: 'dial' | 'hangUp' | 'sendHello' | 'sendCover' | 'runDrill' }
  | { readonly type: 'setTimer'; readonly delayMs: number };

export type TowerLinkEvent =
  | { readonly type: 'timer' }
  /** Contact the watchtower now instead of waiting for the timer, because a caller needs a response. */
  | { readonly type: 'hurry' }
  | { readonly type: 'connected' }
  | { readonly type: 'lost'; readonly problem: string }
  | { readonly type: 'refused'; readonly problem: string }
  /**
   * We have compared the watchtower's channel states with ours. If the watchtower has a later state of a channel, we
   * have already told that channel's actor that its data is stale.
   */
  | { readonly type: 'compared' }
  /** A channel has changed on disk, and the watchtower does not have the change yet. */
  | { readonly type: 'changed' }
  | { readonly type: 'covered'; readonly hasRevocation: boolean }
  | { readonly type: 'drillDue' }
  | { readonly type: 'drillEnded' }
  /**
   * The connection was lost during the drill (a test of the watchtower). The drill fails, and is repeated on the next
   * connection.
   */
  | { readonly type: 'drillBroken' }
  | { readonly type: 'stop' };

interface TowerLinkInput {
  readonly emit: (effect: TowerLinkEffect) => void;
}

interface TowerLinkContext extends TowerLinkInput {
  readonly retryMs: number;
  /** Says why the last connection failed. Undefined once the tower has answered again. */
  readonly problem: string | undefined;
  readonly isRefused: boolean;
  /**
   * Whether the watchtower has at least one revocation secret. Without a secret, we cannot run a drill (a test with a
   * fake breach).
   */
  readonly hasRevocation: boolean;
}

const emit = (type: Exclude<TowerLinkEffect['type'], 'setTimer'>) => ({ type: 'emit', params: { type } }) as const;
const wait = (delayMs: number) => ({ type: 'emit', params: { type: 'setTimer', delayMs } }) as const;

const silent = { target: '#towerLink.connection.away', actions: 'noteSilence' } as const;

export const towerLinkMachine = setup({
  types: {
    context: {} as TowerLinkContext,
    events: {} as TowerLinkEvent,
    input: {} as TowerLinkInput,
    tags: {} as 'waiting',
  },
  guards: {
    isCovering: stateIn({ connection: 'covering' }),
    hasRevocation: ({ context }) => context.hasRevocation,
  },
  actions: {
    emit: ({ context }, effect: TowerLinkEffect) => context.emit(effect),
    waitToRetry: assign(({ context }) => {
      context.emit({ type: 'setTimer', delayMs: context.retryMs });
      return { retryMs: Math.min(2 * context.retryMs, LONGEST_RETRY_MS) };
    }),
    // Postpones drills (tests of the watchtower) until the watchtower acknowledges a `cover` message on the new
    // connection. That message uploads our channel states, which the watchtower may have lost while disconnected. If a
    // drill ran before the upload, it might find no channels to test, and would pass without proving anything.
    forgetCover: assign({ hasRevocation: false }),
    noteProblem: assign(({ event }) =>
      'problem' in event ? { problem: event.problem, isRefused: event.type === 'refused' } : {},
    ),
    noteSilence: assign({ problem: `it has not answered within ${ANSWER_MS / 1_000} s`, isRefused: false }),
    noteCovered: assign(({ event }) =>
      event.type === 'covered'
        ? { hasRevocation: event.hasRevocation, problem: undefined, retryMs: FIRST_RETRY_MS }
        : {},
    ),
  },
}).createMachine({
  id: 'towerLink',
  description:
    "A node's connection to its owner's watchtower. Does the tower have every revocation secret, and can it use " +
    'them?',
  context: ({ input }) => ({
    ...input,
    retryMs: FIRST_RETRY_MS,
    problem: undefined,
    isRefused: false,
    hasRevocation: false,
  }),
  type: 'parallel',
  states: {
    connection: {
      description: 'Is the tower connected and up to date?',
      initial: 'dialling',
      on: {
        lost: { target: '.away', actions: 'noteProblem' },
        refused: { target: '.refused', actions: 'noteProblem' },
        stop: '.stopped',
      },
      states: {
        dialling: {
          description: 'The node connects, and both ends prove their keys. (BOLT 8, "Handshake Exchange")',
          tags: 'waiting',
          entry: [wait(ANSWER_MS), emit('dial'), 'forgetCover'],
          on: { connected: 'comparing', timer: silent },
        },
        comparing: {
          description:
            "The tower reports its latest state of each channel. If that is newer than the node's, the node's " +
            'database is stale, and the channel must not broadcast its commitment.',
          tags: 'waiting',
          entry: emit('sendHello'),
          on: { compared: 'covering', timer: silent },
        },
        covering: {
          description:
            'The node sends the data that the tower lacks. It derives that data from its channels, so it needs no ' +
            'queue.',
          initial: 'sending',
          states: {
            sending: {
              description: 'A batch is on its way. The tower answers once the batch is on its disk.',
              tags: 'waiting',
              entry: [wait(ANSWER_MS), emit('sendCover')],
              on: { covered: { target: 'current', actions: 'noteCovered' }, timer: silent },
            },
            current: {
              description: 'The tower is up to date. The node sends a heartbeat every 30 seconds.',
              entry: wait(HEARTBEAT_MS),
              on: { changed: 'gathering', timer: 'sending', hurry: 'sending' },
            },
            gathering: {
              description: 'A channel has changed. The node waits 50 ms for more changes, to send them as one batch.',
              entry: wait(GATHER_MS),
              on: { timer: 'sending', hurry: 'sending' },
            },
          },
        },
        away: {
          description: 'The tower is unreachable. The node tries again, at growing intervals of up to half a minute.',
          entry: [emit('hangUp'), 'waitToRetry'],
          on: { timer: 'dialling', hurry: 'dialling' },
        },
        refused: {
          description: 'The tower has refused this node, and said why. The node asks again twice a minute.',
          entry: [emit('hangUp'), wait(LONGEST_RETRY_MS)],
          on: { timer: 'dialling', hurry: 'dialling' },
        },
        stopped: { description: 'The node stops, or its owner has removed the tower.', type: 'final' },
      },
    },
    drill: {
      description: 'Has the tower recently proved that it can punish a breach?',
      initial: 'done',
      states: {
        done: {
          description: 'The next drill is due a day after one that passed, and an hour after one that failed.',
          on: { drillDue: 'due' },
        },
        due: {
          description: 'The drill waits until the tower is connected and has a revocation secret.',
          always: { guard: and(['isCovering', 'hasRevocation']), target: 'asked' },
        },
        asked: {
          description:
            'For each channel, the tower signs a penalty transaction for a dummy commitment, and the node ' +
            'verifies it.',
          entry: emit('runDrill'),
          on: { drillEnded: 'done', drillBroken: 'due' },
        },
      },
    },
  },
});
