/** Stands in for the dashboard's header until the visitor asks for more, so that the mesh and Pay come first. */
import type { ComponentChildren } from 'preact';
import { formatRoute } from '../../devnet/cluster/dashboard-route.ts';
import { route } from '../dashboard/api/location.ts';
import { Pay } from './pay.tsx';

export function Welcome({ onMore, children }: { readonly onMore: () => void; readonly children: ComponentChildren }) {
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
          <Pay />
        </div>
      )}
    </section>
  );
}
