/** The method that gives back what an invoice received. */
import { z } from 'zod';
import { bolt11, msat, paymentRef } from '../fields.ts';
import { method } from '../method.ts';
import { HASH, INVOICE, PREIMAGE } from './examples.ts';
import { examplePayment, limitFlags, limitsOfPayment, payment } from './payments.ts';

const refund = payment
  .extend({
    refundedMsat: msat.meta({ description: 'What all refunds of the invoice have taken, fees included' }),
    leftMsat: msat.meta({ description: 'What can still be given back' }),
  })
  .meta({ id: 'Refund' });

const RETURN_HASH = 'cd'.repeat(32);

export const refundsMethods = {
  refund: method({
    summary: 'Give back what an invoice received, or part of it',
    description:
      'The payer makes an invoice, best without an amount. It gets all that is left, less the routing fee. An invoice ' +
      'with an amount gets exactly that. All refunds of an invoice together, with their fees, never cost more than its ' +
      '`paidMsat`, which includes the price of a channel that the payment bought.\n\n' +
      'Repeating a refund with the same invoice of the payer pays once. A refund that failed may be tried again. A ' +
      'token with limits refunds only invoices that it made.',
    http: { method: 'POST', path: '/v1/invoices/{paymentHash}/refund', onlyReads: false, needsChain: true },
    waitsFor: 'refund',
    spends: { done: 'the payment was made' },
    needs: ['refund'],
    input: z.strictObject({
      paymentHash: paymentRef,
      invoice: bolt11.meta({ description: 'BOLT 11 invoice that the payer made to get the money back' }),
      amountMsat: msat
        .optional()
        .meta({ description: 'Most that the refund may take, fee included (default: all that is left)' }),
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
