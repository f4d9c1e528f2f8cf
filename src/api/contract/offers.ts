/** Methods for offers and payouts (BOLT 12). */
import { z } from 'zod';
import { code, codeRef, count, integer, msat, nodeId, paymentHash, u64, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB, HASH, PREIMAGE } from './examples.ts';
import { exampleInvoice, invoice, payability } from './invoices.ts';
import { label } from './labels.ts';
import { history, pageEnd } from './lists.ts';
import { offerId, payerFlags, payerTerms, payoutId, requestFacts, shownText } from './offer-fields.ts';
import { limitFlags, limitsOfPayment, tokenId } from './payments.ts';
import { fiatPrice, priceInput } from './rates.ts';

export const offerStatus = z.enum(['active', 'used', 'disabled', 'expired']).meta({ id: 'OfferStatus' });
export const payoutStatus = z
  .enum(['open', 'paying', 'canceling', 'paid', 'canceled', 'expired'])
  .meta({ id: 'PayoutStatus' });

export const offerSums = {
  uses: count.meta({ description: 'Number of paid invoices for the offer' }),
  receivedMsat: msat.meta({ description: 'Total amount received through the offer' }),
};
export const payoutProgress = {
  paymentHash: paymentHash.optional().meta({ description: 'Payment hash of the latest payment attempt' }),
  problem: z.string().optional().meta({ description: 'Why the latest payment attempt failed' }),
};

const codeFacts = {
  description: z.string().optional(),
  issuer: z.string().optional(),
  blinded: z
    .boolean()
    .meta({ description: "Whether the code hides this node's id behind blinded paths and a separate signing key" }),
  label: label.optional().meta({ description: 'Private label' }),
  tokenId,
  ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds.optional() }),
};

const offer = z
  .object({
    offerId,
    offer: z.string().meta({ description: 'Code to show to payers: lno1…' }),
    status: offerStatus,
    amountMsat: msat.optional().meta({
      description: 'Price of one item; absent if the offer has a `price`, or if the payer chooses the amount',
    }),
    price: fiatPrice
      .optional()
      .meta({ description: 'Price of one item in another currency, converted for each payer' }),
    maxQuantity: u64.optional().meta({
      description: 'Maximum number of items per payment, or 0 for no limit; absent if the offer is for a single item',
    }),
    singleUse: z.boolean(),
    ...offerSums,
    ...codeFacts,
    // Only the answer that makes the offer has these.
    ...payability,
  })
  .meta({ id: 'Offer' });

const payout = z
  .object({
    payoutId,
    request: z
      .string()
      .optional()
      .meta({
        description:
          'Code to give to the payee: lnr1…. Anyone with the code can claim the payout, so it is hidden from other ' +
          'restricted tokens',
      }),
    status: payoutStatus,
    amountMsat: msat,
    maxFeeMsat: msat,
    tries: count.meta({ description: 'Number of payments that were tried' }),
    ...payoutProgress,
    ...codeFacts,
  })
  .meta({ id: 'Payout' });

const description = shownText(639);
const codeTerms = {
  issuer: shownText(200).optional().meta({ description: 'Your name, as others see it in the code' }),
  blinded: z.boolean().optional().meta({
    description: 'Hide this node behind blinded paths (default: only if it has no announced channel)',
  }),
  public: z
    .boolean()
    .optional()
    .meta({ description: "Reveal this node's id in the code, even if the node has no public channel" }),
  label: label.optional().meta({ description: 'Private label' }),
};
const expirySeconds = integer(1, 3_153_600_000).optional();
const codeFlags = { amountMsat: '<sat>', expirySeconds: '--expiry <seconds>' };
const timeoutSeconds = integer(1, 240)
  .optional()
  .meta({ description: 'Seconds to wait for the response, 1 to 240 (default: 60)' });

