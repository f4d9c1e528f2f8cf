import type { ComponentChildren } from 'preact';
import { Panel } from '../../ui/panel.tsx';

/** Says how to begin, where nothing was sold or bought yet. */
export function Start(props: {
  readonly title: string;
  /** Makes the token that the program needs. */
  readonly command: string;
  readonly children: ComponentChildren;
}) {
  return (
    <Panel title={props.title} class="start">
      <p>{props.children} It needs a token:</p>
      <p>
        <code class="wrap">{props.command}</code>
      </p>
      <p class="muted">
        The page <code>docs/building/paid-http.md</code> in Runnel's folder has the details.
      </p>
    </Panel>
  );
}
