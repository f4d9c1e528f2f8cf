/** Says what a payment would cost, before it is made. */
import { z } from 'zod';
import { msat } from '../fields.ts';
import { methodForPrograms } from '../method.ts';
import { BOB, HASH, INVOICE } from './examples.ts';
import { payment, paymentsMethods } from './payments.ts';

export const paymentEstimatesMethods = {
  estimatepayment: methodForPrograms({
    summary: 'Estimate the cost of a payment without sending it',
    description:
      'For an offer, a Lightning address or an LNURL, the node fetches an invoice from the payee. No HTLC is sent. ' +
      'To make the payment, pass `invoice`, `amountMsat` and `maxFeeMsat` from the response to `pay`. That call ' +
      'spends at most `amountMsat` plus `maxFeeMsat`, even if you repeat it.\n\n' +
      'The error is `no_route` if the node finds no route within the fee limit. It is `already_paid` or ' +
      '`payment_in_flight` if the node has paid or is paying the invoice.',
    http: { method: 'POST', path: '/v1/payments/estimate', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: paymentsMethods.pay.input.pick({
      invoice: true,
      amountMsat: true,
      quantity: true,
      payerNote: true,
      maxFeeMsat: true,
      firstChannels: true,
      lastHop: true,
      avoidNodes: true,
      avoidChannels: true,
      circular: true,
      amp: true,
    }),
    output: z.object({
      invoice: z
        .string()
        .meta({ description: 'BOLT 11 or BOLT 12 invoice, either as given or as fetched from the payee' }),
      ...payment.pick({
        paymentHash: true,
        destination: true,
        destinationAlias: true,
        blinded: true,
        description: true,
        amountMsat: true,
      }).shape,
      feeMsat: msat.meta({ description: 'Fee of the routes that the node would try first' }),
      maxFeeMsat: msat.meta({
        description: 'Fee limit, which applies if the first routes fail and the node tries others',
      }),
      hasOtherWays: z
        .boolean()
        .optional()
        .meta({
          description:
            'Present if the request offers further ways to pay. To let the node try them, pass the request itself to ' +
            '`pay` in place of `invoice`, with `amountMsat`, `maxFeeMsat` and an idempotency key',
        }),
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
