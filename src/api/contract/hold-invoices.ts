/** Methods for invoices whose owner decides how they end. */
import { z } from 'zod';
import { integer, paymentHash, paymentRef, preimage } from '../fields.ts';
import { method } from '../method.ts';
import { HASH, PREIMAGE } from './examples.ts';
import { exampleInvoice, invoice, invoiceTerms, newInvoice } from './invoices.ts';

export const holdInvoicesMethods = {
  holdinvoice: method({
    summary: 'Create an invoice whose payment is held until you settle or cancel it',
    description:
      'The status becomes `accepted` once the full amount has arrived. Then `settleinvoice` settles the payment, and ' +
      '`cancelinvoice` fails it back to the payer. The node cancels the invoice automatically shortly before its ' +
      'HTLCs expire; `invoices` shows that block height.\n\n' +
      'If you supply the payment hash, you must supply the preimage to settle. Otherwise the node generates the ' +
      'preimage, and reveals it only when you settle.',
    http: { method: 'POST', path: '/v1/invoices/hold', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      ...invoiceTerms,
      finalCltvDelta: invoiceTerms.finalCltvDelta.meta({
        description: 'Final CLTV delta, 24 to 1032, in place of `holdBlocks`, which is 24 less',
      }),
      paymentHash: paymentHash.optional().meta({ description: 'SHA-256 of a preimage that only you know' }),
      holdBlocks: integer(1, 1_008).optional().meta({
        description:
          'Minimum number of blocks that you have to settle the payment, 1 to 1008 (default: 144, about a day)',
      }),
    }),
    output: newInvoice,
    cli: {
      args: ['amountMsat'],
      flags: {
        amountMsat: '<sat>',
        descriptionHash: '--description-hash <hex>',
        expirySeconds: '--expiry <seconds>',
        routeHints: '--route-hints <hints>',
        finalCltvDelta: '--final-cltv-delta <blocks>',
        holdBlocks: '--hold-blocks <n>',
      },
      qr: 'invoice',
      example: `runnel holdinvoice 1000 --payment-hash ${HASH}`,
    },
    example: {
      input: { amountMsat: '1000000', description: 'coffee', paymentHash: HASH },
      output: { ...exampleInvoice, hold: true },
    },
  }),
  settleinvoice: method({
    summary: 'Settle an accepted hold invoice',
    description:
      'The call is idempotent. A restricted token must supply the preimage to settle an invoice that it did not ' +
      'create.',
    http: { method: 'POST', path: '/v1/invoices/{paymentHash}/settle', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      paymentHash: paymentRef,
      preimage: preimage
        .optional()
        .meta({ description: 'Preimage of the payment hash; not needed if the node generated it' }),
    }),
    output: invoice,
    cli: { args: ['paymentHash', 'preimage'], example: `runnel settleinvoice ${HASH} ${PREIMAGE}` },
    example: {
      input: { paymentHash: HASH, preimage: PREIMAGE },
      output: {
        ...exampleInvoice,
        status: 'paid',
        hold: true,
        paidAt: 1_795_000_100,
        paidMsat: '1000000',
        receivedMsat: '1000000',
        preimage: PREIMAGE,
      },
    },
  }),
  cancelinvoice: method({
    summary: 'Cancel an invoice, so that nobody can pay it any more',
    description:
      'Any HTLCs that have arrived are failed back to the payer. A paid invoice cannot be canceled. Canceling an ' +
      'expired or already canceled invoice has no effect.',
    http: { method: 'POST', path: '/v1/invoices/{paymentHash}/cancel', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({ paymentHash: paymentRef }),
    output: invoice,
    cli: { args: ['paymentHash'], example: `runnel cancelinvoice ${HASH}` },
    example: { input: { paymentHash: HASH }, output: { ...exampleInvoice, status: 'canceled' } },
  }),
};
