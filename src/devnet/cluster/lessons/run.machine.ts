/** Describes one run of a lesson: its steps, the pace at which they come, and the ways in which it ends. */
import { assign, fromPromise, setup, stateIn, type SnapshotFrom } from 'xstate';
import { messageOf } from '../../../lightning/network/errors.ts';
import type { LessonCommand, LessonRun, Step } from './contract.ts';
import type { Session } from './session.ts';

interface RunInput {
  /** Resolves once the mesh is at rest, and rejects if the lesson cannot be played there. */
  readonly session: Promise<Session>;
  /** A step stays this long before the next begins. */
  readonly stepMs: number;
}

interface RunContext extends RunInput {
  readonly steps: readonly Step[];
  readonly ending?: string;
  readonly failure?: string;
}

interface OnSession {
  readonly input: RunInput['session'];
}

const chart = setup({
  types: { context: {} as RunContext, events: {} as { readonly type: LessonCommand }, input: {} as RunInput },
  actors: {
    open: fromPromise(({ input }: OnSession) => input),
    step: fromPromise(async ({ input }: OnSession) => (await input).step()),
    tidy: fromPromise(async ({ input }: OnSession) => (await input).tidy()),
  },
  actions: {
    noteStep: assign({ steps: ({ context }, step: Step) => [...context.steps, step] }),
    noteEnding: assign({ ending: (_, ending: string) => ending }),
    noteFailure: assign({
      failure: ({ context }, failure: string) => [context.failure, failure].filter(Boolean).join('; '),
    }),
  },
  guards: {
    isPlaying: stateIn({ underWay: { pace: 'playing' } }),
    isStopping: stateIn({ underWay: { pace: 'stopping' } }),
  },
  delays: { reading: ({ context }) => context.stepMs },
});

const tidyingBefore = (end: 'done' | 'stopped' | 'failed') =>
  chart.createStateConfig({
    invoke: {
      src: 'tidy',
      input: ({ context }) => context.session,
      onDone: { target: `#lesson.${end}`, actions: { type: 'noteEnding', params: ({ event }) => event.output } },
      onError: {
        target: '#lesson.failed',
        actions: {
          type: 'noteFailure',
          params: ({ event }) => `the cluster could not be cleaned up: ${messageOf(event.error)}`,
        },
      },
    },
  });

export const runMachine = chart.createMachine({
  id: 'lesson',
  context: ({ input }) => ({ ...input, steps: [] }),
  initial: 'idle',
  states: {
    idle: {
      description: 'The lesson waits until the mesh is idle. No step has run yet.',
      invoke: { src: 'open', input: ({ context }) => context.session, onDone: 'underWay', onError: 'refused' },
    },
    underWay: {
      type: 'parallel',
      states: {
        pace: {
          initial: 'playing',
          states: {
            playing: { on: { pause: 'paused', stop: 'stopping' } },
            paused: { on: { resume: 'playing', stop: 'stopping' } },
            stopping: { description: 'A step is never cut short: the run ends after it.' },
          },
        },
        step: {
          initial: 'acting',
          states: {
            acting: {
              description: 'The nodes do what the step is about.',
              invoke: {
                src: 'step',
                input: ({ context }) => context.session,
                onDone: [
                  {
                    guard: ({ event }) => event.output.isLast,
                    target: '#lesson.tidying.afterLastStep',
                    actions: { type: 'noteStep', params: ({ event }) => event.output.step },
                  },
                  { target: 'shown', actions: { type: 'noteStep', params: ({ event }) => event.output.step } },
                ],
                onError: {
                  target: '#lesson.tidying.afterFailure',
                  actions: { type: 'noteFailure', params: ({ event }) => messageOf(event.error) },
                },
              },
            },
            shown: {
              always: { guard: 'isStopping', target: '#lesson.tidying.afterStop' },
              on: { next: 'acting' },
              initial: 'reading',
              states: {
                reading: { after: { reading: 'read' } },
                read: {
                  always: { guard: 'isPlaying', target: '#lesson.underWay.step.acting' },
                },
              },
            },
          },
        },
      },
    },
    tidying: {
      description: 'The cluster is cleaned up.',
      initial: 'afterLastStep',
      states: {
        afterLastStep: tidyingBefore('done'),
        afterStop: tidyingBefore('stopped'),
        afterFailure: tidyingBefore('failed'),
      },
    },
    refused: { type: 'final' },
    done: { type: 'final' },
    stopped: { type: 'final' },
    failed: { type: 'final' },
  },
});

/** Returns what the cluster shows of a run that has begun. */
export function progressOf(
  snapshot: SnapshotFrom<typeof runMachine>,
): Pick<LessonRun, 'state' | 'isActing' | 'steps' | 'ending' | 'failure'> {
  const { steps, ending, failure } = snapshot.context;
  const paces = ['playing', 'paused'] as const;
  const ends = ['done', 'stopped', 'failed'] as const;
  return {
    state:
      paces.find((pace) => snapshot.matches({ underWay: { pace } })) ??
      ends.find((end) => snapshot.matches(end)) ??
      'tidying',
    isActing: snapshot.matches({ underWay: { step: 'acting' } }),
    steps: [...steps],
    ...(ending !== undefined && { ending }),
    ...(failure !== undefined && { failure }),
  };
}
