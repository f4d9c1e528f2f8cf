import { splitCitation } from '../../../statechart/bolt-links.ts';
import type { LaidOutState } from '../../../statechart/laid-out.ts';
import { Explained } from './explained.tsx';

/** Explains a state of a chart in words, with a link to its section of the BOLTs. */
export function StateText(props: {
  readonly state: LaidOutState;
  /** Undefined for a chart without a machine. */
  readonly isActive: boolean | undefined;
  /** The user chose the state, so a screen reader tells of it. */
  readonly isChosen: boolean;
}) {
  const { state, isActive, isChosen } = props;
  const { text, link } = splitCitation(state.description ?? '');
  const code = Object.entries({
    Tags: state.tags,
    'On entry': state.entry,
    'On exit': state.exit,
    'Stays in it on': state.internal,
  }).filter(([, lines]) => lines.length > 0);
  return (
    <div class="state-text" aria-live={isChosen ? 'polite' : 'off'}>
      <p class="state-name">
        {state.path.join(' › ') || state.label}
        {isActive !== undefined && <span class="muted">{isActive ? ' – active' : ' – not active'}</span>}
      </p>
      {text !== '' && <Explained text={text} />}
      {link !== undefined && (
        <a href={link.url} target="_blank" rel="noreferrer">
          {link.label}
        </a>
      )}
      {code.length > 0 && (
        <details>
          <summary>What it does, by the names in the code</summary>
          {code.map(([title, lines]) => (
            <p key={title}>
              <span class="muted">{title}:</span> <span class="mono">{lines.join(', ')}</span>
            </p>
          ))}
        </details>
      )}
    </div>
  );
}
