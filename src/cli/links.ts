/** Applies the terms of a `bitcoin:` link to the input of a verb. */
import { toSatFloor } from '../../protocols/units.ts';
import { formatMsat } from '../common/amounts.ts';
import { termsOfLink, type Way } from '../common/input/link-terms.ts';
import type { VerbName } from '../features/all/contract.ts';

type Given = Record<string, unknown>;

interface LinkUse {
  /** The field that may hold a link. */
  readonly field: string;
  readonly way: Way;
  /** Says what the verb does with the link's amount, if it does not take it as its own. */
  readonly instead?: string;
}

const PAYS_ADDRESS: LinkUse = { field: 'address', way: 'chain' };
const CLOSES: LinkUse = {
  field: 'closeTo',
  way: 'chain',
  instead: 'but a close pays our whole balance to its address',
};

const USES: Partial<Record<VerbName, LinkUse>> = {
  pay: { field: 'invoice', way: 'lightning' },
  probe: { field: 'target', way: 'lightning' },
  fetchinvoice: { field: 'offer', way: 'offer' },
  decode: { field: 'invoice', way: 'lightning', instead: 'which `runnel pay` takes, since its code names no amount' },
  refund: {
    field: 'invoice',
    way: 'lightning',
    instead: 'but a refund pays all that is left, or what --amount allows',
  },
  withdraw: PAYS_ADDRESS,
  spliceOut: PAYS_ADDRESS,
  estimatefee: PAYS_ADDRESS,
  close: { ...CLOSES, field: 'address' },
};

/** Returns the input with the link's amount, unless the user has named one. Throws `InputError`. */
export function withLink(name: VerbName, given: Given, warn: (warning: string) => void): Given {
  // Each verb that opens a channel has `closeTo`.
  const { field, way, instead } = USES[name] ?? CLOSES;
  const text = given[field];
  if (typeof text !== 'string') return given;
  const key = way === 'chain' ? 'amountSat' : 'amountMsat';
  const isAmountOpen = instead === undefined && given[key] === undefined && given.all !== true;
  const { amountMsat, warnings } = termsOfLink(text, way, { isAmountOpen });
  for (const warning of warnings) warn(warning);
  if (amountMsat === undefined) return given;
  if (instead !== undefined) warn(`the link asks for ${formatMsat(amountMsat)} sat, ${instead}`);
  return isAmountOpen ? { ...given, [key]: String(way === 'chain' ? toSatFloor(amountMsat) : amountMsat) } : given;
}
