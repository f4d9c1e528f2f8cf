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
  uses: count.meta({ description: 'Number of its invoices that are paid' }),
  receivedMsat: msat.meta({ description: 'What these have received together' }),
};
export const payoutProgress = {
  paymentHash: paymentHash.optional().meta({ description: 'Payment that was tried last' }),
  problem: z.string().optional().meta({ description: 'Why that payment failed' }),
};

const codeFacts = {
  description: z.string().optional(),
  issuer: z.string().optional(),
  blinded: z.boolean().meta({ description: 'Whether blinded paths and a key of its own hide this node' }),
  label: label.optional().meta({ description: 'Name that only you see' }),
  tokenId,
  ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds.optional() }),
};

const offer = z
  .object({
    offerId,
    offer: z.string().meta({ description: 'Code to show to payers: lno1…' }),
    status: offerStatus,
    amountMsat: msat
      .optional()
      .meta({ description: 'Price of one item; absent with `price`, and if the payer chooses the amount' }),
    price: fiatPrice
      .optional()
      .meta({ description: 'Price of one item in another currency, converted for each payer' }),
    maxQuantity: u64
      .optional()
      .meta({ description: 'Most items of one payment, 0 for any number; absent for one item' }),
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
    request: z.string().optional().meta({
      description: 'Code to give to the payee: lnr1…. It is worth the money, so other tokens with limits do not see it',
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
    .meta({ description: 'Name this node in the code, also if it has no announced channel' }),
  label: label.optional().meta({ description: 'Name that only you see' }),
};
const expirySeconds = integer(1, 3_153_600_000).optional();
const codeFlags = { amountMsat: '<sat>', expirySeconds: '--expiry <seconds>' };
const timeoutSeconds = integer(1, 240)
  .optional()
  .meta({ description: 'Seconds to wait for the answer, 1 to 240 (default: 60)' });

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
    summary: 'Make an offer: a code that can be paid again and again',
    description:
      'Each payer asks this node for an invoice of its own, so the node must be online. An offer with an amount needs ' +
      'a description. On the command line, the amount `any` lets the payer choose.',
    http: { method: 'POST', path: '/v1/offers', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      amountMsat: msat.optional().meta({ description: 'Price of one item; without it, the payer chooses' }),
      price: priceInput,
      description: description.optional().meta({ description: 'What the payment is for; payers see this text' }),
      expirySeconds: expirySeconds.meta({ description: 'Seconds until the offer expires (default: never)' }),
      maxQuantity: integer(0, 1_000_000_000)
        .optional()
        .meta({ description: 'Most items that one payment may buy, or 0 for any number (default: one item)' }),
      singleUse: z.boolean().optional().meta({ description: 'Take only one payment' }),
      ...codeTerms,
    }),
    output: offer,
    cli: { args: ['amountMsat', 'description'], flags: codeFlags, qr: 'offer', example: 'runnel offer 1000 coffee' },
    example: { input: { amountMsat: '1000000', description: 'coffee' }, output: exampleOffer },
  }),
  offers: method({
    summary: 'List the offers of this node with what they received, or show one',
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
    summary: 'Take no more payments for an offer',
    description: 'Its unpaid invoices are canceled. A token with limits disables only offers that it made.',
    http: { method: 'POST', path: '/v1/offers/disable', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({ offerId: codeRef('offer') }),
    output: offer,
    cli: { args: ['offerId'], example: `runnel disableoffer ${ID.slice(0, 16)}` },
    example: { input: { offerId: ID }, output: { ...exampleOffer, status: 'disabled' } },
  }),
  fetchinvoice: method({
    summary: 'Ask for the invoice of an offer, without paying it',
    description: 'The invoice shows what an offer in another currency costs now. `runnel pay <invoice>` pays it.',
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
      signedBy: nodeId.meta({ description: "Key of the offer's issuer, which need not be a node's" }),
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
    summary: 'Make a code with which somebody takes money from this node, once',
    description:
      'The code is an invoice request without an offer (lnr1…), which other nodes call a refund. This node pays the ' +
      'first invoice that comes for it. Whoever has the code can take the money, so give it to the payee alone.',
    http: { method: 'POST', path: '/v1/payouts', onlyReads: false, needsChain: true },
    spends: { done: 'the payout was made', shownBy: '`runnel payouts`' },
    needs: ['pay'],
    input: z.strictObject({
      amountMsat: msat.meta({ description: 'Amount that the payee receives' }),
      description: description.meta({ description: 'What the money is for; the payee sees this text' }),
      expirySeconds: expirySeconds.meta({ description: 'Seconds until the payout expires (default: 86400, a day)' }),
      maxFeeMsat: limitsOfPayment.maxFeeMsat,
      signed: z.boolean().optional().meta({ description: 'Sign the code: Core Lightning needs that, LDK refuses it' }),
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
    summary: 'Withdraw a payout that is not paid',
    description: 'A payment that is in flight goes on. A token with limits cancels only payouts that it made.',
    http: { method: 'POST', path: '/v1/payouts/cancel', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: z.strictObject({ payoutId: codeRef('request') }),
    output: payout,
    cli: { args: ['payoutId'], example: `runnel cancelpayout ${ID.slice(0, 16)}` },
    example: { input: { payoutId: ID }, output: { ...examplePayout, status: 'canceled' } },
  }),
  sendinvoice: method({
    summary: 'Take the money of a payout or refund (lnr1…) that somebody gave you',
    description: 'Sends an invoice to the maker of the code, and waits until it is paid.',
    http: { method: 'POST', path: '/v1/invoices/send', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      request: code(['request']).meta({ description: 'Invoice request without an offer: lnr1…' }),
      timeoutSeconds,
    }),
    output: invoice.extend({
      alreadyPaid: z.boolean().optional().meta({ description: 'Present if this node has taken the money before' }),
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
