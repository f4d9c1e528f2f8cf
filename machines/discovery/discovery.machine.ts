import { and, assign, not, setup, stateIn } from 'xstate';

/** The node wants this many gossip peers, as lnd does, so that no single one decides what it learns. */
export const GOSSIP_PEERS = 3;
/** The pause between two rounds of dials doubles from the first to the longest. */
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 60_000;
/** So does the time between two queries to the DNS seeds. Their answers are cached for a minute (BOLT 10). */
const FIRST_SEED_REST_MS = 60_000;
const LONGEST_SEED_REST_MS = 3_600_000;
/** The peers of the node's channels and those that its owner named get this long to connect first. */
const HEAD_START_MS = 5_000;
/** The first round waits no longer for a seed. An answer that comes later serves the next round. */
const ASKING_MS = 3_000;
const LOOK_MS = 5_000;
/** Peers that have stayed this long end the back-off. They must have sent a channel by then. */
export const LASTING_MS = 120_000;

export type DiscoveryTimer = 'step' | 'lasted' | 'seedsRested';

/** The chart learns these facts with each event. */
export interface Census {
  /** The number of gossip peers that the node lacks. A dial that is under way counts as a peer. */
  readonly numMissing: number;
  /** The node dials some peers anyway, for a channel or because its owner named them. */
  readonly hasOwnPeers: boolean;
  readonly isGraphEmpty: boolean;
  /** The node has woken from sleep, and allows no connections yet. */
  readonly isSuspended: boolean;
}

export type DiscoveryEffect =
  | { readonly type: 'askSeeds' }
  | { readonly type: 'dial'; readonly count: number }
  /** The oldest of the peers that the node has found is to be disconnected. */
  | { readonly type: 'dropOldest' }
  /** The nodes that were tried may be dialled again at once. */
  | { readonly type: 'forgetAttempts' }
  /** A timer replaces the earlier one of its name. */
  | { readonly type: 'setTimer'; readonly timer: DiscoveryTimer; readonly delayMs: number };

export interface DiscoveryEvent extends Census {
  /** With `answered` all seeds have answered or failed, and with `dialled` all dials of a round have ended. */
  readonly type: 'start' | 'suspend' | 'resume' | 'answered' | 'dialled' | DiscoveryTimer;
}

interface DiscoveryInput {
  readonly emit: (effect: DiscoveryEffect) => void;
}

interface DiscoveryContext extends DiscoveryInput {
  readonly pauseMs: number;
  readonly seedRestMs: number;
}

const NO_BACK_OFF = { pauseMs: FIRST_PAUSE_MS, seedRestMs: FIRST_SEED_REST_MS };

const emitting =
  (effect: DiscoveryEffect) =>
  ({ context }: { readonly context: DiscoveryContext }): void =>
    context.emit(effect);

