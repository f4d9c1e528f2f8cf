/** Methods that pay without an invoice's help, or without the router's. */
import { z } from 'zod';
import { invoiceIn } from '../../common/input/invoice-text.ts';
import {
  blockHeight,
  count,
  hash32,
  msat,
  nodeId,
  nodeRef,
  payeeRule,
  paymentHash,
  shortChannelId,
} from '../fields.ts';
import { method } from '../method.ts';
import { ALICE, BOB, HASH, INVOICE } from './examples.ts';
import { keyFlag, paymentKey } from './idempotency.ts';
import { examplePayment, limitFlags, limitsOfPayment, maxParts, payment, paymentLabel } from './payments.ts';
import { recordsToSend } from './records.ts';
import {
  circular,
  finalCltvDelta,
  finalCltvFlag,
  hintsFlag,
  payerHints,
  steeringFields,
  steeringFlags,
} from './steering.ts';

/** BOLT 4, "Initialization of `attribution_data`": a route has at most this many hops. */
const MAX_HOPS = 20;
const hopsOf = <Hop extends z.ZodType>(hop: Hop) =>
  z
    .array(hop)
    .min(1, { error: 'expected at least one hop' })
    .max(MAX_HOPS, { error: `expected at most ${MAX_HOPS} hops` });

const hashTerms = {
  paymentSecret: hash32.optional().meta({ description: 'Payment secret in hex, which most payees require' }),
  finalCltvDelta: finalCltvDelta(80),
  records: recordsToSend,
};
const hashFlags = { paymentSecret: '--secret <hex>', records: '--data <type=hex>', ...finalCltvFlag };
const once = { label: paymentLabel, idempotencyKey: paymentKey };

export const manualPaymentsMethods = {
  payhash: method({
    summary: 'Pay a payment hash to a node, without an invoice',
    description: `A hash is never paid twice. Without a payment secret, the payment has one part. ${payeeRule}`,
    http: { method: 'POST', path: '/v1/payments/hash', onlyReads: false, needsChain: true },
    waitsFor: 'payment',
    spends: { done: 'the payment was made' },
    needs: ['pay'],
    input: z.strictObject({
      nodeId: nodeRef,
      amountMsat: msat.meta({ description: 'Amount that the destination receives' }),
      paymentHash,
      ...hashTerms,
      ...limitsOfPayment,
      maxParts,
      ...steeringFields,
      ...payerHints,
      circular,
      ...once,
    }),
    output: payment,
    cli: {
      args: ['nodeId', 'amountMsat', 'paymentHash'],
      flags: { amountMsat: '<sat>', ...hashFlags, ...limitFlags, ...steeringFlags, ...hintsFlag, ...keyFlag },
      example: `runnel payhash ${BOB} 1000 ${HASH}`,
    },
    example: {
      input: { nodeId: BOB, amountMsat: '1000000', paymentHash: HASH },
      output: { ...examplePayment, invoice: undefined, description: undefined },
    },
  }),
  sendroute: method({
    summary: 'Send one HTLC over a given route',
    description:
      'Makes one attempt, and waits for its outcome. Give the hops (`via`), and the node computes amounts and ' +
      'expiries. Programs can instead give a `route`, as the method `route` returns it.\n\n' +
      'For MPP, make one call for each part at the same time, each with its amount. The parts form one payment, and ' +
      'those in flight never exceed its total. Only an idempotency key tells a repeated call from a further part.',
    http: { method: 'POST', path: '/v1/payments/route', onlyReads: false, needsChain: true },
    waitsFor: 'part',
    spends: { done: 'the part was sent', shownBy: '`runnel payment <payment hash>`' },
    needs: ['pay'],
    input: z.strictObject({
      target: z
        .string()
        .overwrite(invoiceIn)
        .min(1)
        .max(7_089)
        .meta({ description: 'BOLT 11 invoice or payment hash' }),
      via: hopsOf(nodeRef).optional().meta({
        description:
          'Hops in order, each a node or a short channel id. The payee comes last, and may be left out for an invoice',
      }),
      route: z
        .object({ hops: hopsOf(z.object({ nodeId, shortChannelId, amountMsat: msat, cltvExpiry: blockHeight })) })
        .optional()
        .meta({ description: 'The HTLC that each hop receives' }),
      amountMsat: msat.optional().meta({ description: 'Amount of this part, with `via` (default: the total)' }),
      totalMsat: msat
        .optional()
        .meta({ description: "Sum of all parts (default: the invoice's amount, or this part's)" }),
      ...hashTerms,
      ...limitsOfPayment,
      ...once,
    }),
    output: payment.extend({ attempt: count.meta({ description: "Index of this call's HTLC in `attempts`" }) }),
    cli: {
      args: ['target'],
      flags: {
        via: '--via <hops>',
        amountMsat: '--amount <sat>',
        totalMsat: '--total <sat>',
        ...hashFlags,
        ...limitFlags,
        ...keyFlag,
      },
      example: `runnel sendroute ${INVOICE} --via ${ALICE},104x1x0`,
    },
    example: { input: { target: INVOICE, via: [ALICE, '104x1x0'] }, output: { ...examplePayment, attempt: 1 } },
  }),
};
