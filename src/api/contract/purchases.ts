/**
 * Methods for trade by HTTP: what the paywalls of this node's owner sold, and what this node bought. Each purchase is a
 * payment for a URL, and the credit that it gave.
 */
import { z } from 'zod';
import { count, integer, msat, outpoint, paymentHash, preimage, u32, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method, methodForPrograms } from '../method.ts';
import { HASH, PREIMAGE } from './examples.ts';
import { day, history, pageEnd } from './lists.ts';
import { paymentStatus, tokenId } from './payments.ts';
import { challenge, dayLimits, url } from './purchase-terms.ts';

/** A payer reports this about the credit that a payment gave it. */
const usage = {
  requests: count.meta({ description: 'Number of requests paid from the purchased credit' }),
  spentMsat: msat.meta({ description: 'Credit that the server has charged' }),
  leftMsat: msat.meta({ description: 'Credit that remains at the server' }),
};

/** The fields of a purchase that the list and the events share. */
export const bought = {
  url: z.string().meta({ description: 'Origin and path of the purchased resource' }),
  host: z.string().meta({ description: 'Host of the URL, with its port unless it is the default port' }),
  status: paymentStatus,
  amountMsat: msat.meta({ description: 'Amount that the server received, or is to receive' }),
  feeMsat: msat.meta({ description: 'Fee of the payment, once it has succeeded' }),
  ...usage,
};

export const purchase = z
  .object({
    paymentHash,
    tokenId,
    ...bought,
    closed: z.boolean().meta({ description: 'Whether the payer has stopped using this credit' }),
    ...withIso({ createdAt: unixSeconds, finishedAt: unixSeconds.optional() }),
    challenge: challenge
      .optional()
      .meta({ description: 'As given to `pay`; only for the token that made the purchase' }),
    preimage: preimage.optional().meta({ description: 'Proof of payment; only for the token that made the purchase' }),
  })
  .meta({ id: 'Purchase' });

const purchaseSum = z
  .object({
    host: bought.host.optional().meta({ description: 'Present if `by` is `host`' }),
    url: bought.url.optional().meta({ description: 'Present if `by` is `route`' }),
    day: day.optional().meta({ description: 'Present if `by` is `day`, such as 2026-12-01' }),
    purchases: count.meta({ description: 'Number of payments' }),
    amountMsat: msat.meta({ description: 'Amount that the servers received' }),
    feeMsat: msat.meta({ description: 'Fees of the payments' }),
    ...usage,
  })
  .meta({ id: 'PurchaseSum', description: 'Totals of the successful purchases for one host, URL or day' });

const standing = z
  .strictObject({
    totalMsat: msat.meta({ description: 'Highest total that was signed' }),
    spentMsat: msat.meta({ description: 'Part of the signed total that the server has charged' }),
    unservedMsat: msat.meta({ description: 'Amount that the server has charged without serving anything' }),
  })
  .meta({ id: 'StreamStanding', description: "A paying program's running totals in a stream channel" });

const examplePurchase = {
  paymentHash: HASH,
  tokenId: 3,
  url: 'https://api.example/quote',
  host: 'api.example',
  status: 'succeeded',
  amountMsat: '10000',
  feeMsat: '0',
  requests: 12,
  spentMsat: '3000',
  leftMsat: '7000',
  closed: false,
  createdAt: 1_795_000_000,
  finishedAt: 1_795_000_001,
  challenge: 'L402 macaroon="AgEEbHNhdA==", invoice="lnbcrt100n1…"',
  preimage: PREIMAGE,
} satisfies z.input<typeof purchase>;

const text = (max: number) =>
  z
    .string()
    .min(1, { error: 'expected a name' })
    .max(max, { error: `expected at most ${max} characters` })
    // SQLite replaces half of an emoji, so that two names could become one.
    .overwrite((name) => name.toWellFormed())
    .regex(/^\P{Cc}*$/u, { error: 'expected a text without line breaks and other control characters' });

export const shop = text(64).meta({ description: 'Name of the shop, such as quotes' });
const route = text(256).meta({ description: 'Route that was sold, such as GET /quote' });

/** More would take the node long to write at once. */
const MAX_ROWS = 1_000;

export const sold = {
  requests: count.meta({ description: 'Number of requests that were paid for' }),
  amountMsat: msat.meta({ description: 'Total price of the requests' }),
};

export const sale = z
  .object({
    shop,
    route,
    ...withIso({
      time: unixSeconds.meta({ description: 'Start of the 15-minute interval, in Unix seconds' }),
    }),
    ...sold,
  })
  .meta({ id: 'Sale', description: "A shop's sales on one route in a 15-minute interval" });

const saleSum = z
  .object({
    shop: shop.optional().meta({ description: 'Present if `by` is `shop` or `route`' }),
    route: route.optional().meta({ description: 'Present if `by` is `route`' }),
    day: day.optional().meta({ description: 'Present if `by` is `day`, such as 2026-12-01' }),
    ...sold,
  })
  .meta({ id: 'SaleSum' });

