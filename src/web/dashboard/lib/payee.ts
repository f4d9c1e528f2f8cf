/** Reads as much of a pasted payee as the page needs to choose between Lightning and the chain. The node reads the rest. */
import type { Msat } from '../../../../protocols/units.ts';
import { readAmountMsat } from '../../../common/input/amounts.ts';
import { pastedWord } from '../../../common/input/clean.ts';
import { InputError } from '../../../common/input/errors.ts';

const ADDRESS = /^(?:(?:bc|tb|bcrt)1[0-9a-z]{8,87}|[123mn][0-9a-z]{25,34})$/i;

/** Returns the parameters of a `bitcoin:` URI, whose keys have no case in BIP 321. */
function parametersOf(text: string): URLSearchParams | undefined {
  const match = /^bitcoin:[^?]*(.*)$/is.exec(pastedWord(text));
  return match === null ? undefined : new URLSearchParams(match[1]?.toLowerCase());
}

/** Tells whether a text is a bitcoin address, or a URI that has neither invoice nor offer. */
export function isOnchain(text: string): boolean {
  const parameters = parametersOf(text);
  if (parameters === undefined) return ADDRESS.test(pastedWord(text));
  return !['lightning', 'lno', 'req-lno'].some((key) => parameters.get(key));
}

/** Returns the amount of a `bitcoin:` URI, if it has one. Throws `InputError`. */
export function uriAmountMsat(text: string): Msat | undefined {
  const [amount = '', another] = parametersOf(text)?.getAll('amount') ?? [];
  // BIP 321, "Transfer amount": decimal BTC with a point, and without commas.
  if (another !== undefined || !/^[0-9]{0,8}(?:\.[0-9]{0,11})?$/.test(amount))
    throw new InputError('invalid_amount', 'expected one amount in BTC in the URI, such as 0.001: ask for a new URI');
  return readAmountMsat(`0${amount.replace(/\.$/, '')}btc`, { unit: 'sat', isWholeSat: false }) || undefined;
}
