/** Says what a payment would cost, before it is made. */
import { z } from 'zod';
import { msat } from '../fields.ts';
import { methodForPrograms } from '../method.ts';
import { BOB, HASH, INVOICE } from './examples.ts';
import { payment, paymentsMethods } from './payments.ts';

export const paymentEstimatesMethods = {
  estimatepayment: methodForPrograms({
    summary: 'Say what a payment would cost, without making it',
    description:
      'For an offer, a Lightning address or an LNURL, the node asks the payee for an invoice. No HTLC is sent. Give ' +
      '`invoice`, `amountMsat` and `maxFeeMsat` of the answer to `pay`: at most these two amounts then leave, however ' +
      'often that call is repeated.\n\n' +
      'The error is `no_route` if the node knows no route within the fee limit, and `already_paid` or ' +
      '`payment_in_flight` for an invoice that it has paid or is paying.',
    http: { method: 'POST', path: '/v1/payments/estimate', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: paymentsMethods.pay.input.pick({
      invoice: true,
      amountMsat: true,
      quantity: true,
      payerNote: true,
      maxFeeMsat: true,
    }),
    output: z.object({
      invoice: z.string().meta({ description: 'Invoice of BOLT 11 or BOLT 12 that the code is or has led to' }),
      ...payment.pick({
        paymentHash: true,
        destination: true,
        destinationAlias: true,
        blinded: true,
        description: true,
        amountMsat: true,
      }).shape,
      feeMsat: msat.meta({ description: 'Fee of the routes that the node would try first' }),
      maxFeeMsat: msat.meta({ description: 'Most that other routes may cost if those fail' }),
    }),
    example: {
      input: { invoice: INVOICE },
      output: {
        invoice: INVOICE,
        paymentHash: HASH,
        destination: BOB,
        description: 'coffee',
        amountMsat: '1000000',
        feeMsat: '1100',
        maxFeeMsat: '10000',
      },
    },
  }),
};
