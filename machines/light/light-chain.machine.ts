import { assign, setup } from 'xstate';

/** Once one peer has sent all its headers, the others have this long to send theirs. */
const PATIENCE_MS = 10_000;

/** The peer counts, reported once a second and whenever a peer connects, disconnects or finishes sending headers. */
interface Count {
  readonly type: 'counted';
  readonly nowMs: number;
  /** The target number of peers. */
  readonly numWanted: number;
  readonly numReady: number;
  /** The number of ready peers that have sent all their headers. */
  readonly numHeard: number;
}

export const lightChainMachine = setup({
  types: { context: {} as { readonly firstHeardMs: number }, events: {} as Count | { readonly type: 'stop' } },
  guards: {
    isAlone: ({ event }) => event.type === 'counted' && event.numReady === 0,
    hasHeardNone: ({ event }) => event.type === 'counted' && event.numHeard === 0,
    hasHeardOne: ({ event }) => event.type === 'counted' && event.numHeard > 0,
    hasHeardAll: ({ event }) => event.type === 'counted' && event.numHeard >= event.numWanted,
    hasWaited: ({ context, event }) => event.type === 'counted' && event.nowMs - context.firstHeardMs >= PATIENCE_MS,
  },
  actions: { noteTime: assign(({ event }) => (event.type === 'counted' ? { firstHeardMs: event.nowMs } : {})) },
}).createMachine({
  id: 'lightChain',
  description: 'Has a light node received headers from enough Bitcoin peers to choose the best chain?',
  context: { firstHeardMs: 0 },
  initial: 'awaitingFirst',
  on: { stop: '.stopped' },
  states: {
    awaitingFirst: {
      description: 'No peer has sent all its headers yet. The node processes no blocks.',
      on: {
        counted: [
          { guard: 'hasHeardAll', target: 'following' },
          { guard: 'hasHeardOne', target: 'awaitingOthers', actions: 'noteTime' },
        ],
      },
    },
    awaitingOthers: {
      description:
        'The other peers have ten seconds to send their headers. The quickest must not decide alone which chain ' +
        'is the best, or which blocks are skipped.',
      on: {
        counted: [
          { guard: 'hasHeardNone', target: 'awaitingFirst' },
          { guard: 'hasHeardAll', target: 'following' },
          { guard: 'hasWaited', target: 'following' },
        ],
      },
    },
    following: {
      description: 'The node reads the blocks of the chain with the most work, while it has a peer.',
      on: { counted: { guard: 'isAlone', target: 'awaitingFirst' } },
    },
    stopped: { description: 'The node has stopped.' },
  },
});
