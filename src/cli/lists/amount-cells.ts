/** Reads amounts as spreadsheets write them, and finds the words that could change an amount. */
import { InvalidArgumentError } from 'commander';
import { looksLikeThousands } from '../../common/amounts.ts';
import { decimalsOf } from '../../common/currencies.ts';
import type { ListKind } from './list-kind.ts';

const UNIT = '(?:m?sat(?:oshi)?s?|[mµu]?btc)';
const NUMBER = new RegExp(`^[0-9][0-9\\s.,'’_]*(?:e[+-]?[0-9]+)?\\s*[km]?\\s*${UNIT}?$`, 'i');
const UNIT_WORD = new RegExp(`^${UNIT}$`);
const SCALE =
  /^(?:k|m|mio|thousands?|millions?|[km]illi\w*|[km]sats?|bits?|[mµu]btc|usd|eur|gbp|dollars?|euros?|\p{Sc})$/u;
/** These words change a unit that stands beside them, as in `micro BTC`. */
const PREFIX = /^(?:micro|nano|kilo|mega|centi|cents?|mil|mm|mn|bn|tsd|[cnuµμ]|usd[a-z])$/;
/** Without a unit, a heading of only these words means sat. Any other may be a unit that we do not know. */
const AMOUNT_WORD =
  /^(?:(?:amount|value|sum|total|payout|payment|withdrawal|invoice|output)s?|size|capacity|pay|paid|send|sent|due|net|in|of|to|be|the)$/;
/** These English words are also codes of currencies. */
const PLAIN_WORD = /^(?:all|top|try|cup|pen|bob|mad)$/;

export const looksLikeAmount = (cell: string): boolean => cell.length <= 64 && NUMBER.test(cell);

/** Splits also `amountMsat` and `5000sat`. */
const wordsOf = (text: string): string[] =>
  text
    .replaceAll(/(?<=\p{Ll}{2})(?=\p{Lu})/gu, ' ')
    .toLowerCase()
    .match(/\p{L}+|\p{Sc}/gu) ?? [];

const unitOfWord = (word: string): string | undefined =>
  word === 'bitcoin' ? 'btc' : UNIT_WORD.test(word) ? word.replace(/(?:oshi)?s?$/, '') : undefined;

/** Returns the units that a text names, such as `sat` or `btc`. */
export const unitsIn = (text: string): string[] => [
  ...new Set(wordsOf(text).flatMap((word) => unitOfWord(word) ?? [])),
];

/** Returns the unit of a cell that holds nothing else. */
export const onlyUnit = (cell: string): string | undefined => unitOfWord(cell.toLowerCase());

/** Returns a word that scales amounts or names another currency, such as `thousands`, `msat` or `EUR`. */
export const scaleIn = (text: string): string | undefined => wordsOf(text).find((word) => SCALE.test(word));

/** Returns a word that sets another term, such as a channel's `push` or `private`. */
export const termIn = ({ terms }: ListKind, text: string): string | undefined =>
  terms && wordsOf(text).find((word) => terms.test(word));

/** Tells whether a cell is only the code of a currency, in capitals, or of a stablecoin. */
export const isCurrencyCode = (cell: string): boolean =>
  currencyIn(cell) === cell.toLowerCase() || /^usd[a-z]$/i.test(cell);

const isCurrency = (word: string): boolean =>
  !PLAIN_WORD.test(word.toLowerCase()) && decimalsOf(word.toUpperCase()) !== undefined;

/** Returns the code of a currency, if it is written in capitals. */
export const currencyIn = (text: string): string | undefined =>
  text
    .match(/\b[A-Z]{3}\b/g)
    ?.find(isCurrency)
    ?.toLowerCase();

/** Returns a word or a number in the heading of the amounts that makes them anything but sat, msat or BTC. */
export function obstacleIn(kind: ListKind, heading: string): string | undefined {
  const words = wordsOf(heading).filter((word) => unitOfWord(word) === undefined);
  const isObstacle = (word: string): boolean =>
    SCALE.test(word) || termIn(kind, word) !== undefined || isCurrency(word);
  return (
    words.find(isObstacle) ??
    /[0-9]+/.exec(heading)?.[0] ??
    unitsIn(heading)[1] ??
    (kind.isStrict && doubtIn(heading, words))
  );
}

