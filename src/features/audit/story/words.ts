import type { Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';

export const NAMES = { node: 'this node', peer: 'the peer' } as const;

export const sat = (amountMsat: Msat): string => formatMsat(amountMsat);

export const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? '' : 's'}`;

export const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

/** Joins the parts that are there as `a, b, and c`. */
export function listed(parts: readonly (string | false)[], conjunction = 'and'): string {
  const given = parts.filter((part) => part !== false);
  return given.length < 2 ? given.join('') : `${given.slice(0, -1).join(', ')}, ${conjunction} ${given.at(-1)}`;
}
