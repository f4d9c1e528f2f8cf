/** Reads the settings that are amounts, in all forms that commands take. */
import { toSatFloor } from '../../../protocols/units.ts';
import { readAmountMsat, thousandsProblem, type Ambiguity } from '../../common/input/amounts.ts';
import { InputError } from '../../common/input/errors.ts';

/**
 * Returns a text such as `0.1 btc` as digits in the unit that the setting's name ends in, or says what is wrong with it.
 * Returns neither for another setting, or a value that is no text.
 */
export function readAmountSetting(
  name: string,
  value: unknown,
): { readonly digits?: string; readonly problem?: string } {
  if (!/_m?sat$/.test(name) || typeof value !== 'string') return {};
  const unit = name.endsWith('_sat') ? 'sat' : 'msat';
  try {
    const amountMsat = readAmountMsat(value, { unit, isWholeSat: unit === 'sat' }, refuse);
    return { digits: String(unit === 'sat' ? toSatFloor(amountMsat) : amountMsat) };
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    return { problem: thousandsProblem(value) ?? error.message };
  }
}

/** A daemon has nobody to ask. */
function refuse({ amountMsat }: Ambiguity): never {
  const message = `expected ${amountMsat} msat or ${amountMsat} sat, since some people write thousands with a point`;
  throw new InputError('invalid_amount', message);
}
