/** Methods for what the paywalls of this node's owner sold by HTTP. */
import { z } from 'zod';
import { count, integer, msat, u32, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method, methodForPrograms } from '../method.ts';
import { day, history, pageEnd } from './lists.ts';

const text = (max: number) =>
  z
    .string()
    .min(1, { error: 'expected a name' })
    .max(max, { error: `expected at most ${max} characters` })
    // SQLite replaces half of an emoji, so that two names could become one.
    .overwrite((name) => name.toWellFormed())
    .regex(/^\P{Cc}*$/u, { error: 'expected a text without line breaks and other control characters' });

export const shop = text(64).meta({ description: 'Name of the shop, such as quotes' });
const route = text(256).meta({ description: 'What was sold, such as GET /quote' });

/** More would take the node long to write at once. */
const MAX_ROWS = 1_000;

export const sold = {
  requests: count.meta({ description: 'Number of requests that were paid for' }),
  amountMsat: msat.meta({ description: 'What they cost' }),
};

const sale = z
  .object({
    shop,
    route,
    ...withIso({
      time: unixSeconds.meta({ description: 'Unix time in seconds at which the quarter of an hour began' }),
    }),
    ...sold,
  })
  .meta({ id: 'Sale', description: 'What a shop sold on one route within a quarter of an hour' });

const saleSum = z
  .object({
    shop: shop.optional().meta({ description: 'Present if `by` is `shop` or `route`' }),
    route: route.optional().meta({ description: 'Present if `by` is `route`' }),
    day: day.optional().meta({ description: 'Present if `by` is `day`, such as 2026-12-01' }),
    ...sold,
  })
  .meta({ id: 'SaleSum' });

export const salesMethods = {
  sales: method({
    summary: 'List what your paywalls sold by HTTP, or its sums by route, shop or day',
    description:
      'The paywalls report what they sold, by route and quarter of an hour. Days are those of the time zone in which ' +
      'the node runs.',
    http: { method: 'GET', path: '/v1/sales' },
    needs: ['read', 'invoice'],
    input: z.strictObject({
      by: z
        .enum(['route', 'shop', 'day'])
        .optional()
        .meta({ description: 'Show sums instead, the largest first, or the newest day' }),
      shop: shop.optional().meta({ description: 'Only sales of this shop' }),
      ...history,
    }),
    output: z.object({
      total: count,
      sales: z.array(sale).meta({ description: 'Empty if sums are asked for' }),
      sums: z.array(saleSum).optional().meta({ description: 'Present if `by` is given' }),
      ...pageEnd,
    }),
    cli: { args: [], example: 'runnel sales --by route --since 2026-12-01' },
    example: {
      input: { by: 'route', since: 1_795_000_000_000 },
      output: {
        total: 1,
        sales: [],
        sums: [{ shop: 'quotes', route: 'GET /quote', requests: 4_210, amountMsat: '1052500' }],
      },
    },
  }),
  reportsales: methodForPrograms({
    summary: 'Report what a paywall sold',
    description:
      'Each report has a larger `sequence` than the one before, such as the time in milliseconds, and waits for the ' +
      'answer to that one. So a report that is repeated counts once.',
    http: { method: 'POST', path: '/v1/sales', bodyLimitBytes: 1_048_576, onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      shop,
      source: text(64).optional().meta({
        description:
          'Whose `sequence` it is, if several programs report for one shop: a random text that each of them keeps',
      }),
      sequence: count.meta({ description: 'Number of the report' }),
      rows: z
        .array(
          z.strictObject({
            route,
            minute: integer(0, 200_000_000).meta({ description: 'When it was sold: Unix time in whole minutes' }),
            requests: u32.meta({ description: 'Number of requests that were paid for' }),
            msat: sold.amountMsat,
          }),
        )
        .max(MAX_ROWS, { error: `expected at most ${MAX_ROWS} rows` }),
    }),
    output: z.object({
      counted: z.boolean().meta({ description: 'False if this report, or a later one, was counted before' }),
    }),
    example: {
      input: {
        shop: 'quotes',
        sequence: 1_795_000_000_123,
        rows: [{ route: 'GET /quote', minute: 29_916_666, requests: 12, msat: '3000' }],
      },
      output: { counted: true },
    },
  }),
};
