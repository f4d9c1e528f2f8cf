/** Applies the terms of a `bitcoin:` link to the input of a verb. */
import { toSatFloor } from '../../protocols/units.ts';
import { formatMsat } from '../common/amounts.ts';
import { termsOfLink, type Way } from '../common/input/link-terms.ts';
import type { Given } from './command.ts';

export interface LinkUse {
  /** The field that may hold a link. */
  readonly field: string;
  readonly way: Way;
  /** Says what the verb does with the link's amount, if it does not take it as its own. */
  readonly instead?: string;
}

export const PAYS_ADDRESS: LinkUse = { field: 'address', way: 'chain' };
/** Each verb that opens a channel has `closeTo`. */
export const CLOSES: LinkUse = {
  field: 'closeTo',
  way: 'chain',
  instead: 'but a close pays our whole balance to its address',
};

/** Returns the input with the link's amount, unless the user has named one. Throws `InputError`. */
export function withLink(given: Given, warn: (warning: string) => void, { field, way, instead } = CLOSES): Given {
  const text = given[field];
  if (typeof text !== 'string') return given;
  const key = way === 'chain' ? 'amountSat' : 'amountMsat';
  const isAmountOpen = instead === undefined && given[key] === undefined && given.all !== true;
  const { amountMsat, warnings } = termsOfLink(text, way, { isAmountOpen });
  for (const warning of warnings) warn(warning);
  if (amountMsat === undefined) return given;
  if (instead !== undefined) warn(`the link asks for ${formatMsat(amountMsat)}, ${instead}`);
  return isAmountOpen ? { ...given, [key]: String(way === 'chain' ? toSatFloor(amountMsat) : amountMsat) } : given;
}
