/** The types of the feed for programs. They have an event that comes only to those who name it, only where it is named. */
import type * as all from '../../api/contract/feed.ts';
import type { Input, Output } from '../../features/all/contract.ts';

export type AnyFeedType = all.FeedType;

/** A reader or a webhook without a list of types gets these. */
export type FeedType = Exclude<AnyFeedType, 'order.expired' | 'channel.lost'>;

/** An event of the feed, whose amounts are bigint. `FeedEvent<'order.expired'>` may also be of that type. */
export type FeedEvent<Named extends AnyFeedType = never> = Extract<all.FeedEvent, { type: FeedType | Named }>;

/** The body of a webhook is the JSON of an event, whose amounts are decimal strings. `Named` is as for `FeedEvent`. */
export type WebhookPayload<Named extends AnyFeedType = never> = Extract<
  all.WebhookPayload,
  { type: FeedType | Named | 'webhook.test' }
>;

export type ReadFeed = <Named extends AnyFeedType = never>(
  input?: Omit<Input<'feed'>, 'types'> & { types?: Named[] | undefined },
  signal?: AbortSignal,
) => Promise<Omit<Output<'feed'>, 'events'> & { events: FeedEvent<Named>[] }>;
