import { and, not, or, setup, stateIn } from 'xstate';

/**
 * Peers have this long to fail back HTLCs that expired while the node was offline, or to show that our state of a
 * channel is outdated.
 */
export const MEETING_MS = 30_000;
/** After waking from sleep, the node refuses peers for at most this long, since their HTLCs have deadlines too. */
export const READING_MS = 30_000;
/** A deadline that has passed waits no longer than this while the node runs, whatever its clock and its network do. */
export const LONGEST_POSTPONEMENT_MS = 120_000;
/** The network may come back at any moment after a sleep, so peers are dialled this often, without a growing wait. */
const LOOK_MS = 2_000;

export type WakingTimer = 'look' | 'readingOver' | 'meetingOver' | 'postponementOver';

export type WakingEffect =
  /** The links to peers and to the chain's backend are to end. No peer is let in until `dialPeers`. */
  | { readonly type: 'endLinks'; readonly reason: string }
  | { readonly type: 'dialPeers' }
  /** Payments and forwards are to wait for channels that are offline, or to do so no longer. */
  | { readonly type: 'awaitChannels'; readonly isAwaited: boolean }
  | { readonly type: 'judgeDeadlines' }
  | { readonly type: 'setTimer'; readonly timer: WakingTimer; readonly delayMs: number }
  | { readonly type: 'cancelTimer'; readonly timer: WakingTimer };

export type WakingEvent =
  | { readonly type: 'start' }
  /** The machine has slept, its clock has jumped, or its network has changed. */
  | { readonly type: 'woke'; readonly reason: string }
  /**
   * With `caughtUp`, the node has read all blocks of its backend. `isOverdue` says that an HTLC is past its deadline at
   * the last block that was read.
   */
  | { readonly type: 'caughtUp' | WakingTimer; readonly isChainOld: boolean; readonly isOverdue: boolean };

interface WakingContext {
  readonly emit: (effect: WakingEffect) => void;
}

const emitting =
  (effect: WakingEffect) =>
  ({ context }: { readonly context: WakingContext }): void =>
    context.emit(effect);

const caughtUp = [
  { guard: 'isChainOld', target: 'behind', actions: 'dialPeers' },
  { target: 'meeting', actions: 'dialPeers' },
] as const;

