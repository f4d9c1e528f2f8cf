import { fromString } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { feedEvent } from '../../api/contract/feed.ts';
import { outputJson } from '../../api/output-json.ts';
import { WebhookStore } from './webhook-store.ts';
import { Webhooks } from './webhooks.ts';
import type { NodeParts } from '../../node/node-parts.ts';
import { feedEvents, type FeedEventParts } from '../../api/answers/events/feed-events.ts';

type Earlier = FeedEventParts & Pick<NodeParts, 'options' | 'nodeId' | 'dispatcher' | 'alarms' | 'moneyFeed'>;

/** Makes the part that posts the feed's events to the owner's URLs. */
export function createWebhooks(parts: Earlier): Webhooks {
  const { nodeId, dispatcher, alarms, moneyFeed } = parts;
  const { database, clock, randomBytes, logger, sendWebhook } = parts.options;
  const eventsOf = feedEvents(parts);
  return new Webhooks({
    feed: moneyFeed,
    store: new WebhookStore(database),
    send: sendWebhook ?? (async () => ({ error: 'this node cannot make HTTP requests' })),
    messageOf: (entry) => ({
      // A receiver drops a message whose id it knows. Another node, or this one after a restore, may use the same URL.
      messageId: `msg_${hexOf(sha256(fromString(`${nodeId} ${entry.id} ${hexOf(entry.subject)}`))).slice(0, 32)}`,
      body: JSON.stringify(outputJson(feedEvent, eventsOf([entry])[0])),
    }),
    dispatcher,
    alarms,
    clock,
    randomBytes,
    logger,
  });
}
