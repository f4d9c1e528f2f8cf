/** The commands for webhooks. */
import { commands } from '../../cli/command.ts';
import { list, time } from '../../common/text.ts';
import type { Output } from '../all/contract.ts';

type Webhook = Output<'deletewebhook'>;

const factsOf = ({ id, url, types }: Webhook) => ({
  webhook: id,
  url,
  types: types?.join(', ') ?? 'all but order.expired and channel.lost',
});

const renderNewWebhook = (webhook: Output<'createwebhook'>): string =>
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

const renderWebhooks = ({ webhooks }: Output<'webhooks'>): string =>
  webhooks.map(renderWebhook).join('\n\n') || 'No webhooks; `runnel webhook create <url>` makes one.';

const renderReplay = ({ id, waiting }: Webhook): string =>
  waiting === 0
    ? `No event waits for webhook ${id}; --event and --after post earlier ones again.`
    : `The node is posting ${waiting === 1 ? '1 event' : `${waiting} events`} to webhook ${id}.`;

export const webhooks = commands({
  topic: 'events',
  groups: { webhook: 'Post signed events to your server, and retry until it acknowledges them' },
  entries: {
    createwebhook: { text: renderNewWebhook },
    webhooks: { text: renderWebhooks },
    testwebhook: { text: ({ status }) => `The receiver acknowledged the test with status ${status}.` },
    replaywebhook: { text: renderReplay },
    deletewebhook: { text: ({ id }) => `Webhook ${id} is deleted.` },
  },
});
