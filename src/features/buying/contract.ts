/** Methods that buy inbound liquidity from providers. */
import { z } from 'zod';
import { BOB, HASH, INVOICE } from '../../api/contract/examples.ts';
import { keyFlag, spendingKey } from '../../api/contract/idempotency.ts';
import {
  blockHeight,
  channelId,
  count,
  msat,
  nodeId,
  nodeRef,
  paymentHash,
  paymentRef,
  sat,
  unixSeconds,
} from '../../api/fields.ts';
import { withIso } from '../../api/iso-times.ts';
import { method } from '../../api/method.ts';

export { optionsOf, settings } from './settings.ts';

const named = { provider: nodeId, alias: z.string().optional() };
const leaseBlocks = count.meta({ description: 'Blocks for which the provider promises to keep the channel open' });

const quote = z
  .object({
    ...named,
    priceSat: sat.optional().meta({ description: 'Price of the channel; absent if the provider takes no order' }),
    leaseBlocks: leaseBlocks.optional(),
    refusal: z.string().optional().meta({ description: 'Why there is no price' }),
    jit: z
      .object({ minFeeMsat: msat, feePpm: count, minPaymentMsat: msat, maxPaymentMsat: msat, leaseBlocks })
      .optional()
      .meta({ description: 'Its cheapest terms for a just-in-time channel that this node can take' }),
    jitRefusal: z
      .string()
      .optional()
      .meta({ description: 'Why there are no such terms, although it sells such channels' }),
    numChannels: count.meta({ description: 'Number of its public channels' }),
    capacitySat: sat.meta({ description: 'Capacity of its public channels' }),
    ageBlocks: count.meta({ description: 'Age of its oldest public channel' }),
    numDelivered: count.meta({ description: 'Channels that it has delivered to this node' }),
    cheated: z
      .string()
      .optional()
      .meta({ description: 'How it broke its word; the node does not choose it by itself' }),
  })
  .meta({ id: 'LiquidityQuote' });

const purchase = z
  .object({
    paymentHash: paymentHash.meta({ description: 'Hash of the payment that buys the channel; it names the purchase' }),
    kind: z.enum(['order', 'jit']),
    ...named,
    state: z.enum([
      'ordered',
      'paying',
      'paid',
      'offered',
      'receiving',
      'confirming',
      'overdue',
      'leased',
      'ended',
      'refunded',
      'unpaid',
      'cheated',
    ]),
    text: z.string().meta({ description: 'The state in words, with the problem if there is one' }),
    automatic: z.boolean().meta({ description: 'Whether it counts against the monthly budget' }),
    priceMsat: msat,
    feePaidMsat: msat.meta({ description: 'What this node has paid the provider; 0 if another wallet paid' }),
    capacitySat: sat.optional(),
    leaseBlocks,
    leaseEndHeight: blockHeight.optional(),
    channelId: channelId.optional(),
    invoice: z.string().optional().meta({ description: 'Present while an order waits for any wallet to pay this' }),
    ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds }),
  })
  .meta({ id: 'LiquidityPurchase' });

const wanted = {
  amountSat: sat.meta({ description: 'Capacity of the channel' }),
  provider: nodeRef.optional().meta({ description: 'Ask only this provider: its node id, first digits or alias' }),
};

const examplePurchase = {
  paymentHash: HASH,
  kind: 'order',
  provider: BOB,
  state: 'leased',
  text: 'the channel is open',
  automatic: false,
  priceMsat: '3800000',
  feePaidMsat: '3800000',
  capacitySat: '1000000',
  leaseBlocks: 4_320,
  leaseEndHeight: 4_430,
  createdAt: 1_795_000_000,
  expiresAt: 1_795_003_600,
} satisfies z.input<typeof purchase>;

