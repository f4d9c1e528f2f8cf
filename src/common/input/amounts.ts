/** Reads amounts as people type them, with whole numbers only. The command line and the dashboard share this. */
import { toSatFloor, type Msat } from '../../../protocols/units.ts';
import { formatMsat, looksLikeThousands } from '../amounts.ts';
import { InputError } from './errors.ts';

/** One msat is this decimal place of each unit. */
const DECIMALS = { msat: 0, sat: 3, btc: 11 } as const;
type Unit = keyof typeof DECIMALS;

const UNITS: Readonly<Record<string, Unit>> = {
  msat: 'msat',
  msats: 'msat',
  sat: 'sat',
  sats: 'sat',
  satoshi: 'sat',
  satoshis: 'sat',
  btc: 'btc',
};

/** The letters of short forms such as `10.5k` and `4.99M`, with their powers of ten. A small `m` means a thousandth. */
const POWERS: Readonly<Record<string, number>> = { k: 3, K: 3, M: 6, G: 9, T: 12, P: 15 };
/** An amount has a number, perhaps such a letter, and perhaps a unit. `Msat` is one word, which `unitOf` refuses. */
const PARTS = /^([^a-zA-Z]*)(?:([kK]|[MGTP](?![a-zA-Z]))\s*)?([a-zA-Z]*)$/;

/** No amount needs more characters. */
const MAX_CHARACTERS = 64;
const PLAIN = /^([0-9]{1,19})(?:\.([0-9]{1,11}))?$/;
/** The same character stands between all groups of three digits, as in `1 000 000` or `1'000.5`. */
const GROUPED = /^([1-9][0-9]{0,2}([\s'’_,.])[0-9]{3}(?:\2[0-9]{3})*)(?:\.([0-9]{1,11}))?$/;

/** Nobody needs three zeros as decimals, and many people write thousands so. */
const POINT_THOUSANDS = /^\s*([1-9][0-9]{0,2})\.000\s*$/;

/** Says what is wrong with a number such as `2.000`, which is 2 or 2000. Returns undefined for any other text. */
export function thousandsProblem(text: string): string | undefined {
  const [, digits] = POINT_THOUSANDS.exec(text) ?? [];
  return digits && `expected ${digits} or ${digits}000 without a point, since some people write thousands with one`;
}

/** Says which amounts a field takes. */
export interface AmountField {
  /** The unit of a number without one. */
  readonly unit: 'msat' | 'sat';
  /** True for amounts on chain, which have no millisatoshis. */
  readonly isWholeSat: boolean;
}

/** An amount such as `12.500` has decimals, but its writer may have meant thousands. */
export interface Ambiguity {
  /** A sentence that says what was understood, and how to write the other amount. */
  readonly message: string;
  readonly amountMsat: Msat;
}

/** Hears of an ambiguous amount, so that a person can be told or asked. */
export type OnAmbiguity = (ambiguity: Ambiguity) => void;

/**
 * Reads an amount such as `1500`, `1 500.25`, `1500msat`, `1500 sats`, `1.5k` or `0.001btc` as msat. Throws `InputError`
 * (`invalid_amount`) for anything else, and for a text that people read as different amounts. The message says which
 * forms are accepted. Only `12.500` and its like are read all the same, as 12.5 sat, since programs write that.
 */
export function readAmountMsat(text: string, field: AmountField, onAmbiguity?: OnAmbiguity): Msat {
  const [, typed = '', letter = '', unitText = ''] = (text.length <= MAX_CHARACTERS && PARTS.exec(text.trim())) || [];
  const number = typed.trim();
  const unit = unitText === '' ? field.unit : unitOf(unitText, field);
  const { whole, decimals } = digitsOf(number, field);
  const power = POWERS[letter] ?? 0;
  if (power > 0 && looksLikeThousands(number)) {
    throw refusal(`expected digits in place of ${letter}, since some people read ${number} as thousands`);
  }
  if (decimals !== '' && power === 0 && unit !== 'btc' && field.isWholeSat) {
    throw refusal('expected a whole number of sat without a point, since some people write thousands with one');
  }
  const problem = unit === 'btc' ? undefined : thousandsProblem(number);
  if (problem !== undefined) throw refusal(problem);
  const places = DECIMALS[unit] + power;
  if (/[1-9]/.test(decimals.slice(places)) || (places === 0 && decimals !== '')) throw notAnAmount(field);
  const amountMsat = BigInt(whole + decimals.padEnd(places, '0').slice(0, places));
  if (field.isWholeSat && amountMsat % 1_000n !== 0n) throw refusal('expected a whole number of sat');
  if (unit === 'sat' && looksLikeThousands(number)) {
    const [read, other] = [formatMsat(amountMsat), whole + decimals];
    const message = `${number} is read as ${read}, which is less than ${BigInt(whole) + 1n} sat. If the point stands for thousands, write ${other}`;
    onAmbiguity?.({ message, amountMsat });
  }
  return amountMsat;
}

/** Reads an amount like `readAmountMsat`, and returns it in `unit`, which is also that of a number without one. */
export function readAmountIn(unit: AmountField['unit'], text: string, onAmbiguity?: OnAmbiguity): bigint {
  const amountMsat = readAmountMsat(text, { unit, isWholeSat: unit === 'sat' }, onAmbiguity);
  return unit === 'sat' ? toSatFloor(amountMsat) : amountMsat;
}

/** Says how a text for a field in sat is read, if it is ambiguous. Returns undefined for any other text. */
export function ambiguityOf(text: string): string | undefined {
  let found: string | undefined;
  try {
    readAmountMsat(text, { unit: 'sat', isWholeSat: false }, ({ message }) => (found = message));
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
  }
  return found;
}

function unitOf(text: string, field: AmountField): Unit {
  // `M` means million elsewhere, and `m` a thousandth. In capitals alone, as in MSAT, the letter has no meaning.
  if (/^M.*[a-z]/.test(text)) {
    throw refusal(`expected the unit sat or msat, since ${text} could also mean millions of sat`);
  }
  const unit = Object.hasOwn(UNITS, text.toLowerCase()) ? UNITS[text.toLowerCase()] : undefined;
  if (unit === undefined) throw notAnAmount(field);
  return unit;
}

function digitsOf(number: string, field: AmountField): { readonly whole: string; readonly decimals: string } {
  const plain = PLAIN.exec(number);
  if (plain !== null) return { whole: plain[1] ?? '', decimals: plain[2] ?? '' };
  const [, groups, separator = '', decimals = ''] = GROUPED.exec(number) ?? [];
  if (groups === undefined && /^[0-9]+,[0-9]+$/.test(number))
    throw refusal(`${notAnAmount(field).message}: decimals follow a point, not a comma`);
  if (groups === undefined) throw notAnAmount(field);
  const parts = groups.split(separator);
  if (separator === ',' && parts.length === 2 && decimals === '') {
    throw refusal('expected digits without a comma, since some people write thousands with one, and others decimals');
  }
  if (separator === '.' && decimals !== '') throw notAnAmount(field);
  return { whole: parts.join(''), decimals };
}

function notAnAmount({ unit, isWholeSat }: AmountField): InputError {
  const forms = isWholeSat
    ? '1000, 1 000, 1000sat or 0.00001btc'
    : unit === 'sat'
      ? '1000, 1 000, 1000.5, 1000sat, 1500msat or 0.00001btc'
      : '1000, 1 000, 1000msat, 1sat or 0.00001btc';
  return refusal(`expected an amount in ${unit}, such as ${forms}`);
}

const refusal = (message: string): InputError => new InputError('invalid_amount', message);
