import type { FeedEvent } from '../api/contract/feed.ts';
import { json } from '../common/text.ts';
import type { Client, Input } from '../sdk/client/client.ts';
import { renderFeedEvent } from './render/feed.ts';

/** Prints the feed, and then each new event, also after a restart of the node. As JSON, each event is one line. */
export async function followFeed(
  client: Client,
  input: Input<'feed'>,
  asJson: boolean,
  out: (text: string) => void,
): Promise<void> {
  const print = (event: FeedEvent): void =>
    out(`${asJson ? json(event).replace(/\n */g, '') : renderFeedEvent(event)}\n`);
  const { events, next } = await client.feed(input);
  for (const event of events) print(event);
  for await (const event of client.follow({ after: next, types: input.types })) print(event);
}