export const purchasesMethods = {
  purchases: method({
    summary: "List this node's HTTP purchases, or their totals by host, route or day",
    description:
      'A purchase is a payment that a program made for a URL with `pay`. It buys credit at the server, which pays ' +
      "for later requests. Days follow the node's time zone.",
    http: { method: 'GET', path: '/v1/purchases' },
    needs: ['read', 'pay'],
    input: z.strictObject({
      by: z
        .enum(['host', 'route', 'day'])
        .optional()
        .meta({ description: 'Show totals grouped by this field, largest first (days: newest first)' }),
      host: z.string().max(300).optional().meta({ description: 'Only purchases from this host, such as api.example' }),
      unspent: z
        .boolean()
        .optional()
        .meta({ description: 'Only purchases that have credit left or are still in flight' }),
      ...history,
    }),
    output: z.object({
      total: count,
      purchases: z.array(purchase).meta({ description: 'Empty if `by` is given' }),
      sums: z.array(purchaseSum).optional().meta({ description: 'Present if `by` is given' }),
      ...pageEnd,
    }),
    // The flag is `--from`, since `--host` before a verb names the node.
    cli: {
      args: [],
      flags: { host: '--from <host>' },
      example: 'runnel purchases --by host --since 2026-12-01',
    },
    example: {
      input: { by: 'host', since: 1_795_000_000_000 },
      output: {
        total: 1,
        purchases: [],
        sums: [
          {
            host: 'api.example',
            purchases: 2,
            amountMsat: '20000',
            feeMsat: '0',
            requests: 52,
            spentMsat: '13000',
            leftMsat: '7000',
          },
        ],
      },
    },
  }),
  updatepurchase: methodForPrograms({
    summary: "Record how much of a purchase's credit has been used",
    description:
      'All three numbers are running totals, so the call is safe to repeat. A call that reports fewer requests than ' +
      'the node has recorded is ignored as outdated. The numbers refer to a single payment. If the server pools ' +
      "credit from several payments, the node counts at most this payment's amount.",
    http: { method: 'POST', path: '/v1/purchases/{paymentHash}', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: z.strictObject({
      paymentHash,
      ...usage,
      requests: u32.meta({ description: 'Number of requests paid from the purchased credit' }),
      closed: z
        .boolean()
        .optional()
        .meta({ description: 'Whether the payer has stopped using this credit (default: unchanged)' }),
    }),
    output: purchase,
    example: {
      input: { paymentHash: HASH, requests: 12, spentMsat: '3000', leftMsat: '7000' },
      output: examplePurchase,
    },
  }),
  allowance: methodForPrograms({
    summary: 'Reserve part of the daily limits for payments through a stream channel',
    description:
      'The node does not see the stream payments that a program signs, so the program first reserves an allowance. ' +
      'The program may sign payments for 10 minutes after its first call. The allowance then counts against the ' +
      'daily limits for another 24 hours. The amount is a running total, so the call is safe to repeat. Call again ' +
      'with a lower amount to release the unused part.',
    http: { method: 'POST', path: '/v1/allowances', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: z.strictObject({
      id: z
        .string()
        .regex(/^[\w-]{1,64}$/, { error: 'expected 1 to 64 letters, digits or hyphens' })
        .meta({ description: 'Name of the allowance, which the program chooses at random' }),
      url: url.meta({ description: 'URL of the server. The node stores only the host' }),
      amountMsat: msat.meta({ description: 'Requested amount. The node grants as much of it as the limits allow' }),
      leastMsat: msat
        .optional()
        .meta({ description: 'Minimum amount: the call fails if the limits allow less (default: 0)' }),
      ...dayLimits,
      channel: outpoint.optional().meta({ description: 'Stream channel that pays' }),
      standing: standing.optional(),
    }),
    output: z.object({
      amountMsat: msat.meta({ description: 'Total amount granted' }),
      standing: standing.optional(),
    }),
    example: {
      input: { id: 'a1', url: 'https://api.example/quote', amountMsat: '50000', perDayMsat: '1000000' },
      output: { amountMsat: '50000' },
    },
  }),
  sales: method({
    summary: "List your paywalls' HTTP sales, or their totals by route, shop or day",
    description: "The paywalls report their sales by route, in 15-minute intervals. Days follow the node's time zone.",
    http: { method: 'GET', path: '/v1/sales' },
    needs: ['read', 'invoice'],
    input: z.strictObject({
      by: z
        .enum(['route', 'shop', 'day'])
        .optional()
        .meta({ description: 'Show totals grouped by this field, largest first (days: newest first)' }),
      shop: shop.optional().meta({ description: 'Only sales of this shop' }),
      ...history,
    }),
    output: z.object({
      total: count,
      sales: z.array(sale).meta({ description: 'Empty if `by` is given' }),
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
      'Give each report a higher `sequence` than the previous report, such as the time in milliseconds. Wait for the ' +
      'response before you send the next report. A repeated report is then counted only once.',
    http: { method: 'POST', path: '/v1/sales', bodyLimitBytes: 1_048_576, onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      shop,
      source: text(64)
        .optional()
        .meta({
          description:
            'Stable random id of the reporting program, if several programs report for one shop. Each source has its ' +
            'own `sequence`',
        }),
      sequence: count.meta({ description: 'Number of the report' }),
      rows: z
        .array(
          z.strictObject({
            route,
            minute: integer(0, 200_000_000).meta({ description: 'Time of the sale, as Unix time in whole minutes' }),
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
