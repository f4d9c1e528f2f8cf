/** The compiler checks these: a program that was written before a type of event existed must still compile. */
import { expectTypeOf, it } from 'vitest';
import type { Client, FeedEvent, FeedType, WebhookPayload } from '../../../../src/sdk/client/client.ts';

const idOf = ({ data }: FeedEvent): string => data.label ?? ('txid' in data ? data.txid : data.paymentHash);
const idInBody = (body: WebhookPayload): string =>
  body.type === 'webhook.test' ? '' : 'txid' in body.data ? body.data.txid : body.data.paymentHash;
const read = async (client: Client) => (await client.feed({ after: 0 })).events;
const readPaid = async (client: Client) => (await client.feed({ types: ['invoice.paid'] })).events;
const readLost = async (client: Client) => (await client.feed({ types: ['channel.lost'] })).events;

it('has the events that must be named only where they are named', () => {
  expectTypeOf(idInBody).returns.toBeString();
  expectTypeOf(read).returns.resolves.items.toExtend<Parameters<typeof idOf>[0]>();
  expectTypeOf(readPaid).returns.resolves.items.toHaveProperty('type').toEqualTypeOf<FeedType>();
  expectTypeOf(readLost).returns.resolves.items.toHaveProperty('type').toEqualTypeOf<FeedType | 'channel.lost'>();
});
