/** Says what a query matches, and what can be searched. */
import type { Output } from '../contract.ts';
import type { Query } from './query.ts';

export type Found = Output<'search'>;
export type Match = Found['matches'][number];

/** A person who gets more matches must give more digits in any case. */
const MAX_MATCHES = 50;

export const SEARCHABLE =
  'Search for a payment hash, a txid, a channel id or a node id (the first 4 digits are enough), a whole invoice, ' +
  'or a short channel id such as 103x1x0.';

export const SEARCHABLE_ON_A_NODE = `${SEARCHABLE} A node is also found by its alias.`;

export const isId = ({ digits }: Query, id: string): boolean =>
  digits !== undefined && id.startsWith(digits.first) && id.endsWith(digits.last);

/** Returns the first matches, each thing once. */
export function foundOf(matches: readonly Match[]): Found {
  const unique = new Map(matches.map((match) => [`${match.kind} ${match.id} ${match.channelId}`, match]));
  return { matches: [...unique.values()].slice(0, MAX_MATCHES), hasMore: unique.size > MAX_MATCHES };
}
