/** Renders the feed for people. */
import { toMsat, type Msat } from '../../../protocols/units.ts';
import type { FeedEvent } from '../../api/contract/feed.ts';
import { successText } from '../../api/success-text.ts';
import { formatMsat } from '../../common/amounts.ts';
import { paidMsatOf } from '../../common/paid-amount.ts';
import { cut, harmless, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

/** The columns have fixed widths, since `--follow` prints one line at a time. */
export function renderFeedEvent({ id, type, timestamp, data }: FeedEvent): string {
  const when = time(Math.floor(Date.parse(timestamp) / 1_000));
  const [hash, note = ''] = subjectOf(data);
  const amount = formatMsat(amountOf(data)).padStart(17);
  return [id, when, type.padEnd(17), amount, hash.slice(0, 12), cut(harmless(note), 30)].join('  ').trimEnd();
}

function subjectOf(data: FeedEvent['data']): [hash: string, note: string | undefined] {
  if ('lostMsat' in data) return [data.channelId, undefined];
  if ('txid' in data) return [data.txid, data.label ?? data.kind];
  return [data.paymentHash, data.label ?? ('attempts' in data ? successText(data) : data.message) ?? data.description];
}

function amountOf(data: FeedEvent['data']): Msat {
  if ('lostMsat' in data) return data.lostMsat;
  if ('txid' in data) return toMsat(data.inSat + data.outSat);
  if ('attempts' in data) return data.amountMsat;
  return 'reversedMsat' in data ? data.reversedMsat : (paidMsatOf(data) ?? data.heldMsat ?? data.amountMsat ?? 0n);
}

export const renderFeed = ({ events }: Output<'feed'>): string =>
  events.map(renderFeedEvent).join('\n') || 'No events.';
