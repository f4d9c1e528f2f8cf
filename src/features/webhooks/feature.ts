import { fromString } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { feedEvents } from '../../api/answers/events/feed-events.ts';
import { feedEvent } from '../../api/contract/feed.ts';
import { outputJson } from '../../api/output-json.ts';
import { feature, type Own } from '../../node/feature.ts';
import { webhooksApi } from './api.ts';
import * as contract from './contract.ts';
import { gatedSender, type WebhookSender } from './webhook-sender.ts';
import { WebhookStore } from './webhook-store.ts';
import { Webhooks } from './webhooks.ts';

export interface WebhookAdapters {
  /** Posts webhooks. Without it each attempt fails. */
  readonly sendWebhook?: WebhookSender;
}

const noSender: WebhookSender = async () => ({ error: 'this node cannot make HTTP requests' });

/** Posts the feed's events to the owner's URLs. Its tables were released with those of the feed, and migrate there. */
export const webhooks = feature({
  contract,
  create(node, { options: { sendWebhook = noSender }, alarms }: Own<typeof contract, WebhookAdapters>) {
    const { nodeId, dispatcher, gate, moneyFeed } = node;
    const { database, clock, randomBytes, logger } = node.options;
    const eventsOf = feedEvents(node);
    const webhooks = new Webhooks({
      feed: moneyFeed,
      store: new WebhookStore(database),
      send: gatedSender(sendWebhook, gate),
      messageOf(entry) {
        const [event] = eventsOf([entry]);
        // A receiver drops a message whose id it knows. Another node, or this one after a restore, may use the same URL.
        const digest = hexOf(sha256(fromString(`${nodeId} ${entry.id} ${hexOf(entry.subject)}`)));
        return event && { messageId: `msg_${digest.slice(0, 32)}`, body: JSON.stringify(outputJson(feedEvent, event)) };
      },
      dispatcher,
      alarms,
      clock,
      randomBytes,
      logger,
    });
    return {
      api: webhooksApi(node, webhooks),
      turn: webhooks,
      loaded: () => webhooks.start(),
      stop: () => webhooks.stop(),
    };
  },
});
