/** Reads as much of a pasted payee as the page needs to choose between Lightning and the chain. The node reads the rest. */
import { pastedWord } from '../../../common/input/clean.ts';
import { splitLink } from '../../../common/input/payment-link.ts';

const ADDRESS = /^(?:(?:bc|tb|bcrt)1[0-9a-z]{8,87}|[123mn][0-9a-z]{25,34})$/i;

/** Tells whether a text is a bitcoin address, or a URI that has neither invoice nor offer. */
export function isOnchain(text: string): boolean {
  const link = splitLink(text);
  return link === undefined ? ADDRESS.test(pastedWord(text)) : !link.hasCode;
}
