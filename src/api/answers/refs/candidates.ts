import { harmless } from '../../../../protocols/harmless-text.ts';
import { ApiError } from '../../errors.ts';

/** Something that a person may mean by an alias or by the first digits of an id. */
export interface Candidate<T> {
  /** The full id, in hex. */
  readonly id: string;
  /** Other facts by which a person knows it, such as an alias. They are untrusted input. */
  readonly label: string | undefined;
  readonly value: T;
}

/** The digits of an id that a list shows at least. Tables show as many, or fewer. */
const MIN_SHOWN_DIGITS = 16;
const MAX_SHOWN = 10;

/**
 * Returns the only candidate, or undefined if there is none. Throws `ApiError` `<kind>_ambiguous` if there are several,
 * and lists them with enough digits to tell them apart. `listCommand` shows those that do not fit.
 */
export function onlyCandidate<T>(
  kind: string,
  ref: string,
  candidates: readonly Candidate<T>[],
  listCommand?: string,
): T | undefined {
  if (candidates.length <= 1) return candidates[0]?.value;
  const digits = distinctDigits(candidates.map(({ id }) => id));
  const lines = candidates
    .slice(0, MAX_SHOWN)
    .map(({ id, label }) => `  ${id.slice(0, digits)}${label === undefined ? '' : `  ${harmless(label)}`}`);
  const where = listCommand === undefined ? '' : `: see \`${listCommand}\``;
  const more = candidates.length > MAX_SHOWN ? [`  and ${candidates.length - MAX_SHOWN} more${where}`] : [];
  const message = [`${candidates.length} ${kind}s match ${ref}:`, ...lines, ...more].join('\n');
  throw new ApiError('invalid', `${kind}_ambiguous`, message, {
    details: { candidates: candidates.slice(0, MAX_SHOWN).map(({ id }) => id) },
    hint: 'give the first digits of the one that you mean, as listed',
  });
}

function distinctDigits(ids: readonly string[]): number {
  const longest = Math.max(...ids.map((id) => id.length));
  let digits = MIN_SHOWN_DIGITS;
  while (digits < longest && new Set(ids.map((id) => id.slice(0, digits))).size < ids.length) digits++;
  return digits;
}
