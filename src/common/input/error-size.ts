/** Keeps errors short. They quote wrong input, which may be as long as a whole file or request. */

const MAX_CHARACTERS = 2_000;
export const MAX_PROBLEMS = 20;

/** Leaves out the middle of a long text. Its beginning says what is wrong, and its end often what to do. */
export function abridged(text: string, most = MAX_CHARACTERS): string {
  if (text.length <= most) return text;
  const gap = (count: number): string => ` … (${count} more characters) … `;
  const half = Math.floor((most - gap(text.length).length) / 2);
  // A cut must not leave half of a surrogate pair.
  const head = text.slice(0, half).replace(/[\ud800-\udbff]$/, '');
  const tail = text.slice(-half).replace(/^[\udc00-\udfff]/, '');
  return `${head}${gap(text.length - head.length - tail.length)}${tail}`;
}

/** Returns the first problems of a list, and a last line that counts the others. */
export function firstProblems(problems: readonly string[]): string[] {
  const first = problems.slice(0, MAX_PROBLEMS).map((problem) => abridged(problem));
  const more = problems.length - first.length;
  return more === 0 ? first : [...first, `and ${more} more`];
}
