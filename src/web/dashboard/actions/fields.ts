/** Converts the fields of forms to the API's input. Throws `ApiFailure`, which the form shows. */
import { toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { readAmountMsat, type AmountField } from '../../../common/input/amounts.ts';
import { InputError } from '../../../common/input/errors.ts';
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

export function optionalMsat(fields: Fields, name: string): string | undefined {
  return (fields[name] ?? '').trim() === '' ? undefined : msatField(fields, name);
}

function amountOf(text = '', field: AmountField): Msat {
  try {
    const amountMsat = readAmountMsat(text, field);
    if (amountMsat > 0n) return amountMsat;
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new ApiFailure('invalid_input', error.message);
  }
  throw new ApiFailure('invalid_input', 'expected more than 0 sat');
}
