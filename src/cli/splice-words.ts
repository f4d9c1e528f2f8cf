/** Reads the words of `runnel splice`. */
import { InvalidArgumentError } from 'commander';

/** No amount is written like this. */
const ADDRESS = /bitcoin:|[a-z0-9]{26}/i;

/** A splice and a withdrawal take the word `all` in place of an amount. */
export const isAll = (word: unknown): boolean => typeof word === 'string' && /^all$/i.test(word.trim());

/**
 * Returns the input for the words after the channel. The amount may be `all`. The address may also stand first, as in
 * `runnel withdraw`, or alone with `--all` or as a link with an amount. `refuse` makes the error for a malformed amount.
 */
export function readSplice(
  given: Readonly<Record<string, unknown>>,
  readSat: (text: string) => unknown,
  refuse: (message: string) => Error,
): Record<string, unknown> {
  const { amountSat: first, address: second, ...options } = given as Record<string, string | undefined>;
  const [amount, address] = first !== undefined && ADDRESS.test(first) ? [second, first] : [first, second];
  const input = { ...options, ...(address !== undefined && { address }) };
  if (amount === undefined) return input;
  if (isAll(amount)) return { ...input, all: true };
  try {
    return { ...input, amountSat: readSat(amount) };
  } catch (error) {
    throw error instanceof InvalidArgumentError ? refuse(`<amount>: ${error.message}`) : error;
  }
}
