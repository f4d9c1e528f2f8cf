/**
 * Joins phrases as `a, b and c`, and leaves out those that do not apply. `Intl.ListFormat` would do the same, but its first
 * use takes 20 ms and 5 MB.
 */
export function listed(phrases: readonly (string | false | undefined)[]): string {
  const all = phrases.filter((phrase) => typeof phrase === 'string');
  return all.length < 3 ? all.join(' and ') : `${all.slice(0, -1).join(', ')} and ${all.at(-1)}`;
}
