/** Makes text from strangers (aliases, descriptions, errors) harmless to read. */
import { harmless as withoutControls } from '../../../../protocols/harmless-text.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';

const ACCENT = '(?=\\p{M})\\p{Script=Inherited}';
/**
 * This finds piles of accents, which would cover the lines around them. A letter may have two accents, or up to four
 * marks of its own script, as in Burmese.
 */
const PILED_MARKS = new RegExp(`((?:${ACCENT}){2})(?:${ACCENT})+|([\\p{Mn}\\p{Me}]{4})[\\p{Mn}\\p{Me}]+`, 'gu');

export function harmless(text: string, maxLength = 200): string {
  const plain = withoutControls(text)
    .replace(/\p{Co}/gu, '\ufffd')
    .replace(PILED_MARKS, '$1$2');
  return plain.length <= maxLength ? plain : `${[...plain].slice(0, maxLength).join('')}…`;
}

/** Shortens an id to its first and last digits. */
export function shortId(id: string): string {
  return id.length <= 16 ? id : `${id.slice(0, 8)}…${id.slice(-4)}`;
}

/** Returns the alias, or a short id if there is no alias. */
export function nameOr(alias: string | undefined, id: string): string {
  const name = alias === undefined ? '' : harmless(alias, 32).trim();
  return name === '' ? shortId(id) : name;
}

/** Writes a number with the name of what it counts, such as `2 channels`. */
export const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? '' : 's'}`;

export const satText = (amountMsat: Msat): string => formatMsat(amountMsat);
