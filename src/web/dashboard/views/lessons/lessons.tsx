import { useEffect, useRef, useState } from 'preact/hooks';
import type { LessonInfo, LessonRun } from '../../../../devnet/cluster/lessons/contract.ts';
import { control, isPreparing } from '../../actions/cluster-actions.tsx';
import { send } from '../../api/request.ts';
import { isCluster } from '../../api/server.ts';
import { ActionButton } from '../../ui/action.tsx';
import { Panel } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { Figure } from './figure.tsx';
import {
  command,
  isOver,
  isUnderWay,
  Outcome,
  pause,
  Progress,
  RunControls,
  shownLesson,
  StepButton,
  StepWords,
} from './lesson-bar.tsx';

/** Shows the lesson that is being played, or offers a cluster's lessons. */
export function LessonsPage() {
  const run = shownLesson();
  if (run !== undefined) {
    return (
      <div class="lesson-page stack">
        <Stage key={run.run} lesson={run} />
        {isOver(run) && <Choice isFree />}
      </div>
    );
  }
  return (
    <>
      <div class="page-head">
        <h1>Lessons</h1>
        <p class="muted">
          {isCluster.value
            ? 'Each lesson runs a scenario on these nodes, step by step. Random payments and automatic blocks are paused meanwhile.'
            : 'Lessons need a cluster: start one with `runnel cluster`.'}
        </p>
      </div>
      {isCluster.value && <Choice isFree={!isPreparing()} />}
    </>
  );
}

function Choice({ isFree }: { readonly isFree: boolean }) {
  const loader = useLoader(
    'lessons',
    async (abort) => (await send('GET', '/cluster/lessons', undefined, abort)) as { lessons: LessonInfo[] },
    () => false,
  );
  return (
    <Loaded from={loader}>
      {({ lessons }) => (
        <div class="gallery lessons">
          {lessons.map(({ name, title, summary, numSteps }) => (
            <Panel key={name} title={title}>
              <p class="muted">{summary}</p>
              {isFree ? (
                <ActionButton
                  class="primary"
                  busyText="Preparing …"
                  act={async () => {
                    await control(`/cluster/lessons/${name}/play`);
                    window.scrollTo(0, 0);
                    return undefined;
                  }}
                >
                  Play {numSteps} steps
                </ActionButton>
              ) : (
                <button type="button" disabled>
                  Play {numSteps} steps
                </button>
              )}
            </Panel>
          ))}
        </div>
      )}
    </Loaded>
  );
}

// Shows a lesson's figure with its words. One slider moves through all that has happened, and on to the next step.

/** A new step shows each of its moments this long. */
const MOMENT_MS = 1_100;

function Stage({ lesson }: { readonly lesson: LessonRun }) {
  const { title, numSteps, steps, isActing } = lesson;
  const moments = steps.flatMap((step, index) =>
    (step.figure ?? [undefined]).map((frame) => ({ step, number: index + 1, frame })),
  );
  const last = moments.length - 1;
  const [place, setPlace] = useState(last);
  const timer = useRef<ReturnType<typeof setInterval> | undefined>(undefined);
  /** A drag fires many events, and must ask only once for each step. */
  const askedAfter = useRef(0);
  useEffect(() => {
    const isCalm = matchMedia('(prefers-reduced-motion: reduce)').matches;
    let next = isCalm ? last : moments.findIndex(({ number }) => number === steps.length);
    setPlace(next);
    timer.current = setInterval(() => (next < last ? setPlace(++next) : clearInterval(timer.current)), MOMENT_MS);
    return () => clearInterval(timer.current);
  }, [steps.length]);
  const drag = (slider: HTMLInputElement): void => {
    const wanted = slider.valueAsNumber;
    clearInterval(timer.current);
    pause();
    slider.valueAsNumber = Math.min(wanted, last);
    setPlace(slider.valueAsNumber);
    if (wanted <= last || isActing || !isUnderWay(lesson) || askedAfter.current === steps.length) return;
    askedAfter.current = steps.length;
    command('next');
  };
  const { step, number = 1, frame } = moments[place] ?? {};
  /** A reader who has gone back sees the steps again that the nodes have played already. */
  const goOn = (): void => {
    if (number >= steps.length) command('next');
    else setPlace(moments.findLastIndex((each) => each.number === number + 1));
  };
  const moment =
    step?.figure !== undefined && frame !== undefined && step.figure.length > 1
      ? `, moment ${step.figure.indexOf(frame) + 1}`
      : '';
  return (
    <section class="lesson-stage panel" aria-label="Lesson">
      <div class="lesson-place">
        <h1>{title}</h1>
        <Progress lesson={lesson} number={number} />
        <RunControls lesson={lesson} />
      </div>
      <div class="lesson-drive">
        <label for="lesson-slider" class="muted">
          Drag
        </label>
        <input
          id="lesson-slider"
          type="range"
          aria-label="Drag the lesson forward and back"
          aria-valuetext={`Step ${number}${moment}: ${step?.title ?? ''}`}
          min={0}
          max={last + numSteps - steps.length}
          value={Math.max(0, place)}
          onInput={({ currentTarget }) => drag(currentTarget)}
        />
        <StepButton lesson={lesson} onNext={goOn} />
      </div>
      {frame !== undefined && <Figure frame={frame} label={`Figure of step ${number}`} />}
      <div class="lesson-words" aria-live="polite">
        {step !== undefined && <StepWords step={step} />}
        {place === last && <Outcome lesson={lesson} />}
      </div>
    </section>
  );
}