function doubtIn(heading: string, words: readonly string[]): string | undefined {
  if (unitsIn(heading).length === 0) return words.find((word) => !AMOUNT_WORD.test(word));
  const code = /\(([A-Z]{3,4})\)/.exec(heading)?.[1]?.toLowerCase();
  // `Msat` may be millions of sat.
  return /\bMsat/.exec(heading)?.[0] ?? words.find((word) => PREFIX.test(word) || word === code);
}

interface Form {
  /** The unit of a bare number. */
  readonly unit: string;
  /** A comma in the cell cannot be a decimal mark. */
  readonly hasThousands: boolean;
  /** The cell is from a file with semicolons. */
  readonly hasDecimalComma: boolean;
  /** People chose a round amount, so that `1.50E+06` has lost no digits. */
  readonly isRound: boolean;
}

/** Returns a cell as a command takes an amount. Throws `InvalidArgumentError`. */
export function amountText(cell: string, { unit, hasThousands, hasDecimalComma, isRound }: Form): string {
  const [, number = '', own = ''] = /^(.*?)\s*([a-zµ]*)$/is.exec(cell.slice(0, 100)) ?? [];
  const suffix = /[a-z]{2}$/i.test(own) ? own : own + unit;
  let digits = withoutExponent(number, isRound, /btc$/i.test(suffix) ? 8 : 0);
  // Where semicolons separate the cells, a spreadsheet writes decimals with a comma, and thousands with a point.
  if (hasDecimalComma && /^btc$/i.test(suffix) && looksLikeThousands(number))
    throw new InvalidArgumentError(
      `Expected ${number}0 or ${number.replace('.', '')}, since some people write thousands with a point.`,
    );
  // `1,500` stays, since it may be fifteen hundred.
  if (/^btc$/i.test(suffix) && !/^[1-9][0-9]{0,2},[0-9]{3}$/.test(digits))
    digits = digits.replace(/^([0-9]+),([0-9]+)$/, '$1.$2');
  if (/^(?:sat(?:oshi)?s?)?$/i.test(suffix)) {
    // `100.000` stays, since it may be a hundred thousand.
    digits = digits.replace(/(?<=[0-9])[.,](?:0{1,2}|0{4,})$/, '');
    if (hasThousands) digits = digits.replace(/^([1-9][0-9]{0,2}),([0-9]{3})$/, '$1$2');
  }
  return `${digits} ${suffix}`;
}

/** Writes out `1E+06` and `1.5e-3`. One sat is the decimal place `satPlaces` of the number. */
function withoutExponent(number: string, isRound: boolean, satPlaces: number): string {
  const [, whole, decimals = '', exponent] = /^([1-9])(?:[.,]([0-9]+))?e([+-]?[0-9]{1,2})$/i.exec(number) ?? [];
  if (whole === undefined) return number;
  const [digits, point] = [whole + decimals, 1 + Number(exponent)];
  const plain =
    point <= 0
      ? `0.${'0'.repeat(-point)}${digits}`
      : `${digits.slice(0, point).padEnd(point, '0')}.${digits.slice(point)}`.replace(/\.0*$/, '');
  // More digits than two suggest that the spreadsheet has cut off the rest. So do the zeros of `1.00E+05`: they come
  // from a format that rounds, while programs write an exact number in its shortest form.
  const hasAllDigits = digits.length >= point + (isRound && point > 0 ? 0 : satPlaces);
  const isShort = isRound ? digits.replace(/0+$/, '').length <= 2 : /^.[1-9]?$/.test(digits);
  if (hasAllDigits || isShort) return plain;
  throw new InvalidArgumentError(
    `Expected all digits, since a spreadsheet may have rounded ${number}. Format the column as a number, or write ${plain}.`,
  );
}
