import { AddTower } from '../../actions/tower-actions.tsx';
import { currentClient, isPlayground } from '../../api/server.ts';
import { withCode } from '../../ui/states.tsx';
import './towers.css';

/** Towers come and go without an event, so a view that shows cover is loaded again at this interval. */
export const COVER_REFRESH_MS = 3_000;

/** Says in one line whether the node, or one of its channels, is safe while the node is offline. */
export function CoverLine({ cover }: { readonly cover: { readonly covered: boolean; readonly text: string } }) {
  // The playground has no towers to advise.
  if (isPlayground.value) return null;
  // A node without towers points to the help of the command line, and the page has a button for that.
  const text = cover.text.replace(/, or see `[^`]*`/, '');
  return (
    <div class={`cover ${cover.covered ? 'covered' : 'exposed'}`}>
      <p>{withCode(text)}</p>
      {text !== cover.text && <AddTower client={currentClient()} />}
    </div>
  );
}
