import { and, assign, setup, stateIn } from 'xstate';

/** A busy channel revokes hundreds of commitments a second. Those of this time share one message. */
const GATHER_MS = 50;
/** An idle link sends an empty `cover` at this interval, so that both ends notice a connection that has died. */
export const HEARTBEAT_MS = 30_000;
/** A tower has this long to accept a connection and to answer each message. */
export const ANSWER_MS = 10_000;
/** The wait between attempts to connect doubles from the first to the longest. */
const FIRST_RETRY_MS = 500;
const LONGEST_RETRY_MS = 30_000;

/** A link wants these things done, in this order. A new timer replaces the one before it. */
export type TowerLinkEffect =
  | { readonly type: 'dial' | 'hangUp' | 'sendHello' | 'sendCover' | 'runDrill' }
  | { readonly type: 'setTimer'; readonly delayMs: number };

export type TowerLinkEvent =
  | { readonly type: 'timer' }
  /** Somebody waits for the tower, so the link does now what it would do later. */
  | { readonly type: 'hurry' }
  | { readonly type: 'connected' }
  | { readonly type: 'lost'; readonly problem: string }
  | { readonly type: 'refused'; readonly problem: string }
  /** The tower has said what it has, and each channel of which it knows more than the disk has been told. */
  | { readonly type: 'compared' }
  /** A channel has something on disk that the tower lacks. */
  | { readonly type: 'changed' }
  | { readonly type: 'covered'; readonly hasRevocation: boolean }
  | { readonly type: 'drillDue' }
  | { readonly type: 'drillEnded' }
  /** The connection was lost during the drill. It has failed, and is repeated on the next connection. */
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
  /** The tower has the secret of a commitment, so that there is something to drill. */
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
    // The tower may have lost its data meanwhile, and a drill of no channel would pass.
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
  description: 'The link from a node to a tower of its owner: whether the tower has every secret, and can use it.',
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
      description: 'Is the tower reached, and does it have all that is on the disk of this node?',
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
            'The tower says how far it knows each channel. If it knows more than the disk, the disk is an old copy, ' +
            'and that channel must not broadcast.',
          tags: 'waiting',
          entry: emit('sendHello'),
          on: { compared: 'covering', timer: silent },
        },
        covering: {
          description: 'The node sends what the tower lacks. It reads that off its channels, so it needs no queue.',
          initial: 'sending',
          states: {
            sending: {
              description: 'A batch is on its way. The tower answers once the batch is on its disk.',
              tags: 'waiting',
              entry: [wait(ANSWER_MS), emit('sendCover')],
              on: { covered: { target: 'current', actions: 'noteCovered' }, timer: silent },
            },
            current: {
              description: 'The tower has everything. The node asks for a sign of life twice a minute.',
              entry: wait(HEARTBEAT_MS),
              on: { changed: 'gathering', timer: 'sending', hurry: 'sending' },
            },
            gathering: {
              description: 'A channel has moved on. The node waits 50 ms for more, to send all of it at once.',
              entry: wait(GATHER_MS),
              on: { timer: 'sending', hurry: 'sending' },
            },
          },
        },
        away: {
          description: 'The tower is not reached. The node tries again, at growing intervals of up to half a minute.',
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
      description: 'Has the tower shown lately that it can punish?',
      initial: 'done',
      states: {
        done: {
          description: 'The next drill is due a day after one that passed, and an hour after one that failed.',
          on: { drillDue: 'due' },
        },
        due: {
          description: 'The drill waits until the tower is reached and has the secret of a commitment.',
          always: { guard: and(['isCovering', 'hasRevocation']), target: 'asked' },
        },
        asked: {
          description: 'For each channel the tower signs the penalty of a made-up commitment, and the node checks it.',
          entry: emit('runDrill'),
          on: { drillEnded: 'done', drillBroken: 'due' },
        },
      },
    },
  },
});
