/** Reads prices in other currencies as people type them. The command line, the API and the paywall share this. */
import { decimalsOf, decimalText, MAX_DECIMALS, scaled, type FiatPrice } from '../currencies.ts';
import { pastedWord } from './clean.ts';
import { InputError } from './errors.ts';

const MAX_CHARACTERS = 64;
/** With three decimals, such a price still fits the 64 bits of BOLT 12's `offer_amount`. */
const MAX_WHOLE_DIGITS = 15;
const FORMS = 'expected a price with its currency, such as 2.50usd, "2,50 EUR" or 300jpy';

const DOLLARS = ['USD', 'CAD', 'AUD', 'NZD', 'SGD', 'HKD', 'TWD', 'MXN', 'ARS', 'CLP', 'COP'];
/** The currencies that a sign or a word may mean. */
const SIGNS = new Map(
  Object.entries({
    '€': ['EUR'],
    EURO: ['EUR'],
    EUROS: ['EUR'],
    '£': ['GBP'],
    '₹': ['INR'],
    '₩': ['KRW'],
    '₺': ['TRY'],
    '₦': ['NGN'],
    円: ['JPY'],
    YEN: ['JPY'],
    US$: ['USD'],
    R$: ['BRL'],
    $: DOLLARS,
    DOLLAR: DOLLARS,
    DOLLARS,
    '¥': ['JPY', 'CNY'],
    KR: ['SEK', 'NOK', 'DKK', 'ISK'],
  }),
);

const PLAIN = /^(?<whole>[0-9]*)(?:[.,](?<fraction>[0-9]+))?$/;
/** One character stands between all groups, and another before the decimals. India has groups of two: `1,00,000`. */
const GROUPED =
  /^(?<whole>[1-9][0-9]{0,2}(?<mark>[ '’_,.])(?:(?:[0-9]{3}\k<mark>)*|(?:[0-9]{2},)+)[0-9]{3})(?:(?!\k<mark>)[.,](?<fraction>[0-9]+))?$/;
const AMBIGUOUS = /^([1-9][0-9]{0,2})[.,]([0-9]{3})$/;

/** Normal form KC turns the wide digits and signs of Asian keyboards into the usual ones. */
const cleaned = (text: string): string =>
  text.length > MAX_CHARACTERS || /\p{No}/u.test(text)
    ? ''
    : pastedWord(text.normalize('NFKC')).replaceAll(/\s+/g, ' ').toUpperCase();

/** Tells a price from an amount of bitcoin, where one word may be either. It may still be a wrong price. */
export function namesCurrency(text: string): boolean {
  if (/^[0-9]*$/.test(text)) return false;
  const words = cleaned(text).match(/[\p{L}\p{Sc}]+/gu) ?? [];
  return /\p{Nd}/u.test(text) && words.some((word) => SIGNS.has(word) || /\p{Sc}|^(?!SAT|BTC)[A-Z]{3}$/u.test(word));
}

/** Returns the code of ISO 4217 that a code or a sign stands for. Throws `InputError`. */
export const readCurrency = (text: string): string => currencyOf([cleaned(text)]);

/**
 * Reads a price above zero. It has no more decimals than its currency, unless `isFine` allows fractions of a cent.
 * Throws `InputError` for anything else, and for a text that people read as different prices.
 */
export function readFiatPrice(text: string, { isFine = false } = {}): FiatPrice {
  // Every command loads this file, and a pattern with Unicode properties takes long to make.
  const parts = /^([\p{L}\p{Sc}]*) ?([0-9.,](?:[0-9.,'’_ ]*[0-9])?) ?([\p{L}\p{Sc}]*)$/u;
  const [, before = '', number = '', after = ''] = parts.exec(cleaned(text)) ?? [];
  if (before + after === '') throw refusal(FORMS);
  const currency = currencyOf([before, after].filter((word) => word !== ''));
  const decimals = isFine ? MAX_DECIMALS : (decimalsOf(currency) ?? 0);
  const { whole, fraction } = digitsOf(number, currency, decimals);
  if (whole.length > MAX_WHOLE_DIGITS) throw refusal(`expected a price of at most ${MAX_WHOLE_DIGITS} digits`);
  if (/[1-9]/.test(fraction.slice(decimals)))
    throw refusal(`expected ${decimals === 0 ? 'no' : `at most ${decimals}`} decimals in a price in ${currency}`);
  const value = scaled(`${whole}.${fraction}`);
  if (value === 0n) throw refusal('expected a price above 0');
  return { amount: decimalText(value, currency), currency };
}

/** Reads what one bitcoin costs. A rate may have more decimals than its currency. Throws `InputError`. */
export function readRate(text: string): FiatPrice {
  try {
    // Only this reading takes `15,000jpy` for thousands.
    return readFiatPrice(text);
  } catch {
    return readFiatPrice(text, { isFine: true });
  }
}

/** Returns the one currency that all words may mean, as in `$2.50 CAD`. */
function currencyOf(words: readonly string[]): string {
  const [first = [], second = first] = words.map(meaningsOf);
  const [currency, other] = first.filter((code) => second.includes(code));
  if (currency === undefined) throw refusal(`expected one currency, got ${words.join(' and ')}`);
  if (other === undefined) return currency;
  throw refusal(`expected a code such as ${currency} or ${other}, since ${words[0]} stands for several currencies`);
}

function meaningsOf(word: string): readonly string[] {
  const meanings = decimalsOf(word) === undefined ? SIGNS.get(word) : [word];
  if (meanings !== undefined) return meanings;
  if (/^(M?SATS?|BTC|₿)$/.test(word)) throw refusal(`${FORMS}: give bitcoin as an amount in sat or msat`);
  const got = /^[\p{L}\p{Sc}]+$/u.test(word) ? `, got ${word}` : '';
  throw refusal(`expected a currency of ISO 4217, such as USD, EUR or JPY${got}`);
}

function digitsOf(
  number: string,
  currency: string,
  decimals: number,
): { readonly whole: string; readonly fraction: string } {
  const [, head, tail = ''] = AMBIGUOUS.exec(number) ?? [];
  if (head !== undefined) {
    // Nobody writes three decimals of a currency that has none.
    if (decimals === 0) return { whole: head + tail, fraction: '' };
    // Prices in dinars and rials are always written with three decimals, as in `2.750 KWD`.
    const hasThreeDecimals = decimalsOf(currency) === 3;
    if (hasThreeDecimals && number.includes('.')) return { whole: head, fraction: tail };
    const padded = tail.endsWith('0') || decimals < 3 ? tail.slice(0, 2) : `${tail}0`;
    const small = `${head}.${hasThreeDecimals ? tail : padded}`;
    throw refusal(
      `expected ${head}${tail} or ${small}, since some people read ${number} as thousands, and others as decimals`,
    );
  }
  const { whole, fraction = '' } = (PLAIN.exec(number) ?? GROUPED.exec(number))?.groups ?? {};
  if (whole === undefined) throw refusal(FORMS);
  // A shell makes `.50 USD` of "$2.50 USD".
  if (whole === '') throw refusal('expected a digit before the decimals: a shell drops a $ and the digit after it');
  return { whole: whole.replaceAll(/[^0-9]/g, ''), fraction };
}

const refusal = (message: string): InputError => new InputError('invalid_amount', message);