export const wakingMachine = setup({
  types: { context: {} as WakingContext, events: {} as WakingEvent, input: {} as WakingContext },
  guards: {
    isChainOld: ({ event }) => 'isChainOld' in event && event.isChainOld,
    isOverdue: ({ event }) => 'isOverdue' in event && event.isOverdue,
    hasWoken: stateIn({ cause: 'waking' }),
    isStalled: stateIn({ phase: 'stalled' }),
    isBehind: stateIn({ phase: 'behind' }),
    isMeeting: stateIn({ phase: 'meeting' }),
    isAwake: stateIn({ phase: 'awake' }),
  },
  actions: {
    endLinks: ({ context, event }) => {
      if (event.type === 'woke') context.emit({ type: 'endLinks', reason: event.reason });
    },
    dialPeers: emitting({ type: 'dialPeers' }),
    holdPayments: emitting({ type: 'awaitChannels', isAwaited: true }),
    releasePayments: emitting({ type: 'awaitChannels', isAwaited: false }),
    judgeDeadlines: emitting({ type: 'judgeDeadlines' }),
    scheduleLook: emitting({ type: 'setTimer', timer: 'look', delayMs: LOOK_MS }),
    cancelLook: emitting({ type: 'cancelTimer', timer: 'look' }),
    beginReading: emitting({ type: 'setTimer', timer: 'readingOver', delayMs: READING_MS }),
    endReading: emitting({ type: 'cancelTimer', timer: 'readingOver' }),
    beginMeeting: emitting({ type: 'setTimer', timer: 'meetingOver', delayMs: MEETING_MS }),
    endMeeting: emitting({ type: 'cancelTimer', timer: 'meetingOver' }),
    beginPostponement: emitting({ type: 'setTimer', timer: 'postponementOver', delayMs: LONGEST_POSTPONEMENT_MS }),
    endPostponement: emitting({ type: 'cancelTimer', timer: 'postponementOver' }),
  },
}).createMachine({
  id: 'waking',
  description:
    'After a start or sleep, the node syncs the chain, reconnects to its peers, and only then enforces HTLC ' +
    'deadlines.',
  context: ({ input }) => input,
  type: 'parallel',
  states: {
    cause: {
      description: 'Why was the node offline?',
      initial: 'start',
      states: {
        start: { description: 'The process has just started, and had no connections before.', on: { woke: 'waking' } },
        waking: { description: 'The machine has slept, its clock has jumped, or its network has changed.' },
      },
    },
    phase: {
      description: 'How far has the node caught up?',
      initial: 'loading',
      on: { woke: { target: '.woken', actions: ['holdPayments', 'endLinks'] } },
      states: {
        loading: { description: 'The node loads its channels.', on: { start: 'reading' } },
        reading: {
          description:
            'The node starts, and processes the blocks that it missed. It has no peer connections, sends and ' +
            'accepts no HTLCs, and enforces no deadlines.',
          on: { caughtUp, woke: { actions: ['holdPayments', 'endLinks'] } },
        },
        woken: {
          description:
            'The node has closed its connections, and syncs the chain as it does at startup, for at most 30 ' +
            'seconds.',
          entry: 'beginReading',
          exit: 'endReading',
          on: { caughtUp, readingOver: { target: 'stalled', actions: 'dialPeers' } },
        },
        stalled: {
          description:
            'The backend is offline or slow. Peers may connect and remove HTLCs, but the node sends and accepts ' +
            'none, and enforces no deadlines.',
          entry: 'scheduleLook',
          exit: 'cancelLook',
          on: { caughtUp, look: { actions: 'scheduleLook' } },
        },
        behind: {
          description:
            'The backend itself is behind, for example a bitcoind that was also asleep. Until it catches up, ' +
            'peers may connect and remove HTLCs, but the node sends and accepts none, and enforces no deadlines.',
          entry: 'scheduleLook',
          exit: 'cancelLook',
          on: {
            look: [
              { guard: 'isChainOld', actions: 'scheduleLook' },
              { target: 'meeting', actions: 'dialPeers' },
            ],
          },
        },
        meeting: {
          description:
            'Peers have 30 seconds to remove expired HTLCs, or to show that our state is stale. After a start, ' +
            'only a new block makes the node enforce deadlines earlier. ' +
            '(BOLT 2, "Message Retransmission")',
          entry: ['beginMeeting', 'scheduleLook'],
          exit: ['endMeeting', 'cancelLook'],
          on: {
            look: { guard: 'hasWoken', actions: ['dialPeers', 'scheduleLook'] },
            meetingOver: [
              { guard: 'hasWoken', target: 'awake', actions: ['releasePayments', 'judgeDeadlines'] },
              { target: 'awake', actions: 'judgeDeadlines' },
            ],
          },
        },
        awake: { description: 'The node enforces HTLC deadlines at each block.' },
      },
    },
    deadlines: {
      description: 'Is an HTLC past its deadline?',
      initial: 'inTime',
      states: {
        inTime: {
          description: 'No deadline is being postponed.',
          on: {
            caughtUp: { guard: and(['isOverdue', not('isAwake')]), target: 'postponed' },
            look: { guard: and(['isOverdue', or(['isStalled', 'isBehind'])]), target: 'postponed' },
          },
        },
        postponed: {
          description:
            'An HTLC is past its deadline. The node enforces the deadline within two minutes, even if it sleeps ' +
            'again or is still not synced.',
          entry: ['beginPostponement', 'dialPeers'],
          exit: 'endPostponement',
          on: {
            caughtUp: { guard: not('isOverdue'), target: 'inTime' },
            look: { guard: not('isOverdue'), target: 'inTime' },
            meetingOver: { guard: 'isMeeting', target: 'inTime' },
            postponementOver: { target: 'inTime', actions: 'judgeDeadlines' },
          },
        },
      },
    },
  },
});
