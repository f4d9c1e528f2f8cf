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

const NUMBER = /^(--[a-z-]+=)?[0-9][0-9.,\s]*[kKMGTP]?$/;
const UNIT = /^(m?sats?|btc|sat\/(vb|kw))$/i;
const TAKES_PRICE = /^(invoice|holdinvoice|offer|order|payout|receive)$/;
/** In these commands, free text follows an argument that may be a number. */
const TAKES_TEXT = /^(label|labeltx|message|reply)$/;

/**
 * Joins a number and its unit or currency, which the shell splits when a printed amount is pasted without quotes.
 * Otherwise `runnel offer 250 msat` would ask for 250 sat, with the description "msat". Throws `NotDoneError` if the
 * shell may have split the number too.
 */
export function withUnitsJoined(args: readonly string[], verb = ''): readonly string[] {
  if (TAKES_TEXT.test(verb)) return args;
  const joined: string[] = [];
  for (const [index, word] of args.entries()) {
    const [before = '', number = '', next = '-'] = [joined.at(-2), joined.at(-1), args[index + 1]];
    // As a description, the word `sat` changes no amount, and these two commands need a description.
    const isDescription = /^sats?$/i.test(word) && /^(offer|payout)$/.test(before) && next.startsWith('-');
    const isUnit = (): boolean => (UNIT.test(word) ? !isDescription : TAKES_PRICE.test(verb) && isCurrencyWord(word));
    if (!NUMBER.test(number) || !isUnit()) joined.push(word);
    else if (/^(--[a-z-]+=)?[0-9]{1,3}$/.test(before) && /^[0-9]{3}(\.|$)/.test(number)) {
      const message = `"${before} ${number} ${word}" could be one amount or two arguments`;
      throw new NotDoneError(exitStatus.usage, 'usage', message, 'put the amount in quotes, or omit its spaces');
    } else joined.splice(-1, 1, `${number} ${word}`);
  }
  return joined;
}