export const discoveryMachine = setup({
  types: { context: {} as DiscoveryContext, events: {} as DiscoveryEvent, input: {} as DiscoveryInput },
  guards: {
    lacksPeers: ({ event }) => event.numMissing > 0,
    isGraphEmpty: ({ event }) => event.isGraphEmpty,
    isSuspended: ({ event }) => event.isSuspended,
    areSeedsDue: stateIn({ seeds: 'due' }),
    hasEnough: stateIn({ search: 'enough' }),
    isPausing: stateIn({ search: 'pausing' }),
  },
  actions: {
    askSeeds: emitting({ type: 'askSeeds' }),
    dial: ({ context, event }) => context.emit({ type: 'dial', count: event.numMissing }),
    dropOldest: emitting({ type: 'dropOldest' }),
    forgetAttempts: emitting({ type: 'forgetAttempts' }),
    scheduleFirstRound: ({ context, event }) =>
      context.emit({ type: 'setTimer', timer: 'step', delayMs: event.hasOwnPeers ? HEAD_START_MS : 0 }),
    scheduleRound: ({ context }) => context.emit({ type: 'setTimer', timer: 'step', delayMs: context.pauseMs }),
    scheduleAskingOver: emitting({ type: 'setTimer', timer: 'step', delayMs: ASKING_MS }),
    scheduleLook: emitting({ type: 'setTimer', timer: 'step', delayMs: LOOK_MS }),
    scheduleLasting: emitting({ type: 'setTimer', timer: 'lasted', delayMs: LASTING_MS }),
    scheduleSeeds: ({ context }) =>
      context.emit({ type: 'setTimer', timer: 'seedsRested', delayMs: context.seedRestMs }),
    pauseLonger: assign(({ context }) => ({ pauseMs: Math.min(2 * context.pauseMs, LONGEST_PAUSE_MS) })),
    restLonger: assign(({ context }) => ({ seedRestMs: Math.min(2 * context.seedRestMs, LONGEST_SEED_REST_MS) })),
    endBackOff: assign(() => NO_BACK_OFF),
  },
}).createMachine({
  id: 'discovery',
  description: 'A node on a public network keeps three gossip peers, and replaces those that disconnect.',
  context: ({ input }) => ({ ...input, ...NO_BACK_OFF }),
  type: 'parallel',
  states: {
    search: {
      description: 'Does the node look for gossip peers?',
      initial: 'loading',
      on: { suspend: '.suspended' },
      states: {
        loading: {
          description: 'The node has not joined the network, and dials nobody. A standby never gets further.',
          on: {
            suspend: {},
            start: [
              { guard: 'isSuspended', target: 'suspended' },
              { target: 'pausing', actions: 'scheduleFirstRound' },
            ],
          },
        },
        suspended: {
          description: 'The node has woken from sleep, and dials nobody until it has synced the chain.',
          on: { resume: { target: 'pausing', actions: ['endBackOff', 'forgetAttempts', 'scheduleFirstRound'] } },
        },
        pausing: {
          description: 'The node waits for the next round. The pause doubles with each round, up to a minute.',
          on: {
            step: [
              { guard: and(['lacksPeers', 'areSeedsDue']), target: 'asking' },
              { guard: 'lacksPeers', target: 'dialling' },
              { target: 'enough' },
            ],
          },
        },
        asking: {
          description: 'The node asks the DNS seeds, and waits for at most three seconds.',
          entry: ['askSeeds', 'scheduleAskingOver'],
          on: { answered: 'dialling', step: 'dialling' },
        },
        dialling: {
          description:
            'The node dials one candidate for each missing peer, chosen from the DNS seeds, its built-in list and ' +
            'the graph.',
          entry: 'dial',
          on: { dialled: { target: 'pausing', actions: ['scheduleRound', 'pauseLonger'] } },
        },
        enough: {
          description:
            'The node has three gossip peers. While its graph is still empty, it replaces one every two minutes.',
          entry: ['scheduleLook', 'scheduleLasting'],
          on: {
            step: [{ guard: 'lacksPeers', target: 'pausing', actions: 'scheduleRound' }, { actions: 'scheduleLook' }],
            lasted: [{ guard: 'isGraphEmpty', actions: ['dropOldest', 'scheduleLasting'] }, { actions: 'endBackOff' }],
          },
        },
      },
    },
    seeds: {
      description: 'May the DNS seeds be asked?',
      initial: 'due',
      states: {
        due: {
          description: 'The next round begins with a query to the seeds.',
          on: { step: { guard: and(['isPausing', 'lacksPeers']), target: 'resting' } },
        },
        resting: {
          description:
            'The seeds were queried. The delay until the next query doubles, from a minute to an hour. It is reset after sleep, or once the peers are stable.',
          entry: ['scheduleSeeds', 'restLonger'],
          on: {
            seedsRested: 'due',
            resume: 'due',
            lasted: { guard: and(['hasEnough', not('isGraphEmpty')]), target: 'due' },
          },
        },
      },
    },
  },
});