export const methods = {
  liquidityQuotes: method({
    summary: 'Ask providers what a channel to this node costs',
    description:
      'The node finds providers by gossip and connects to them. The best quote comes first. Nothing is paid.',
    http: { method: 'POST', path: '/v1/liquidity/quotes', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: z.strictObject(wanted),
    output: z.object({ quotes: z.array(quote) }),
    cli: { verb: 'liquidity quotes', args: ['amountSat'], example: 'runnel liquidity quotes 1000000' },
    example: {
      input: { amountSat: '1000000' },
      output: {
        quotes: [
          {
            provider: BOB,
            priceSat: '3800',
            leaseBlocks: 4_320,
            numChannels: 12,
            capacitySat: '48000000',
            ageBlocks: 26_000,
            numDelivered: 0,
          },
        ],
      },
    },
  }),
  liquidityBuy: method({
    summary: 'Buy a channel to this node, so that it can receive',
    description:
      'The node takes the best quote and pays from its channels. If they cannot pay, the answer has an invoice for any ' +
      'other wallet. The command asks before it pays, unless you name a highest price, and follows the order to its ' +
      'end. The API answers as soon as the order is placed.',
    http: { method: 'POST', path: '/v1/liquidity/purchases', onlyReads: false, needsChain: true },
    spends: { done: 'the channel was ordered', shownBy: '`runnel liquidity list`' },
    needs: ['pay'],
    input: z.strictObject({
      ...wanted,
      maxPriceSat: sat
        .optional()
        .meta({ description: 'Highest price, without routing fees (default: the setting liquidity.max_price_sat)' }),
      idempotencyKey: spendingKey,
      external: z.boolean().optional().meta({ description: 'Leave the payment to another wallet' }),
    }),
    output: purchase,
    cli: {
      verb: 'liquidity buy',
      args: ['amountSat'],
      flags: { maxPriceSat: '--max-price <sat>', ...keyFlag },
      example: 'runnel liquidity buy 1000000 --max-price 4000',
    },
    example: { input: { amountSat: '1000000', maxPriceSat: '4000' }, output: examplePurchase },
  }),
  liquidityPurchases: method({
    summary: 'List the channels that this node has bought or is buying',
    http: { method: 'GET', path: '/v1/liquidity/purchases' },
    needs: ['read', 'pay'],
    input: z.strictObject({
      paymentHash: paymentRef
        .optional()
        .meta({ description: 'Only the purchase with this payment hash, or these first digits' }),
    }),
    output: z.object({
      purchases: z.array(purchase).meta({ description: 'Newest first' }),
      limits: z
        .object({
          maxPriceSat: sat,
          keepInboundSat: sat,
          monthlyBudgetSat: sat,
          spentMsat: msat.meta({ description: 'What counts against the monthly budget now' }),
          maxTrustedSat: sat,
          trustedMsat: msat.meta({ description: 'What counts against `maxTrustedSat` now' }),
        })
        .optional()
        .meta({ description: 'Present if the token may read' }),
    }),
    cli: {
      verb: 'liquidity list',
      args: ['paymentHash'],
      qr: {
        of: ({ purchases }) => purchases.find(({ invoice }) => invoice !== undefined)?.invoice,
        hint: 'only an order that waits for its payment has an invoice',
      },
      example: 'runnel liquidity list',
    },
    example: {
      input: {},
      output: {
        purchases: [
          {
            ...examplePurchase,
            state: 'ordered',
            text: 'the order waits for its payment',
            feePaidMsat: '0',
            invoice: INVOICE,
          },
        ],
      },
    },
  }),
};

export const alarms = {
  /** A provider has not delivered a channel that was paid for, or closed it within the lease. */
  provider_cheated:
    '`runnel liquidity list` shows the purchase; ask the provider for the channel or a refund, and buy from another one meanwhile: the node avoids this one by itself',
  /** The node has turned a payer away, or can receive less than its owner wants and cannot buy a channel. */
  inbound_low:
    'order a channel with `runnel liquidity buy <sat>`, which another wallet can pay; `runnel liquidity quotes <sat>` shows the prices, and for the node to buy by itself, liquidity.max_price_sat and liquidity.monthly_budget_sat must cover them',
};
