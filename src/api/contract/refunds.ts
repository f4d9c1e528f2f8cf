/** The method that gives back what an invoice received. */
import { z } from 'zod';
import { bolt11, msat, paymentRef } from '../fields.ts';
import { method } from '../method.ts';
import { HASH, INVOICE, PREIMAGE } from './examples.ts';
import { examplePayment, limitFlags, limitsOfPayment, payment } from './payments.ts';

const refund = payment
  .extend({
    refundedMsat: msat.meta({ description: 'Total of all refunds of the invoice, fees included' }),
    leftMsat: msat.meta({ description: 'Amount that can still be refunded' }),
  })
  .meta({ id: 'Refund' });

const RETURN_HASH = 'cd'.repeat(32);

export const refundsMethods = {
  refund: method({
    summary: 'Refund a paid invoice, in full or in part',
    description:
      'Ask the payer for an invoice, preferably without an amount. An invoice without an amount receives the whole ' +
      'refundable balance, less the routing fee. An invoice with an amount receives exactly that amount. Refunds and ' +
      "their fees never total more than the original invoice's `paidMsat`, which includes any fee that an LSP " +
      'deducted.\n\n' +
      'Repeating a refund to the same invoice does not pay twice. You can retry a failed refund. A restricted token ' +
      'can refund only invoices that it created.',
    http: { method: 'POST', path: '/v1/invoices/{paymentHash}/refund', onlyReads: false, needsChain: true },
    waitsFor: 'refund',
    spends: { done: 'the payment was made' },
    needs: ['refund'],
    input: z.strictObject({
      paymentHash: paymentRef,
      invoice: bolt11.meta({ description: "The payer's BOLT 11 invoice that receives the refund" }),
      amountMsat: msat
        .optional()
        .meta({ description: 'Maximum cost of the refund, fee included (default: the whole refundable balance)' }),
      ...limitsOfPayment,
    }),
    output: refund,
    cli: {
      args: ['paymentHash', 'invoice'],
      flags: { amountMsat: '--amount <sat>', ...limitFlags },
      example: `runnel refund ${HASH} ${INVOICE}`,
    },
    example: {
      input: { paymentHash: HASH, invoice: INVOICE },
      output: {
        ...examplePayment,
        paymentHash: RETURN_HASH,
        preimage: PREIMAGE,
        description: 'my money back',
        refundOf: HASH,
        refundedMsat: '1001100',
        leftMsat: '0',
      },
    },
  }),
};
