/** The method that refunds a paid invoice. */
import { z } from 'zod';
import { bolt11, msat, paymentRef } from '../fields.ts';
import { method } from '../method.ts';
import { HASH, INVOICE, PREIMAGE } from './examples.ts';
import { examplePayment, limitFlags, limitsOfPayment, payment } from './payments.ts';

const refund = payment
  .extend({
    refundedMsat: msat.meta({ description: 'Total of all refunds of the invoice, including fees' }),
    leftMsat: msat.meta({ description: 'Amount that can still be refunded' }),
  })
  .meta({ id: 'Refund' });

const RETURN_HASH = 'cd'.repeat(32);

export const refundsMethods = {
  refund: method({
    summary: 'Refund a paid invoice, in full or in part',
    description:
      'Ask the payer for an invoice without an amount. The node pays it the refundable amount, less the routing fee. ' +
      'An invoice with an amount is paid exactly that amount. All refunds of an invoice, including their fees, never ' +
      'exceed its `paidMsat`, which includes the price of a channel that the payment bought.\n\n' +
      'Repeating a refund to the same invoice pays only once, and a failed refund can be retried. If the node lacks ' +
      'outbound liquidity, the failure names the missing amount. A restricted token can refund only its own invoices.',
    http: { method: 'POST', path: '/v1/invoices/{paymentHash}/refund', onlyReads: false, needsChain: true },
    waitsFor: 'refund',
    spends: { done: 'the payment was made' },
    needs: ['refund'],
    input: z.strictObject({
      paymentHash: paymentRef,
      invoice: bolt11.meta({ description: 'BOLT 11 invoice that the payer created to receive the refund' }),
      amountMsat: msat
        .optional()
        .meta({ description: 'Maximum to refund, including the fee (default: the whole refundable amount)' }),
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
