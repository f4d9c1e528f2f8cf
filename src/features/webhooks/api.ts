import { toString } from 'uint8arrays';
import { hexOf } from '../../../protocols/hex.ts';
import { checkCursor } from '../../api/answers/feed-api.ts';
import { seconds } from '../../api/answers/payments/payment-views.ts';
import type { FeedType, WebhookPayload } from '../../api/contract/feed.ts';
import { ApiError } from '../../api/errors.ts';
import type { Answers } from '../../api/method.ts';
import { hasType } from '../../lightning/feed/money-feed.ts';
import type { NodeParts } from '../../node/node-parts.ts';
import type { Output } from '../all/contract.ts';
import type { methods } from './contract.ts';
import type { Webhook } from './webhook-store.ts';
import type { Webhooks, WebhookStatus } from './webhooks.ts';

type WebhookView = Output<'deletewebhook'>;

/** The API's methods for webhooks. */
export function webhooksApi({ moneyFeed, options }: NodeParts, webhooks: Webhooks): Answers<typeof methods> {
  const view = (webhook: Webhook): WebhookView => webhookView(webhooks.statusOf(webhook));
  const find = (id: number): Webhook => {
    const webhook = webhooks.list().find((each) => each.id === id);
    if (webhook !== undefined) return webhook;
    throw new ApiError('notFound', 'webhook_unknown', `no webhook has the number ${id}`, {
      hint: '`runnel webhook list` shows the numbers',
    });
  };
  return {
    createwebhook: async ({ url, types }) => {
      const { origin, pathname, search } = new URL(url);
      const webhook = await webhooks.create(origin + pathname + search, types && [...new Set(types)]);
      return { secret: `whsec_${toString(webhook.secret, 'base64pad')}`, ...view(webhook) };
    },
    webhooks: async () => ({ webhooks: webhooks.list().map(view) }),
    testwebhook: async ({ id }) => {
      const timestamp = new Date(options.clock.now()).toISOString();
      const payload: WebhookPayload = { id: 0, type: 'webhook.test', timestamp, data: { webhookId: id } };
      const message = { messageId: `msg_${hexOf(options.randomBytes(16))}`, body: JSON.stringify(payload) };
      const { status, error } = await webhooks.queueOf(find(id)).send(message);
      if (status !== undefined && error === undefined) return { status };
      throw new ApiError('refused', 'webhook_failed', `the test of webhook ${id} failed: ${error}`, {
        details: status === undefined ? {} : { status },
      });
    },
    replaywebhook: async ({ id, event, after }) => {
      const queue = webhooks.queueOf(find(id));
      const filter = { types: queue.types };
      checkCursor(moneyFeed, filter, after);
      const entry = event === undefined ? undefined : moneyFeed.get(event);
      if (event !== undefined && entry === undefined)
        throw new ApiError('notFound', 'event_unknown', `no event has the id ${event}`, {
          hint: '`runnel feed` shows the ids',
        });
      if (entry !== undefined && !hasType(filter, entry.type))
        throw new ApiError(
          'refused',
          'event_not_wanted',
          `webhook ${id} does not get events of the type ${entry.type}`,
        );
      await queue.replay({ entry, after });
      return view(find(id));
    },
    deletewebhook: async ({ id }) => {
      const last = view(find(id));
      await webhooks.delete(id);
      return last;
    },
  };
}

function webhookView(status: WebhookStatus): WebhookView {
  const { id, url, types, delivered, waiting, lastError, createdMs, deliveredMs, waitingSinceMs, nextRoundMs } = status;
  return {
    id,
    url,
    ...(types && { types: types as FeedType[] }),
    delivered,
    waiting,
    createdAt: seconds(createdMs),
    ...(deliveredMs !== undefined && { lastDeliveredAt: seconds(deliveredMs) }),
    ...(lastError !== undefined &&
      waitingSinceMs !== undefined && { lastError, failingSince: seconds(waitingSinceMs) }),
    ...(waiting > 0 && nextRoundMs !== undefined && { nextAttemptAt: seconds(nextRoundMs) }),
  };
}
