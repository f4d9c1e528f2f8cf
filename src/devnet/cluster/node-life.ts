/** Describes the life of a node's process, for everyone who watches or controls it. */
import { assign, fromPromise, setup, type SnapshotFrom } from 'xstate';

export interface NodeLifeInput {
  /** Starts the process. When the process has ended, resolves with the error to report if nobody wanted that. */
  readonly run: () => Promise<Error>;
  /** Resolves once the running process answers its API. Rejects if it does not. */
  readonly answer: () => Promise<void>;
  /** Asks the process to end in order. */
  readonly terminate: () => void;
  /** Kills the process at once, as in a crash. */
  readonly kill: () => void;
}

interface NodeLifeContext extends NodeLifeInput {
  /** The reason why the process does not run, if nobody wanted it to end. */
  readonly failure: unknown;
}

/** All of these events may come in any state and any number of times. The last one decides. */
export type NodeLifeEvent = { readonly type: 'restart' } | { readonly type: 'stop' } | { readonly type: 'kill' };

export const nodeLifeMachine = setup({
  types: { context: {} as NodeLifeContext, events: {} as NodeLifeEvent, input: {} as NodeLifeInput },
  actors: {
    process: fromPromise<Error, () => Promise<Error>>(({ input: run }) => run()),
    answer: fromPromise<void, () => Promise<void>>(({ input: answer }) => answer()),
  },
  actions: {
    terminate: ({ context }) => context.terminate(),
    kill: ({ context }) => context.kill(),
    forgetFailure: assign({ failure: undefined }),
  },
}).createMachine({
  id: 'node',
  context: ({ input }) => ({ ...input, failure: undefined }),
  initial: 'down',
  states: {
    down: {
      description: 'No process runs.',
      tags: ['settled'],
      on: { restart: 'alive' },
    },
    alive: {
      description: 'A process is running. The substate says whether the node is usable.',
      initial: 'starting',
      entry: 'forgetFailure',
      invoke: {
        id: 'process',
        src: 'process',
        input: ({ context }) => context.run,
        onDone: { target: 'down', actions: assign({ failure: ({ event }) => event.output }) },
        onError: { target: 'down', actions: assign({ failure: ({ event }) => event.error }) },
      },
      states: {
        starting: {
          description: 'The API does not answer yet.',
          invoke: {
            src: 'answer',
            input: ({ context }) => context.answer,
            onDone: 'up',
            onError: {
              target: 'ending.forGood',
              actions: [assign({ failure: ({ event }) => event.error }), 'kill'],
            },
          },
          on: {
            stop: { target: 'ending.forGood', actions: 'terminate' },
            kill: { target: 'ending.forGood', actions: 'kill' },
          },
        },
        up: {
          description: 'The API answers.',
          tags: ['settled'],
          on: {
            restart: { target: 'ending.toStartAgain', actions: 'terminate' },
            stop: { target: 'ending.forGood', actions: 'terminate' },
            kill: { target: 'ending.forGood', actions: 'kill' },
          },
        },
        ending: {
          description: 'The process was asked to exit.',
          on: { kill: { target: '.forGood', actions: 'kill' } },
          initial: 'forGood',
          states: {
            forGood: {
              on: {
                restart: 'toStartAgain',
                'xstate.done.actor.process': '#node.down',
              },
            },
            toStartAgain: {
              description: 'Two processes must not use one data folder: the next process waits until this one exits.',
              on: {
                stop: 'forGood',
                'xstate.done.actor.process': { target: '#node.alive', reenter: true },
              },
            },
          },
        },
      },
    },
  },
});

export type NodeState = 'up' | 'starting' | 'down';

/** Returns the state that the cluster shows. A process that is ending counts as down, since it is of no more use. */
export function nodeStateOf(snapshot: SnapshotFrom<typeof nodeLifeMachine>): NodeState {
  if (snapshot.matches({ alive: 'up' })) return 'up';
  return snapshot.matches({ alive: 'starting' }) || snapshot.matches({ alive: { ending: 'toStartAgain' } })
    ? 'starting'
    : 'down';
}