const OFFER = 'lno1qgs0example0offer0shortened0here';
const REQUEST = 'lnr1qqg0example0request0shortened0here';
const BOLT12_INVOICE = 'lni1qqg0example0invoice0shortened0here';
const ID = 'ab12'.repeat(16);
const made = { description: 'coffee', blinded: false, createdAt: 1_795_000_000 };
const exampleOffer = {
  ...made,
  offerId: ID,
  offer: OFFER,
  status: 'active',
  amountMsat: '1000000',
  singleUse: false,
  uses: 0,
  receivedMsat: '0',
} satisfies z.input<typeof offer>;
const examplePayout = {
  ...made,
  payoutId: ID,
  request: REQUEST,
  status: 'open',
  amountMsat: '1000000',
  maxFeeMsat: '10000',
  tries: 0,
  expiresAt: 1_795_086_400,
} satisfies z.input<typeof payout>;

export const offersMethods = {
  offer: method({
    summary: 'Create a BOLT 12 offer: a reusable payment code',
    description:
      'Each payer requests a new invoice from this node, so the node must be online. An offer with an amount needs a ' +
      'description. On the command line, the amount `any` lets the payer choose.',
    http: { method: 'POST', path: '/v1/offers', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      amountMsat: msat.optional().meta({ description: 'Price of one item; without it, the payer chooses' }),
      price: priceInput,
      description: description.optional().meta({ description: 'What the payment is for; payers see this text' }),
      expirySeconds: expirySeconds.meta({ description: 'Seconds until the offer expires (default: never)' }),
      maxQuantity: integer(0, 1_000_000_000).optional().meta({
        description: 'Maximum number of items that one payment may buy, or 0 for any number (default: one item)',
      }),
      singleUse: z.boolean().optional().meta({ description: 'Accept only one payment' }),
      ...codeTerms,
    }),
    output: offer,
    cli: { args: ['amountMsat', 'description'], flags: codeFlags, qr: 'offer', example: 'runnel offer 1000 coffee' },
    example: { input: { amountMsat: '1000000', description: 'coffee' }, output: exampleOffer },
  }),
  offers: method({
    summary: "List this node's offers with the amounts received, or show one",
    http: { method: 'GET', path: '/v1/offers' },
    needs: ['read', 'invoice'],
    input: z.strictObject({
      offerId: codeRef('offer').optional(),
      status: offerStatus.optional().meta({ description: 'Only offers with this status' }),
      ...history,
    }),
    output: z.object({ total: count, offers: z.array(offer), ...pageEnd }),
    cli: {
      args: ['offerId'],
      qr: {
        of: ({ offers: [one, other] }) => (other === undefined && one?.status === 'active' ? one.offer : undefined),
        hint: 'name one active offer: `runnel offers <offer id> --qr`',
      },
      example: 'runnel offers --status active',
    },
    example: { input: { status: 'active' }, output: { total: 1, offers: [exampleOffer] } },
  }),
  disableoffer: method({
    summary: 'Disable an offer, so that it accepts no more payments',
    description:
      "The offer's unpaid invoices are canceled. A restricted token can disable only offers that it created.",
    http: { method: 'POST', path: '/v1/offers/disable', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({ offerId: codeRef('offer') }),
    output: offer,
    cli: { args: ['offerId'], example: `runnel disableoffer ${ID.slice(0, 16)}` },
    example: { input: { offerId: ID }, output: { ...exampleOffer, status: 'disabled' } },
  }),
  fetchinvoice: method({
    summary: 'Fetch an invoice for an offer, without paying it',
    description:
      'Use this to see the current price of an offer in another currency. `runnel pay <invoice>` pays the invoice.',
    http: { method: 'POST', path: '/v1/offers/fetch-invoice', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: z.strictObject({
      offer: code(['offer']).meta({ description: 'Offer: lno1…' }),
      amountMsat: msat.optional().meta({ description: 'Amount for all items (default: the price of the offer)' }),
      ...payerTerms,
      timeoutSeconds,
    }),
    output: z.object({
      invoice: z.string().meta({ description: 'BOLT 12 invoice: lni1…' }),
      paymentHash,
      amountMsat: msat,
      description: z.string().optional(),
      signedBy: nodeId.meta({ description: "Key of the offer's issuer, which need not be a node id" }),
      ...requestFacts,
      ...withIso({ expiresAt: unixSeconds }),
    }),
    cli: {
      args: ['offer'],
      flags: { amountMsat: '--amount <sat>', timeoutSeconds: limitFlags.timeoutSeconds, ...payerFlags },
      example: `runnel fetchinvoice ${OFFER} --note thanks`,
    },
    example: {
      input: { offer: OFFER, payerNote: 'thanks' },
      output: {
        invoice: BOLT12_INVOICE,
        paymentHash: HASH,
        amountMsat: '1000000',
        description: 'coffee',
        signedBy: BOB,
        offerId: ID,
        payerKey: ALICE,
        payerNote: 'thanks',
        expiresAt: 1_795_003_600,
      },
    },
  }),
  payout: method({
    summary: 'Create a single-use code that lets somebody claim a payment from this node',
    description:
      'The code is a BOLT 12 invoice request without an offer (lnr1…), which other implementations call a refund. ' +
      'This node pays the first invoice that it receives for the code. Anyone with the code can claim the money, so ' +
      'give it only to the payee.',
    http: { method: 'POST', path: '/v1/payouts', onlyReads: false, needsChain: true },
    spends: { done: 'the payout was made', shownBy: '`runnel payouts`' },
    needs: ['pay'],
    input: z.strictObject({
      amountMsat: msat.meta({ description: 'Amount that the payee receives' }),
      description: description.meta({ description: 'What the money is for; the payee sees this text' }),
      expirySeconds: expirySeconds.meta({ description: 'Seconds until the payout expires (default: 86400, a day)' }),
      maxFeeMsat: limitsOfPayment.maxFeeMsat,
      signed: z.boolean().optional().meta({
        description: 'Sign the code. Core Lightning requires a signed code, and LDK requires an unsigned one',
      }),
      ...codeTerms,
    }),
    output: payout,
    cli: {
      args: ['amountMsat', 'description'],
      flags: { ...codeFlags, maxFeeMsat: limitFlags.maxFeeMsat },
      qr: 'request',
      example: 'runnel payout 1000 coffee',
    },
    example: { input: { amountMsat: '1000000', description: 'coffee' }, output: examplePayout },
  }),
  payouts: method({
    summary: 'List the payouts of this node, or show one',
    http: { method: 'GET', path: '/v1/payouts' },
    needs: ['read', 'pay'],
    input: z.strictObject({
      payoutId: codeRef('request').optional(),
      status: payoutStatus.optional().meta({ description: 'Only payouts with this status' }),
      ...history,
    }),
    output: z.object({ total: count, payouts: z.array(payout), ...pageEnd }),
    cli: {
      args: ['payoutId'],
      qr: {
        of: ({ payouts: [one, other] }) => (other === undefined && one?.status === 'open' ? one.request : undefined),
        hint: 'name one open payout: `runnel payouts <payout id> --qr`',
      },
      example: 'runnel payouts --status open',
    },
    example: { input: { status: 'open' }, output: { total: 1, payouts: [examplePayout] } },
  }),
  cancelpayout: method({
    summary: 'Cancel an unpaid payout',
    description:
      'A payment that is already in flight continues. A restricted token can cancel only payouts that it created.',
    http: { method: 'POST', path: '/v1/payouts/cancel', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: z.strictObject({ payoutId: codeRef('request') }),
    output: payout,
    cli: { args: ['payoutId'], example: `runnel cancelpayout ${ID.slice(0, 16)}` },
    example: { input: { payoutId: ID }, output: { ...examplePayout, status: 'canceled' } },
  }),
  sendinvoice: method({
    summary: 'Claim a payout or BOLT 12 refund (lnr1…) that somebody gave you',
    description: 'Sends an invoice to the issuer of the code, and waits until the invoice is paid.',
    http: { method: 'POST', path: '/v1/invoices/send', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      request: code(['request']).meta({ description: 'Invoice request without an offer: lnr1…' }),
      timeoutSeconds,
    }),
    output: invoice.extend({
      alreadyPaid: z.boolean().optional().meta({ description: 'Present if this node had already claimed the payout' }),
    }),
    cli: {
      args: ['request'],
      flags: { timeoutSeconds: limitFlags.timeoutSeconds },
      example: `runnel sendinvoice ${REQUEST}`,
    },
    example: {
      input: { request: REQUEST },
      output: {
        ...exampleInvoice,
        invoice: BOLT12_INVOICE,
        status: 'paid',
        receivedMsat: '1000000',
        preimage: PREIMAGE,
        payoutId: ID,
        payerKey: ALICE,
      },
    },
  }),
};
