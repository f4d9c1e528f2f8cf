/** Converts the fields of forms to the API's input. Throws `ApiFailure` or `InputError`, which the form shows. */
import { toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { parseFeerate } from '../../../common/feerates.ts';
import { readAmountMsat, type AmountField } from '../../../common/input/amounts.ts';
import { termsOfLink, type Way } from '../../../common/input/link-terms.ts';
import { namesCurrency } from '../../../common/input/prices.ts';
import { ApiFailure } from '../api/failure.ts';

export type Fields = Readonly<Record<string, string>>;

export const msatField = (fields: Fields, name: string): string =>
  amountOf(fields[name], { unit: 'sat', isWholeSat: false }).toString();

export const satField = (fields: Fields, name: string): string =>
  toSatFloor(amountOf(fields[name], { unit: 'sat', isWholeSat: true })).toString();

export function countField(fields: Fields, name: string): number {
  const text = fields[name] ?? '';
  if (/^\s*[0-9]{1,15}\s*$/.test(text)) return Number(text);
  throw new ApiFailure('invalid_input', `${name}: expected a whole number, in digits alone`);
}

export const optionalText = (fields: Fields, name: string): string | undefined => fields[name]?.trim() || undefined;

export const optionalMsat = (fields: Fields, name: string): string | undefined =>
  optionalText(fields, name) && msatField(fields, name);

export const listField = (fields: Fields, name: string): string[] | undefined =>
  fields[name]?.match(/[^\s,]+/g) ?? undefined;

export function amountOrPrice(fields: Fields) {
  const { amount = '' } = fields;
  return namesCurrency(amount) ? { price: amount } : { amountMsat: optionalMsat(fields, 'amount') };
}

/** Unlike an amount, a fee limit may be 0. */
export function feeLimitField(fields: Fields): string | undefined {
  const text = optionalText(fields, 'maxFeeSat');
  return text && readAmountMsat(text, { unit: 'sat', isWholeSat: false }).toString();
}

/** Returns sat per 1,000 weight units. A number without a unit is in sat/vB, as the field's label says. */
export function feerateField(fields: Fields): number | undefined {
  const text = optionalText(fields, 'feerate');
  if (text === undefined) return undefined;
  const feeratePerKw = parseFeerate(/[a-z]/i.test(text) ? text : `${text}sat/vB`);
  if (feeratePerKw !== undefined) return feeratePerKw;
  throw new ApiFailure('invalid_input', 'expected a feerate in sat/vB, such as 2 or 2.5');
}

/** Makes a quote for a payee that may be a link. An empty amount is that of the link, and the quote names its faults. */
export async function quoteOfLink<Quote extends { readonly warnings: readonly (string | undefined)[] }>(
  fields: Fields,
  payee: string,
  way: Way,
  quoteOf: (fields: Fields) => Promise<Quote>,
): Promise<Quote> {
  const isAmountOpen = optionalText(fields, 'amountSat') === undefined && fields.all === undefined;
  const { amountMsat, warnings } = termsOfLink(payee, way, { isAmountOpen });
  const isFilled = isAmountOpen && amountMsat !== undefined;
  const quote = await quoteOf(isFilled ? { ...fields, amountSat: `${amountMsat}msat` } : fields);
  return { ...quote, warnings: [...warnings.map((warning) => `Warning: ${warning}.`), ...quote.warnings] };
}

function amountOf(text = '', field: AmountField): Msat {
  const amountMsat = readAmountMsat(text, field);
  if (amountMsat > 0n) return amountMsat;
  throw new ApiFailure('invalid_input', 'expected more than 0 sat');
}
