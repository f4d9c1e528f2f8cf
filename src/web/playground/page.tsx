/** Shows the dashboard with the playground's welcome, or its bar and guide, or why it is not there. */
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { formatRoute } from '../../devnet/cluster/dashboard-route.ts';
import { go, route } from '../dashboard/api/location.ts';
import { isPlayground, clusterMesh } from '../dashboard/api/server.ts';
import { App } from '../dashboard/app.tsx';
import { harmless } from '../dashboard/lib/text.ts';
import { Field, FormAction } from '../dashboard/ui/action.tsx';
import { toast } from '../dashboard/ui/toasts.tsx';
import { MeshActions, Pay } from '../dashboard/views/mesh/mesh-actions.tsx';
import { isOutgrown, openFragment, startAgain, updateAddress } from './address.ts';
import { ExportAudit } from './export-audit.tsx';
import { Guide } from './guide.tsx';
import { fragmentIn } from './situation.ts';
import { Stepper } from './stepper.tsx';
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
        {view !== 'mesh' && <Pay />}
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
      <h1>The playground cannot continue</h1>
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

// Offers the actions that share a situation, or leave it for another.

async function copyLink(): Promise<void> {
  updateAddress();
  if (isOutgrown.value) toast('A link cannot hold so many steps: this one ends at an earlier moment.', 'warn');
  try {
    await navigator.clipboard.writeText(location.href);
    toast('The link is copied. Anyone who has this file can replay your steps with “Open link”.', 'good');
  } catch {
    toast('The browser did not allow copying. Copy the link from the address bar.', 'bad');
  }
}

const CopyLink = () => (
  <button type="button" onClick={() => void copyLink()}>
    Copy link
  </button>
);

const OpenLink = () => (
  <FormAction
    title="Open somebody's link"
    button="Open link …"
    submit="Replay"
    act={async ({ link = '' }) => {
      openFragment(fragmentIn(link));
      return 'The replay begins';
    }}
  >
    <p>New nodes replay the link's steps. The browser's back button returns to yours.</p>
    <Field name="link" label="Link" required hint="It does not matter where its sender keeps the file." />
  </FormAction>
);

const StartAgain = () => (
  <button type="button" title="The browser's back button undoes this" onClick={startAgain}>
    Start again
  </button>
);

// Stands in for the dashboard's header until the visitor asks for more, so that the mesh and Pay come first.

function Welcome({ onMore, children }: { readonly onMore: () => void; readonly children: ComponentChildren }) {
  const isMesh = route.value?.view === 'mesh';
  const more = (): void => {
    onMore();
    // The button leaves the page, and the keyboard must not lose its place.
    document.getElementById('main')?.focus({ preventScroll: true });
  };
  return (
    <section class="welcome screen-only" aria-label="Playground">
      <div class="welcome-top">
        <strong>Runnel's playground</strong>
        <a href={formatRoute({ view: isMesh ? 'lessons' : 'mesh' })}>{isMesh ? 'Lessons' : 'Mesh'}</a>
        <button type="button" class="quiet" onClick={more}>
          More
        </button>
      </div>
      {children}
      {isMesh && (
        <div class="welcome-words">
          <h1>Lightning in your browser</h1>
          <p class="muted">
            These are real nodes with play money. Each bar is a channel. Pay, and watch the money move.
          </p>
          <MeshActions />
        </div>
      )}
    </section>
  );
}
