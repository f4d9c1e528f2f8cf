/** Shows the dashboard with the playground's welcome, or its bar and guide, or why it is not there. */
import { signal } from '@preact/signals';
import { go, route } from '../dashboard/api/location.ts';
import { isPlayground, clusterMesh } from '../dashboard/api/server.ts';
import { App } from '../dashboard/app.tsx';
import { harmless } from '../dashboard/lib/text.ts';
import { ExportAudit } from './export-audit.tsx';
import { Guide } from './guide.tsx';
import { CopyLink, OpenLink, StartAgain } from './link-actions.tsx';
import { Pay } from './pay.tsx';
import { Stepper } from './stepper.tsx';
import { Welcome } from './welcome.tsx';
import { failure, progress, warning } from './worker-client.ts';

const isMoreWanted = signal(false);
const isGuideWanted = signal(true);

export function Page() {
  if (failure.value !== undefined) return <Failed reason={failure.value} />;
  if (!isPlayground.value) return <Starting />;
  const view = route.value?.view;
  // Only the bar can deliver paused messages, and a link may open in a pause.
  const isPaused = clusterMesh.value?.messages?.isPaused === true;
  if (!isMoreWanted.value && !isPaused && (view === 'mesh' || view === 'lessons')) {
    return (
      <App>
        <Welcome onMore={() => (isMoreWanted.value = true)}>
          <Warning />
        </Welcome>
      </App>
    );
  }
  const hasGuide = isGuideWanted.value && route.value?.view === 'mesh';
  const toggleGuide = (): void => {
    isGuideWanted.value = !hasGuide;
    if (route.value?.view !== 'mesh') go({ view: 'mesh' });
  };
  return (
    <App>
      <section class="playground-bar screen-only" aria-label="Playground">
        <Stepper />
        <Pay />
        <div class="buttons">
          <button type="button" aria-expanded={hasGuide} onClick={toggleGuide}>
            Guide
          </button>
          <ExportAudit />
          <CopyLink />
          <OpenLink />
          <StartAgain />
        </div>
        <Warning />
      </section>
      {hasGuide && <Guide />}
    </App>
  );
}

function Warning() {
  if (warning.value === undefined) return null;
  return (
    <p class="notice" role="alert">
      {harmless(warning.value, 500)}{' '}
      <button type="button" class="quiet" onClick={() => (warning.value = undefined)}>
        Dismiss
      </button>
    </p>
  );
}

function Starting() {
  const { text, done, total } = progress.value;
  return (
    <main class="playground-start stack">
      <h1>Runnel's playground</h1>
      <p>Real Lightning nodes and a Bitcoin chain of their own are starting in this tab.</p>
      <progress aria-label="Start" {...(done > 0 && { value: done, max: total })} />
      <p class="muted" role="status">
        {harmless(text)} …
      </p>
      {total > 0 && (
        <div class="buttons">
          <StartAgain />
        </div>
      )}
    </main>
  );
}

function Failed({ reason }: { readonly reason: string }) {
  return (
    <main class="playground-start stack">
      <h1>The playground cannot go on</h1>
      <p class="problem warning" role="alert">
        {harmless(reason, 500)}
      </p>
      {isPlayground.value && (
        <p>The address holds your steps. Reload the page to replay them, or put it in a bug report.</p>
      )}
      <div class="buttons">
        <StartAgain />
        <OpenLink />
      </div>
    </main>
  );
}
