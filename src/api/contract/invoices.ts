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

export const invoice = z
  .object({
    paymentHash,
    invoice: z
      .string()
      .optional()
      .meta({ description: 'BOLT 11 or BOLT 12 invoice; absent for keysend, and for a payout until it is paid' }),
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
    refundedMsat: msat.optional().meta({
      description: 'Total of the refunds, fees included; a refund in flight counts with its fee limit',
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
        .meta({ description: 'Only the invoice with this payment hash or hash prefix' }),
      label: label.optional().meta({ description: 'Only the invoice with this label' }),
      status: invoiceStatus.optional().meta({ description: 'Only invoices with this status' }),
      channel: channelRef.optional().meta({ description: 'Only invoices that were paid over this channel' }),
      offer: codeRef('offer')
        .optional()
        .meta({ description: 'Only invoices for this offer, given by its id or its code' }),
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
