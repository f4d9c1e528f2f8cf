/** Methods that make and list invoices. */
import { z } from 'zod';
import {
  blockHeight,
  channelId,
  channelRef,
  codeRef,
  count,
  hash32,
  integer,
  msat,
  nodeId,
  paymentHash,
  paymentRef,
  preimage,
  reserveWarning,
  shortChannelId,
  u32,
  u64,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { HASH, INVOICE } from './examples.ts';
import { label } from './labels.ts';
import { history, pageEnd, paidWithin, transfers } from './lists.ts';
import { requestFacts } from './offer-fields.ts';
import { convertedAt, convertedPrice, priceInput } from './rates.ts';
import { keysendMessage, records } from './records.ts';

const jitPurchase = z
  .object({
    provider: nodeId,
    alias: z.string().optional(),
    priceMsat: msat.meta({
      description: 'Fee that the LSP may deduct; if `feePpm` is present, this is the minimum fee',
    }),
    feePpm: count
      .optional()
      .meta({ description: 'Proportional fee of the LSP, in ppm; present if the payer chooses the amount' }),
    leaseBlocks: count.meta({ description: 'Blocks for which the LSP promises to keep the channel open' }),
  })
  .meta({ id: 'JitPurchase' });

export const invoiceStatus = z.enum(['open', 'accepted', 'paid', 'expired', 'canceled']).meta({ id: 'InvoiceStatus' });

const invoiceHtlc = z
  .object({
    channelId: channelId.optional(),
    shortChannelId: shortChannelId.optional().meta({ description: "The channel's present id, which a splice changes" }),
    htlcId: u64,
    amountMsat: msat,
    cltvExpiry: u32,
    status: z
      .enum(['accepted', 'settled', 'lost'])
      .meta({ description: '`lost`: fulfilled, but returned to the payer on chain' }),
    acceptHeight: u32.optional(),
    ...withIso({ acceptedAt: unixSeconds.optional(), resolvedAt: unixSeconds.optional() }),
    paymentHash: paymentHash.optional().meta({ description: 'AMP only' }),
    childIndex: u32.optional().meta({ description: 'AMP only' }),
    preimage: preimage.optional().meta({ description: 'AMP only, once settled' }),
  })
  .meta({ id: 'InvoiceHtlc' });

/** The receipt of an AMP payment has these fields, also in events. */
export const ampFacts = {
  setId: hash32.optional().meta({ description: 'Set id of a received AMP payment' }),
  ampInvoice: paymentHash.optional().meta({ description: 'Payment hash of the AMP invoice that this payment paid' }),
};

export const invoice = z
  .object({
    paymentHash,
    invoice: z.string().optional().meta({
      description: 'BOLT 11 or BOLT 12 invoice; absent for keysend and AMP payments, and for an unpaid payout',
    }),
    description: z.string().optional(),
    descriptionHash: hash32
      .optional()
      .meta({ description: 'Present if the invoice carries this hash in place of the description' }),
    label: label.optional().meta({ description: 'Private label, unique among invoices' }),
    amountMsat: msat.optional().meta({ description: 'Absent if the payer chooses the amount' }),
    price: convertedPrice
      .optional()
      .meta({ description: 'Price in another currency, and the rate used to convert it' }),
    status: invoiceStatus,
    tokenId: count.optional().meta({ description: 'Id of the restricted token that created this record' }),
    temporary: z
      .boolean()
      .optional()
      .meta({ description: 'Present and true if the invoice will be deleted after it expires unpaid' }),
    hold: z.boolean().optional().meta({ description: 'Present and true for a hold invoice' }),
    amp: z.boolean().optional().meta({ description: 'Present and true for a reusable AMP invoice' }),
    ...ampFacts,
    blind: z
      .boolean()
      .optional()
      .meta({ description: 'Present and true if the invoice can be paid only over its blinded paths' }),
    hidden: z.boolean().optional().meta({
      description: 'Present with `blind`; false if this node is the introduction node of a path, which reveals its id',
    }),
    heldMsat: msat
      .optional()
      .meta({ description: 'Amount of the accepted HTLCs of a hold invoice that is not yet settled or canceled' }),
    cancelHeight: blockHeight.optional().meta({
      description: 'Block height at which the node cancels the hold invoice if it is still unsettled',
    }),
    ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds.optional(), paidAt: unixSeconds.optional() }),
    paidMsat: msat.optional().meta({ description: 'Amount that the payer paid. Compare this with the price' }),
    receivedMsat: msat
      .optional()
      .meta({ description: 'Amount that this node received: `paidMsat` less `liquidityFeeMsat`' }),
    liquidityFeeMsat: msat
      .optional()
      .meta({ description: 'Fee that an LSP deducted from the payment for opening a channel to this node' }),
    transferredMsat: msat.optional().meta({ description: 'Part of the amount that this node paid itself; not income' }),
    refundedMsat: msat.optional().meta({
      description: 'Total of the refunds, fees included; a refund in flight counts with its fee limit',
    }),
    preimage: preimage.optional().meta({ description: 'Present once the invoice is paid' }),
    htlcs: z.array(invoiceHtlc).optional().meta({
      description: 'HTLCs that are held or have paid. Needs the `read` permission; absent in events',
    }),
    records,
    message: keysendMessage,
    ...requestFacts,
  })
  .meta({ id: 'Invoice' });

