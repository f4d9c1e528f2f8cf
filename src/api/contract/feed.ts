/** Describes the events about money that the node keeps, and the method that reads them. */
import { z } from 'zod';
import { channelId, count, integer, msat, nodeId, outpoint, sat, txid } from '../fields.ts';
import { method } from '../method.ts';
import { exampleInvoice, invoice } from './invoices.ts';
import { skippedRows } from './lists.ts';
import { payment } from './payments.ts';
import { transaction } from './wallet.ts';

export const DEFAULT_FEED_LIMIT = 100;
export const EXAMPLE_EVENT_ID = 179_500_006_000_000;

const event = <const Type extends string, Data extends z.ZodType>(types: readonly Type[], data: Data) =>
  z.object({
    id: count.meta({ description: 'Id of the event. Ids always increase, but are not consecutive' }),
    type: z.enum(types),
    timestamp: z.string().meta({ description: 'Time at which the node stored the event, in ISO 8601' }),
    data,
  });

export const feedEvent = z
  .discriminatedUnion('type', [
    event(['invoice.paid', 'invoice.accepted', 'invoice.canceled', 'invoice.transferred'], invoice),
    event(
      ['invoice.reversed'],
      invoice.extend({ reversedMsat: msat.meta({ description: 'Amount that the payer reclaimed on chain' }) }),
    ),
    event(['payment.succeeded', 'payment.failed', 'payment.transferred'], payment),
    event(
      ['onchain.received', 'onchain.sent', 'onchain.reversed'],
      transaction.omit({ confirmations: true, time: true, timeIso: true }).extend({
        outputs: z
          .array(z.object({ outpoint, address: z.string(), amountSat: sat }))
          .meta({ description: "Outputs that pay this node's wallet, change included" }),
      }),
    ),
    event(['order.expired'], invoice.extend({ orderId: z.string().meta({ description: 'Id of the order' }) })),
    event(
      ['channel.lost'],
      z.object({
        channelId,
        nodeId,
        fundingTxid: txid,
        lostMsat: msat.meta({ description: 'Balance that this node had in the channel' }),
      }),
    ),
  ])
  .meta({ id: 'FeedEvent' });

/** An event of the feed as the node and the client see it: amounts are bigint. */
export type FeedEvent = z.output<typeof feedEvent>;
/** The body of a webhook is the JSON of an event: amounts are decimal strings. */
export type WebhookPayload =
  | z.input<typeof feedEvent>
  | { id: 0; type: 'webhook.test'; timestamp: string; data: { webhookId: number } };
export type FeedType = FeedEvent['type'];
export const feedTypes: readonly FeedType[] = feedEvent.options.flatMap(({ shape }) => shape.type.options);

export const feedType = z.enum(feedTypes, { error: `expected some of ${feedTypes.join(', ')}` });
export const chosenTypes = z
  .array(feedType)
  .min(1, { error: 'expected at least one type; leave the list out for all but order.expired and channel.lost' })
  .max(64)
  .optional()
  .meta({ description: `Only these types (default: all but order.expired and channel.lost): ${feedTypes.join(', ')}` });

export const feedMethods = {
  feed: method({
    summary: 'Read the event log of payments and other money events, oldest first',
    description:
      'The node stores each event atomically with the change that caused it, so a program that resumes from its last ' +
      'id misses nothing. A token without the `read` permission sees only its own payments, plus invoice events if ' +
      'it has the `invoice` permission.',
    http: { method: 'GET', path: '/v1/feed' },
    needs: ['read', 'invoice', 'pay', 'refund'],
    input: z.strictObject({
      after: count.optional().meta({
        description: 'List the events after this id; 0 starts from the first event (default: list the newest events)',
      }),
      types: chosenTypes,
      limit: integer(1, 1_000)
        .optional()
        .meta({ description: `Maximum number of events to list (default: ${DEFAULT_FEED_LIMIT})` }),
      waitSeconds: integer(0, 120)
        .optional()
        .meta({ description: 'Seconds to wait if there is no event yet, at most 120 (default: 0)' }),
    }),
    output: z.object({
      events: z.array(feedEvent).meta({ description: 'Empty only if no later event matches' }),
      next: count.meta({ description: 'Value of `after` for the next call' }),
      ...skippedRows,
    }),
    cli: {
      args: [],
      flags: { after: '--after <id>', waitSeconds: '--wait <seconds>' },
      example: 'runnel feed --after 0 --types invoice.paid',
    },
    example: {
      input: { after: 0, types: ['invoice.paid'] },
      output: {
        events: [
          {
            id: EXAMPLE_EVENT_ID,
            type: 'invoice.paid',
            timestamp: '2026-11-18T11:07:40.000Z',
            data: {
              ...exampleInvoice,
              status: 'paid',
              paidAt: 1_795_000_060,
              paidMsat: '1000000',
              receivedMsat: '1000000',
            },
          },
        ],
        next: EXAMPLE_EVENT_ID,
      },
    },
  }),
};
