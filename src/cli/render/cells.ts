/** Formats optional amounts. For `undefined`, a list omits the row and a table shows a dash. */
import type { Msat, Sat } from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';

/** Audit reports store their amounts as decimal strings. */
export const satCell = (amountSat: Sat | string | undefined): string | undefined =>
  amountSat === undefined ? undefined : formatSat(BigInt(amountSat));

export const msatCell = (amountMsat: Msat | undefined): string | undefined =>
  amountMsat === undefined ? undefined : formatMsat(amountMsat);

export const satIfAny = (amountSat: Sat | undefined): string | undefined => satCell(amountSat || undefined);

export const msatIfAny = (amountMsat: Msat | undefined): string | undefined => msatCell(amountMsat || undefined);
