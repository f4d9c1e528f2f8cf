/** Renders the feed and webhooks for people. */
import { toMsat, type Msat } from '../../../protocols/units.ts';
import type { FeedEvent } from '../../api/contract/feed.ts';
import { successText } from '../../api/success-text.ts';
import { formatMsat } from '../../common/amounts.ts';
import { paidMsatOf } from '../../common/paid-amount.ts';
import { cut, harmless, list, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

type Webhook = Output<'deletewebhook'>;

/** The columns have fixed widths, since `--follow` prints one line at a time. */
export function renderFeedEvent({ id, type, timestamp, data }: FeedEvent): string {
  const when = time(Math.floor(Date.parse(timestamp) / 1_000));
  const [hash, note = ''] = subjectOf(data);
  const amount = `${formatMsat(amountOf(data))} sat`.padStart(15);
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

const factsOf = ({ id, url, types }: Webhook) => ({
  webhook: id,
  url,
  types: types?.join(', ') ?? 'all but order.expired and channel.lost',
});

export const renderNewWebhook = (webhook: Output<'createwebhook'>): string =>
  `${list({ ...factsOf(webhook), secret: webhook.secret })}\n\nGive the secret to the receiver, then try \`runnel webhook test ${webhook.id}\`.`;

const renderWebhook = (webhook: Webhook): string =>
  list({
    ...factsOf(webhook),
    delivered: webhook.delivered,
    'last delivered': time(webhook.lastDeliveredAt),
    waiting: webhook.waiting,
    'failing since': time(webhook.failingSince),
    'last error': webhook.lastError,
    'next attempt': time(webhook.nextAttemptAt),
  });

export const renderWebhooks = ({ webhooks }: Output<'webhooks'>): string =>
  webhooks.map(renderWebhook).join('\n\n') || 'No webhooks; `runnel webhook create <url>` makes one.';

export const renderReplay = ({ id, waiting }: Webhook): string =>
  waiting === 0
    ? `No event waits for webhook ${id}; --event and --after post earlier ones again.`
    : `The node is posting ${waiting === 1 ? '1 event' : `${waiting} events`} to webhook ${id}.`;
