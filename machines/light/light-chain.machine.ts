import { assign, setup } from 'xstate';

/** Once one peer has told its headers, the others get this long to tell theirs. */
const PATIENCE_MS = 10_000;

/** The chain counts its peers whenever one comes, goes or tells its headers, and once a second. */
interface Count {
  readonly type: 'counted';
  readonly nowMs: number;
  /** The chain tries to have so many peers. */
  readonly numWanted: number;
  readonly numReady: number;
  /** So many of the ready peers have told all their headers. */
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
  description: 'Has a light node heard enough of its Bitcoin peers to follow the best chain that they have told?',
  context: { firstHeardMs: 0 },
  initial: 'awaitingFirst',
  on: { stop: '.stopped' },
  states: {
    awaitingFirst: {
      description: 'No peer has told all its headers. The node reads no block.',
      on: {
        counted: [
          { guard: 'hasHeardAll', target: 'following' },
          { guard: 'hasHeardOne', target: 'awaitingOthers', actions: 'noteTime' },
        ],
      },
    },
    awaitingOthers: {
      description:
        'The other peers have ten seconds to tell their headers. The quickest must not decide alone which chain is ' +
        'the best, or which blocks are skipped.',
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
