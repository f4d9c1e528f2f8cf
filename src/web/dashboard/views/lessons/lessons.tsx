import type { LessonInfo, LessonRun } from '../../../../devnet/cluster/lessons/contract.ts';
import { control, isPreparing } from '../../actions/cluster-actions.tsx';
import { send } from '../../api/request.ts';
import { clusterMesh, isCluster } from '../../api/server.ts';
import { ActionButton } from '../../ui/action.tsx';
import { Panel } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { StepWords, isOver } from './lesson-bar.tsx';

/** Offers a cluster's lessons, and lists the steps of the last one. */
export function LessonsPage() {
  const run = clusterMesh.value?.lesson;
  return (
    <>
      <div class="page-head">
        <h1>Lessons</h1>
        <p class="muted">
          {isCluster.value
            ? 'Each plays a story on these nodes, step by step. Random payments and automatic blocks rest meanwhile.'
            : 'Lessons need a cluster: start one with `runnel cluster`.'}
        </p>
      </div>
      {isCluster.value && (
        <div class="stack">
          <Choice isFree={!isPreparing() && (run === undefined || isOver(run))} />
          {run !== undefined && run.steps.length > 0 && <Steps run={run} />}
        </div>
      )}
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
                    return 'The lesson begins';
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

function Steps({ run: { title, steps } }: { readonly run: LessonRun }) {
  return (
    <Panel title={`The steps so far: ${title}`}>
      <ol class="lesson-steps">
        {steps.map((step, index) => (
          <li key={index}>
            <StepWords step={step} />
          </li>
        ))}
      </ol>
    </Panel>
  );
}
