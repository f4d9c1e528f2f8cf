import type { LessonInfo } from '../../../../devnet/cluster/lessons/contract.ts';
import { control, isPreparing } from '../../actions/cluster-actions.tsx';
import { send } from '../../api/request.ts';
import { isCluster } from '../../api/server.ts';
import { ActionButton } from '../../ui/action.tsx';
import { Panel } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { isOver, shownLesson } from './lesson-bar.tsx';
import { Stage } from './stage.tsx';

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
            ? 'Each plays a story on these nodes, step by step. Random payments and automatic blocks rest meanwhile.'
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
