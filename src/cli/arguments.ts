import { decimalsOf } from '../common/currencies.ts';
import { exitStatus, NotDoneError } from './exit.ts';

/** Throws `NotDoneError` for a damaged argument: Node.js has put U+FFFD in the place of bytes that are not UTF-8. */
export function requireUtf8(args: readonly string[]): void {
  const index = args.findIndex((arg) => arg.includes('\ufffd'));
  if (index === -1) return;
  const message = `argument ${index + 1} is not UTF-8, so some of its letters are lost`;
  throw new NotDoneError(exitStatus.usage, 'invalid_encoding', message, 'use a terminal or a script in UTF-8');
}

/** In lower case, codes such as `cup` and `pen` are more likely the description of an offer. */
const isCurrencyWord = (word: string): boolean =>
  decimalsOf(word) !== undefined || /^(usd|eur|gbp|chf|jpy|cad|aud|euros?|dollars?|yen|\p{Sc})$/iu.test(word);

/**
 * Joins the two words of a price or an amount without quotes. Otherwise `runnel offer 2.50 USD` would offer "USD" for
 * 2.5 sat, and `runnel offer 250 msat` would ask for 250 sat.
 */
export function withPriceJoined(args: readonly string[]): readonly string[] {
  const verb = args.findIndex((arg) => /^(invoice|holdinvoice|offer|order|payout|receive)$/.test(arg));
  const [number = '', word = '', next = '-'] = verb === -1 ? [] : args.slice(verb + 1);
  // As a description, the word `sat` changes no amount, and these two verbs need one.
  const isDescription = /^sats?$/i.test(word) && /^(offer|payout)$/.test(args[verb] ?? '') && next.startsWith('-');
  const isUnit = /^(m?sats?|btc)$/i.test(word) && !isDescription;
  return /^[0-9][0-9.,\s]*[kKMGTP]?$/.test(number) && (isUnit || isCurrencyWord(word))
    ? args.toSpliced(verb + 1, 2, `${number} ${word}`)
    : args;
}
