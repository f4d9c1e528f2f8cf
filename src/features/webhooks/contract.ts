/** Methods by which the owner has the feed's events posted to a URL. */
import { z } from 'zod';
import { chosenTypes, EXAMPLE_EVENT_ID, feedType } from '../../api/contract/feed.ts';
import { skippedRows } from '../../api/contract/lists.ts';
import { count, unixSeconds } from '../../api/fields.ts';
import { withIso } from '../../api/iso-times.ts';
import { method } from '../../api/method.ts';
import { pastedWord } from '../../common/input/clean.ts';

const EXAMPLE_URL = 'https://shop.example/webhook';

const url = z
  .string()
  .max(2_000, { error: 'expected a URL of at most 2000 characters', abort: true })
  .overwrite(pastedWord)
  .refine((text) => /^https?:\/\/\S+$/i.test(text) && URL.canParse(text), {
    error: `expected a URL that begins with https:// or http://, such as ${EXAMPLE_URL}`,
    abort: true,
  })
  .refine((text) => new URL(text).username + new URL(text).password === '', {
    error: 'expected a URL without a user name or password: the signature shows the receiver who is calling',
  })
  .meta({ description: 'URL to which the events are posted' });

const id = count.meta({ description: 'Number of the webhook' });

const webhook = z
  .object({
    id,
    url: z.string(),
    types: z
      .array(feedType)
      .optional()
      .meta({ description: 'Absent if the webhook receives all types except order.expired and channel.lost' }),
    delivered: count.meta({ description: 'Number of events that the receiver has acknowledged' }),
    waiting: count.meta({
      description: 'Number of undelivered events. At most 100,000 events that were never attempted are counted',
    }),
    lastError: z.string().optional().meta({ description: 'Latest failure; absent once no event waits for a retry' }),
    ...withIso({
      createdAt: unixSeconds,
      lastDeliveredAt: unixSeconds.optional(),
      failingSince: unixSeconds.optional(),
      nextAttemptAt: unixSeconds.optional(),
    }),
  })
  .meta({ id: 'Webhook' });

const exampleWebhook = {
  id: 1,
  url: EXAMPLE_URL,
  types: ['invoice.paid'],
  delivered: 0,
  waiting: 0,
  createdAt: 1_795_000_000,
} satisfies z.input<typeof webhook>;

export const methods = {
  createwebhook: method({
    summary: 'Create a webhook, which posts payment and other money events to a URL',
    description:
      'Each new event is signed according to Standard Webhooks, and retried until the receiver returns a 2xx status. ' +
      'Calling again with the same URL updates the event types, and returns the same secret.',
    http: { method: 'POST', path: '/v1/webhooks', onlyReads: false, needsChain: false },
    notInPlayground: 'send webhooks',
    needs: 'all',
    input: z.strictObject({ url, types: chosenTypes }),
    output: webhook.extend({
      secret: z.string().meta({ description: 'Key with which the receiver checks signatures' }),
    }),
    cli: {
      args: ['url'],
      verb: 'webhook create',
      example: `runnel webhook create ${EXAMPLE_URL} --types invoice.paid`,
    },
    example: {
      input: { url: EXAMPLE_URL, types: ['invoice.paid'] },
      output: { ...exampleWebhook, secret: `whsec_${'A'.repeat(43)}=` },
    },
  }),
  webhooks: method({
    summary: 'List the webhooks, with their undelivered events and latest errors',
    http: { method: 'GET', path: '/v1/webhooks' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ webhooks: z.array(webhook), ...skippedRows }),
    cli: { args: [], verb: 'webhook list', example: 'runnel webhook list' },
    example: { input: {}, output: { webhooks: [exampleWebhook] } },
  }),
  testwebhook: method({
    summary: 'Post one signed test event to a webhook',
    description:
      'The event has the type `webhook.test` and is not retried. The call fails unless the receiver acknowledges it.',
    http: { method: 'POST', path: '/v1/webhooks/{id}/test', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z.strictObject({ id }),
    output: z.object({ status: count.meta({ description: 'HTTP status of the response' }) }),
    cli: { args: ['id'], verb: 'webhook test', example: 'runnel webhook test 1' },
    example: { input: { id: 1 }, output: { status: 204 } },
  }),
  replaywebhook: method({
    summary: 'Retry undelivered events now, or resend earlier events',
    description: 'A resent event keeps its `webhook-id`, so the receiver can detect duplicates.',
    http: { method: 'POST', path: '/v1/webhooks/{id}/replay', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z.strictObject({
      id,
      event: count.optional().meta({ description: 'Post the event with this id again' }),
      after: count.optional().meta({ description: 'Resend all events after this id; 0 resends the whole event log' }),
    }),
    output: webhook,
    cli: {
      args: ['id'],
      verb: 'webhook replay',
      flags: { event: '--event <id>', after: '--after <id>' },
      example: `runnel webhook replay 1 --event ${EXAMPLE_EVENT_ID}`,
    },
    example: { input: { id: 1, event: EXAMPLE_EVENT_ID }, output: { ...exampleWebhook, waiting: 1 } },
  }),
  deletewebhook: method({
    summary: 'Delete a webhook',
    description: 'Undelivered events are no longer posted, but stay in the event log.',
    http: { method: 'DELETE', path: '/v1/webhooks/{id}', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z.strictObject({ id }),
    output: webhook,
    cli: { args: ['id'], verb: 'webhook delete', example: 'runnel webhook delete 1' },
    example: { input: { id: 1 }, output: exampleWebhook },
  }),
};

export const alarms = {
  /** The receiver of a webhook has not acknowledged an event for ten minutes. */
  webhook_failing:
    'no event is lost: `runnel webhook list` shows the error; once the receiver works, `runnel webhook replay` posts ' +
    'the undelivered events at once; `runnel webhook delete` stops the retries',
};