export const payability = {
  unpayable: z
    .boolean()
    .optional()
    .meta({ description: 'Present and true if the node cannot receive the payment now' }),
  inboundWarning: z.string().optional().meta({
    description:
      'Why the payment would or might fail now. Amounts are included only for tokens with the `read` permission',
  }),
};

/** An invoice that this node has just made always has its text. */
export const newInvoice = invoice
  .extend({
    invoice: z.string().meta({ description: 'BOLT 11 invoice' }),
    jit: jitPurchase.optional().meta({ description: 'Present if the payment of this invoice buys a channel' }),
    reserveWarning,
    ...payability,
  })
  .meta({ id: 'NewInvoice' });

export const exampleInvoice = {
  paymentHash: HASH,
  invoice: INVOICE,
  description: 'coffee',
  amountMsat: '1000000',
  status: 'open',
  createdAt: 1_795_000_000,
  expiresAt: 1_795_003_600,
} satisfies z.input<typeof invoice>;

export const HOP_FORM = '<node id>:<short channel id>:<base fee in msat>:<ppm>:<CLTV delta>';
/** With these limits, an invoice stays within the 7,089 characters that wallets read. */
export const [MAX_HINTS, MAX_HINT_HOPS] = [10, 6];

/** The terms that anyone who makes an invoice may choose. */
export const invoiceTerms = {
  amountMsat: msat.optional().meta({ description: 'Amount to ask for; without it, the payer chooses' }),
  price: priceInput,
  description: z
    .string()
    .max(639)
    .optional()
    .meta({ description: 'What the payment is for; the payer sees this text' }),
  descriptionHash: hash32.optional().meta({
    description:
      'SHA-256 hash, in hex, to put in the invoice instead of the description; the description then stays private',
  }),
  expirySeconds: integer(1, 31_536_000)
    .optional()
    .meta({ description: 'Seconds until the invoice expires (default: 3600, or 900 for a price in another currency)' }),
  label: label.optional().meta({
    description: 'Private label, such as an order number; must be unique among invoices',
  }),
  blind: z.boolean().optional().meta({ description: 'Hide this node from the payer behind blinded paths' }),
  routeHints: z
    .array(z.string().max(1_000))
    .optional()
    .meta({
      description:
        `Up to ${MAX_HINTS} route hints in place of the automatic ones. Each has up to ${MAX_HINT_HOPS} hops, joined ` +
        `by +. A hop is \`${HOP_FORM}\`; the last may be a channel of this node instead`,
    }),
  // The range is that of our ordinary and hold invoices. With less, a block or two would make us fail the payment.
  finalCltvDelta: integer(24, 1_032)
    .optional()
    .meta({ description: 'Blocks that an HTLC must have left when it arrives, 24 to 1032 (default: 24)' }),
};
export const invoicesMethods = {
  invoice: method({
    summary: 'Create an invoice, so that others can pay this node',
    http: { method: 'POST', path: '/v1/invoices', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      ...invoiceTerms,
      convertedAt,
      temporary: z
        .boolean()
        .optional()
        .meta({ description: 'Delete the invoice an hour after it expired, unless it is paid' }),
      preimage: preimage
        .optional()
        .meta({ description: 'Your own preimage: 32 random bytes in hex, never used before' }),
      amp: z
        .boolean()
        .optional()
        .meta({ description: 'Accept any number of AMP payments until the invoice expires (default: after 30 days)' }),
    }),
    output: newInvoice,
    cli: {
      args: ['amountMsat'],
      flags: {
        amountMsat: '<sat>',
        descriptionHash: '--description-hash <hex>',
        expirySeconds: '--expiry <seconds>',
        routeHints: '--route-hints <hints>',
        finalCltvDelta: '--final-cltv-delta <blocks>',
        preimage: '--preimage <hex>',
      },
      qr: 'invoice',
      example: 'runnel invoice 1000 --description coffee',
    },
    example: { input: { amountMsat: '1000000', description: 'coffee' }, output: exampleInvoice },
  }),
  invoices: method({
    summary: 'List invoices and payments received, or show one',
    http: { method: 'GET', path: '/v1/invoices' },
    needs: ['read', 'invoice'],
    input: z.strictObject({
      paymentHash: paymentRef.optional().meta({
        description:
          'Only the invoice with this payment hash or hash prefix. An AMP invoice is followed by its payments',
      }),
      setId: hash32.optional().meta({ description: 'Only the AMP payment with this set id' }),
      label: label.optional().meta({ description: 'Only the invoice with this label' }),
      status: invoiceStatus.optional().meta({ description: 'Only invoices with this status' }),
      channel: channelRef.optional().meta({ description: 'Only invoices that were paid over this channel' }),
      offer: codeRef('offer')
        .optional()
        .meta({ description: 'Only invoices for this offer, given by its id or its code' }),
      ...history,
      ...paidWithin,
      transfers,
    }),
    output: z.object({ total: count, invoices: z.array(invoice), ...pageEnd }),
    cli: {
      args: ['paymentHash'],
      qr: {
        of: ({ invoices: [one, ...others] }) =>
          one?.status === 'open' && others.every(({ ampInvoice }) => ampInvoice === one.paymentHash)
            ? one.invoice
            : undefined,
        hint: 'name one open invoice: `runnel invoices <payment hash> --qr`',
      },
      example: 'runnel invoices --status paid',
    },
    example: { input: { status: 'open' }, output: { total: 1, invoices: [exampleInvoice] } },
  }),
};
