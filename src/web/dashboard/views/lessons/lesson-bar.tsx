/** Shows the present step of a cluster's lesson above the other pages, so that its words stay while the student looks around. */
import { signal } from '@preact/signals';
import type { LessonCommand, LessonRun, Step } from '../../../../devnet/cluster/lessons/contract.ts';
import { route } from '../../api/location.ts';
import { send } from '../../api/request.ts';
import { clusterMesh } from '../../api/server.ts';
import { harmless } from '../../lib/text.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { toast } from '../../ui/toasts.tsx';
import { Marked } from './marks.tsx';
import './lessons.css';

const states: Readonly<Record<LessonRun['state'], { readonly tone: Tone; readonly text: string }>> = {
  playing: { tone: 'busy', text: 'playing' },
  paused: { tone: 'warn', text: 'paused' },
  tidying: { tone: 'busy', text: 'cleaning up' },
  done: { tone: 'good', text: 'done' },
  stopped: { tone: 'idle', text: 'stopped' },
  failed: { tone: 'bad', text: 'failed' },
};

/** The number of the run that the student has closed. */
const closedRun = signal<number | undefined>(undefined);

export const isOver = ({ state }: LessonRun): boolean => ['done', 'stopped', 'failed'].includes(state);

export const isUnderWay = ({ state }: LessonRun): boolean => state === 'playing' || state === 'paused';

/** Returns the lesson that is being played, or the last one until the student closes it. */
export function shownLesson(): LessonRun | undefined {
  const lesson = clusterMesh.value?.lesson;
  return lesson?.run === closedRun.value ? undefined : lesson;
}

/** The stream of events brings the result, so the answer is not needed. */
export function command(name: LessonCommand): void {
  send('POST', `/cluster/lesson/${name}`, {}).catch((error: Error) => toast(error.message, 'bad'));
}

/** Keeps the next step from replacing what the reader looks at. */
export function pause(): void {
  if (clusterMesh.value?.lesson?.state === 'playing') command('pause');
}

export function LessonBar() {
  const lesson = shownLesson();
  if (lesson === undefined || route.value?.view === 'lessons') return null;
  const step = lesson.steps.at(-1);
  return (
    <section class="lesson-bar" aria-label="Lesson">
      <p class="lesson-place">
        <strong>{lesson.title}</strong>
        <Progress lesson={lesson} number={Math.max(1, lesson.steps.length)} />
        <a href="#/lessons">Show the figure</a>
        <RunControls lesson={lesson} />
      </p>
      <div class="lesson-words" aria-live="polite">
        {step !== undefined && <StepWords step={step} />}
        <Outcome lesson={lesson} />
      </div>
      <StepButton lesson={lesson} onNext={() => command('next')} />
    </section>
  );
}

export function Progress({
  lesson: { numSteps, state, isActing },
  number,
}: {
  readonly lesson: LessonRun;
  readonly number: number;
}) {
  return (
    <>
      <span class="muted">
        step {number} of {numSteps}
      </span>
      <Badge tone={states[state].tone}>{isActing ? 'the nodes are at work' : states[state].text}</Badge>
    </>
  );
}

export function Outcome({ lesson: { failure, ending } }: { readonly lesson: LessonRun }) {
  return (
    <>
      {failure !== undefined && <p class="problem">The lesson failed: {harmless(failure, 500)}</p>}
      {ending !== undefined && <p class="lesson-aside muted">{ending}</p>}
    </>
  );
}

/** Pauses or ends the lesson as a whole. */
export function RunControls({ lesson }: { readonly lesson: LessonRun }) {
  if (!isUnderWay(lesson)) return null;
  const isPaused = lesson.state === 'paused';
  return (
    <span class="lesson-run">
      <button type="button" class="quiet" onClick={() => command(isPaused ? 'resume' : 'pause')}>
        {isPaused ? 'Continue' : 'Pause'}
      </button>
      <button type="button" class="quiet" onClick={() => command('stop')}>
        Stop
      </button>
    </span>
  );
}

/** Shows a step's one button, which leads to the next step or closes a lesson that is over. */
export function StepButton({ lesson, onNext }: { readonly lesson: LessonRun; readonly onNext: () => void }) {
  if (lesson.state === 'tidying') return null;
  if (isOver(lesson)) {
    return (
      <button type="button" class="lesson-next" onClick={() => (closedRun.value = lesson.run)}>
        Close
      </button>
    );
  }
  return (
    <button type="button" class="lesson-next primary" aria-disabled={lesson.isActing} onClick={onNext}>
      Next step
    </button>
  );
}

export function StepWords({ step: { title, text, figure, look } }: { readonly step: Step }) {
  return (
    <>
      <p>
        <strong>{title}.</strong> <Marked text={text} frame={figure?.at(-1)} />
      </p>
      <p class="lesson-aside">
        Look at:{' '}
        <a href={look.href} onClick={pause}>
          {look.text}
        </a>
      </p>
    </>
  );
}
