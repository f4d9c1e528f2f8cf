/** Methods that buy inbound liquidity from LSPs. */
import { z } from 'zod';
import { BOB, HASH, INVOICE } from '../../api/contract/examples.ts';
import { keyFlag, spendingKey } from '../../api/contract/idempotency.ts';
import { skippedRows } from '../../api/contract/lists.ts';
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
const leaseBlocks = count.meta({ description: 'Blocks for which the LSP promises to keep the channel open' });

const quote = z
  .object({
    ...named,
    priceSat: sat.optional().meta({ description: 'Price of the channel; absent if the LSP does not accept the order' }),
    leaseBlocks: leaseBlocks.optional(),
    refusal: z.string().optional().meta({ description: 'Why there is no price' }),
    jit: z
      .object({ minFeeMsat: msat, feePpm: count, minPaymentMsat: msat, maxPaymentMsat: msat, leaseBlocks })
      .optional()
      .meta({ description: "The LSP's cheapest terms for a just-in-time channel that this node can accept" }),
    jitRefusal: z
      .string()
      .optional()
      .meta({ description: 'Why the LSP has no acceptable just-in-time terms, although it sells such channels' }),
    numChannels: count.meta({ description: "Number of the LSP's public channels" }),
    capacitySat: sat.meta({ description: "Capacity of the LSP's public channels" }),
    ageBlocks: count.meta({ description: "Age of the LSP's oldest public channel, in blocks" }),
    numDelivered: count.meta({ description: 'Channels that the LSP has delivered to this node' }),
    cheated: z.string().optional().meta({
      description: 'How the LSP broke an earlier agreement; the node never selects such an LSP automatically',
    }),
  })
  .meta({ id: 'LiquidityQuote' });

const purchase = z
  .object({
    paymentHash: paymentHash.meta({
      description: 'Hash of the payment that buys the channel; it identifies the purchase',
    }),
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
    text: z.string().meta({ description: 'Human-readable state, including any problem' }),
    automatic: z.boolean().meta({ description: 'Whether the purchase counts against the monthly budget' }),
    priceMsat: msat,
    feePaidMsat: msat.meta({ description: 'Amount that this node has paid the LSP; 0 if another wallet paid' }),
    capacitySat: sat.optional(),
    leaseBlocks,
    leaseEndHeight: blockHeight.optional(),
    channelId: channelId.optional(),
    invoice: z.string().optional().meta({ description: 'Invoice of an unpaid order, which any wallet can pay' }),
    ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds }),
  })
  .meta({ id: 'LiquidityPurchase' });

const wanted = {
  amountSat: sat.meta({ description: 'Capacity of the channel' }),
  provider: nodeRef.optional().meta({ description: 'Ask only this LSP: its node id, first digits or alias' }),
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
    summary: 'Get quotes from LSPs for an inbound channel',
    description: 'The node finds LSPs by gossip and connects to them. The best quote comes first. Nothing is paid.',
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
    summary: 'Buy an inbound channel from an LSP, so that this node can receive',
    description:
      'The node selects the best quote and pays over its channels. If it cannot pay, the response contains an ' +
      'invoice for another wallet. The command asks for confirmation unless you set --max-price, and waits until the ' +
      'order completes. The API returns as soon as the order is placed.',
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
        .meta({ description: 'Only the purchase with this payment hash or hash prefix' }),
    }),
    output: z.object({
      purchases: z.array(purchase).meta({ description: 'Newest first' }),
      ...skippedRows,
      limits: z
        .object({
          maxPriceSat: sat,
          keepInboundSat: sat,
          monthlyBudgetSat: sat,
          spentMsat: msat.meta({ description: 'Amount that counts against the monthly budget now' }),
          maxTrustedSat: sat,
          trustedMsat: msat.meta({ description: 'Amount that counts against `maxTrustedSat` now' }),
        })
        .optional()
        .meta({ description: 'Present if the token has the `read` permission' }),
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
  /** An LSP has not delivered a channel that was paid for, or closed it within the lease. */
  provider_cheated:
    '`runnel liquidity list` shows the purchase; ask the LSP for the channel or a refund, and buy from another LSP ' +
    'meanwhile; the node no longer selects this LSP automatically',
  /** The node has turned a payer away, or can receive less than its owner wants and cannot buy a channel. */
  inbound_low:
    'order a channel with `runnel liquidity buy <sat>`, which you can pay from another wallet; `runnel liquidity ' +
    'quotes <sat>` shows the prices; for automatic purchases, liquidity.max_price_sat and ' +
    'liquidity.monthly_budget_sat must cover the price',
};
