/** Shows the present step of a cluster's lesson above every page, so that its words stay while the student looks around. */
import { signal } from '@preact/signals';
import type { LessonCommand, LessonRun, Step } from '../../../../devnet/cluster/lessons/contract.ts';
import { send } from '../../api/request.ts';
import { clusterMesh } from '../../api/server.ts';
import { harmless } from '../../lib/text.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { toast } from '../../ui/toasts.tsx';
import './lessons.css';

const states: Readonly<Record<LessonRun['state'], { readonly tone: Tone; readonly text: string }>> = {
  playing: { tone: 'busy', text: 'playing' },
  paused: { tone: 'warn', text: 'paused' },
  tidying: { tone: 'busy', text: 'putting the cluster in order' },
  done: { tone: 'good', text: 'done' },
  stopped: { tone: 'idle', text: 'stopped' },
  failed: { tone: 'bad', text: 'failed' },
};

/** The number of the run whose bar the student has closed. */
const closedRun = signal<number | undefined>(undefined);

export const isOver = ({ state }: LessonRun): boolean => ['done', 'stopped', 'failed'].includes(state);

/** The stream of events brings the result, so the answer is not needed. */
function command(name: LessonCommand): void {
  send('POST', `/cluster/lesson/${name}`, {}).catch((error: Error) => toast(error.message, 'bad'));
}

export function LessonBar() {
  const lesson = clusterMesh.value?.lesson;
  if (lesson === undefined || lesson.run === closedRun.value) return null;
  const { title, numSteps, state, isActing, steps, ending, failure } = lesson;
  const step = steps.at(-1);
  return (
    <section class="lesson-bar" aria-label="Lesson">
      <p class="lesson-place">
        <a href="#/lessons">{title}</a>
        <span class="muted">
          step {Math.max(1, steps.length)} of {numSteps}
        </span>
        <Badge tone={states[state].tone}>{isActing ? 'the nodes are at work' : states[state].text}</Badge>
      </p>
      <div class="lesson-words" aria-live="polite">
        {step !== undefined && <StepWords step={step} />}
        {failure !== undefined && <p class="problem">The lesson failed: {harmless(failure, 500)}</p>}
        {ending !== undefined && <p class="muted">{ending}</p>}
      </div>
      <Controls lesson={lesson} />
    </section>
  );
}

function Controls({ lesson }: { readonly lesson: LessonRun }) {
  const { run, state, isActing } = lesson;
  if (state === 'tidying') return null;
  if (isOver(lesson)) {
    return (
      <div class="buttons in-row">
        <button type="button" onClick={() => (closedRun.value = run)}>
          Close
        </button>
      </div>
    );
  }
  return (
    <div class="buttons in-row">
      <button type="button" onClick={() => command(state === 'paused' ? 'resume' : 'pause')}>
        {state === 'paused' ? 'Go on' : 'Pause'}
      </button>
      <button type="button" class="primary" aria-disabled={isActing} onClick={() => command('next')}>
        Next step
      </button>
      <button type="button" onClick={() => command('stop')}>
        Stop
      </button>
    </div>
  );
}

/** Shows a step. Its link pauses the lesson, so that the next step does not replace the words under the reader. */
export function StepWords({ step: { title, text, look } }: { readonly step: Step }) {
  return (
    <>
      <p>
        <strong>{title}.</strong> {text}
      </p>
      <p>
        Look at:{' '}
        <a href={look.href} onClick={() => clusterMesh.value?.lesson?.state === 'playing' && command('pause')}>
          {look.text}
        </a>
      </p>
    </>
  );
}
