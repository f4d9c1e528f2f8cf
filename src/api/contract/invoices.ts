/** Methods that make and list invoices. */
import { z } from 'zod';
import {
  blockHeight,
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
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { HASH, INVOICE } from './examples.ts';
import { label } from './labels.ts';
import { history, pageEnd, paidWithin } from './lists.ts';
import { requestFacts } from './offer-fields.ts';
import { convertedAt, convertedPrice, priceInput } from './rates.ts';
import { keysendMessage, records } from './records.ts';

const jitPurchase = z
  .object({
    provider: nodeId,
    alias: z.string().optional(),
    priceMsat: msat.meta({ description: 'What the provider may deduct; with `feePpm`, its least fee' }),
    feePpm: count.optional().meta({ description: 'Share that it deducts, if the payer chooses the amount' }),
    leaseBlocks: count.meta({ description: 'Blocks for which the provider promises to keep the channel open' }),
  })
  .meta({ id: 'JitPurchase' });

export const invoiceStatus = z.enum(['open', 'accepted', 'paid', 'expired', 'canceled']).meta({ id: 'InvoiceStatus' });

export const invoice = z
  .object({
    paymentHash,
    invoice: z
      .string()
      .optional()
      .meta({ description: 'Invoice of BOLT 11 or 12; absent for keysend, and for a payout until it is paid' }),
    description: z.string().optional(),
    descriptionHash: hash32
      .optional()
      .meta({ description: 'Present if the invoice carries this hash in place of the description' }),
    label: label.optional().meta({ description: 'Name that only you see; no two invoices have the same' }),
    amountMsat: msat.optional().meta({ description: 'Absent if the payer chooses the amount' }),
    price: convertedPrice
      .optional()
      .meta({ description: 'Price in another currency, and the rate that gave the amount' }),
    status: invoiceStatus,
    tokenId: count.optional().meta({ description: 'Token with limits that made it, by its number' }),
    temporary: z.boolean().optional().meta({ description: 'Present and true if it is deleted unless it is paid' }),
    hold: z.boolean().optional().meta({ description: 'Present and true for a hold invoice' }),
    blind: z
      .boolean()
      .optional()
      .meta({ description: 'Present and true if it can be paid over its blinded paths only' }),
    hidden: z.boolean().optional().meta({
      description: 'Present with `blind`; false if a path begins at this node and names it',
    }),
    heldMsat: msat.optional().meta({ description: 'Amount that a hold invoice holds until it is settled or canceled' }),
    cancelHeight: blockHeight.optional().meta({
      description: 'Block height at which the node cancels the invoice by itself, unless it is settled before',
    }),
    ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds.optional(), paidAt: unixSeconds.optional() }),
    paidMsat: msat.optional().meta({ description: 'What the payer has paid. Compare this with the price' }),
    receivedMsat: msat.optional().meta({ description: 'What has arrived: `paidMsat` less `liquidityFeeMsat`' }),
    liquidityFeeMsat: msat
      .optional()
      .meta({ description: 'What a provider deducted for a channel, at the cost of this node' }),
    refundedMsat: msat.optional().meta({
      description: 'What refunds have taken of it, fees included; a refund in flight counts with its highest fee',
    }),
    preimage: preimage.optional().meta({ description: 'Present once the invoice is paid' }),
    records,
    message: keysendMessage,
    ...requestFacts,
  })
  .meta({ id: 'Invoice' });

export const payability = {
  unpayable: z
    .boolean()
    .optional()
    .meta({ description: 'Present and true if the node cannot receive its payment now' }),
  inboundWarning: z.string().optional().meta({
    description: 'Why its payment would fail now, or may fail. It names amounts only if the token may read',
  }),
};

/** An invoice that this node has just made always has its text. */
export const newInvoice = invoice
  .extend({
    invoice: z.string().meta({ description: 'Invoice of BOLT 11' }),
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
    description: 'SHA-256, in hex, that the invoice carries in place of the description, which only you then see',
  }),
  expirySeconds: integer(1, 31_536_000)
    .optional()
    .meta({ description: 'Seconds until the invoice expires (default: 3600, an hour; with a price 900)' }),
  label: label.optional().meta({
    description: 'Name that only you see, such as the number of an order; refused if another invoice has it',
  }),
  blind: z.boolean().optional().meta({ description: 'Hide this node from the payer behind blinded paths' }),
};
export const invoicesMethods = {
  invoice: method({
    summary: 'Make an invoice, so that others can pay this node',
    http: { method: 'POST', path: '/v1/invoices', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      ...invoiceTerms,
      convertedAt,
      temporary: z
        .boolean()
        .optional()
        .meta({ description: 'Delete the invoice an hour after it expired, unless it is paid' }),
    }),
    output: newInvoice,
    cli: {
      args: ['amountMsat'],
      flags: { amountMsat: '<sat>', descriptionHash: '--description-hash <hex>', expirySeconds: '--expiry <seconds>' },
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
      paymentHash: paymentRef
        .optional()
        .meta({ description: 'Only the invoice with this payment hash, or these first digits' }),
      label: label.optional().meta({ description: 'Only the invoice with this label' }),
      status: invoiceStatus.optional().meta({ description: 'Only invoices with this status' }),
      channel: channelRef.optional().meta({ description: 'Only invoices that were paid over this channel' }),
      offer: codeRef('offer').optional().meta({ description: 'Only invoices of this offer: its id, or its code' }),
      ...history,
      ...paidWithin,
    }),
    output: z.object({ total: count, invoices: z.array(invoice), ...pageEnd }),
    cli: {
      args: ['paymentHash'],
      qr: {
        of: ({ invoices: [one, other] }) => (other === undefined && one?.status === 'open' ? one.invoice : undefined),
        hint: 'name one open invoice: `runnel invoices <payment hash> --qr`',
      },
      example: 'runnel invoices --status paid',
    },
    example: { input: { status: 'open' }, output: { total: 1, invoices: [exampleInvoice] } },
  }),
};
