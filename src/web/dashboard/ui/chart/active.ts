/** Finds the states of a chart in which a machine is. */
import type { StateValue } from '../../../../api/fields.ts';
import { stateTitle } from '../../../statechart/titles.ts';

interface State {
  readonly id: string;
  readonly path: readonly string[];
}

/** Returns the ids of the active states for a state value, together with the states around them. */
export function activeStates(states: readonly State[], value: StateValue | undefined): ReadonlySet<string> {
  return new Set(states.filter(({ path }) => value !== undefined && isIn(value, path)).map(({ id }) => id));
}

function isIn(value: StateValue, path: readonly string[]): boolean {
  const [name, ...rest] = path;
  if (name === undefined) return true;
  if (typeof value === 'string') return value === name && rest.length === 0;
  const inside = Object.hasOwn(value, name) ? value[name] : undefined;
  return inside !== undefined && (rest.length === 0 || isIn(inside, rest));
}

/** Names the active states below the state `parent` as the chart does: `Closing on chain › Our force close`. */
export function activeWords(parent: string, value: StateValue): string {
  if (typeof value === 'string') return stateTitle(`${parent}.${value}`);
  return Object.entries(value)
    .map(([name, inner]) => `${activeWords(parent, name)} › ${activeWords(`${parent}.${name}`, inner)}`)
    .join('; ');
}
