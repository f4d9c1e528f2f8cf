type StateValue = string | { readonly [region: string]: StateValue };

/** Returns a state value on one line: `{ a: 'b', c: { d: 'e' } }` becomes `a:b c:(d:e)`. */
export function renderState(value: StateValue): string {
  if (typeof value === 'string') return value;
  return Object.entries(value)
    .map(([part, inner]) => `${part}:${typeof inner === 'string' ? inner : `(${renderState(inner)})`}`)
    .join(' ');
}

/** Renders the changes of an entry on one line. */
export function renderChanges(
  transitions: Readonly<Record<string, StateValue>>,
  htlcs: Readonly<Record<string, string | null>>,
): string {
  const regions = Object.entries(transitions).map(([region, state]) => `${region} → ${renderState(state)}`);
  const changed = Object.entries(htlcs).map(([htlc, state]) => `HTLC ${htlc} → ${state ?? 'ended'}`);
  return [...regions, ...changed].join('; ');
}

/** The chart's names of these states would mislead: a force close may be wanted, and lost state does not catch up. */
const LIFECYCLE_WORDS: Readonly<Record<string, string>> = { failed: 'force closing', fallenBehind: 'data loss' };

/** Names the state of a channel's lifecycle for people. JSON has the chart's own names. */
export const lifecycleText = (state: string): string =>
  LIFECYCLE_WORDS[state] ?? state.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
