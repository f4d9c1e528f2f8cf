/** Methods for invoices whose owner decides how they end. */
import { z } from 'zod';
import { integer, paymentHash, paymentRef, preimage } from '../fields.ts';
import { method } from '../method.ts';
import { HASH, PREIMAGE } from './examples.ts';
import { exampleInvoice, invoice, invoiceTerms, newInvoice } from './invoices.ts';

export const holdInvoicesMethods = {
  holdinvoice: method({
    summary: 'Make an invoice whose payment is held until you settle or cancel it',
    description:
      'The status is `accepted` once all of the payment is there. `settleinvoice` then takes it, and `cancelinvoice` ' +
      'gives it back. The node cancels by itself shortly before the payment expires: `invoices` shows the block ' +
      'height.\n\n' +
      'With a payment hash of yours, the node cannot take the payment before you give it the preimage. Without one, ' +
      'the node makes the preimage and keeps it back.',
    http: { method: 'POST', path: '/v1/invoices/hold', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      ...invoiceTerms,
      paymentHash: paymentHash.optional().meta({ description: 'SHA-256 of a preimage that only you know' }),
      holdBlocks: integer(1, 1_008).optional().meta({
        description: 'Blocks that you have at least to settle the payment, 1 to 1008 (default: 144, about a day)',
      }),
    }),
    output: newInvoice,
    cli: {
      args: ['amountMsat'],
      flags: {
        amountMsat: '<sat>',
        descriptionHash: '--description-hash <hex>',
        expirySeconds: '--expiry <seconds>',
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
    summary: 'Take the payment that a hold invoice holds',
    description:
      'Settling twice is the same as once. A token with limits needs the preimage for an invoice that it has not made.',
    http: { method: 'POST', path: '/v1/invoices/{paymentHash}/settle', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      paymentHash: paymentRef,
      preimage: preimage
        .optional()
        .meta({ description: 'Preimage of the payment hash; not needed if the node has made it' }),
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
      'Parts of a payment that have arrived go back to the payer. An invoice that is paid cannot be canceled. ' +
      'Canceling one twice, or one that has expired, changes nothing.',
    http: { method: 'POST', path: '/v1/invoices/{paymentHash}/cancel', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({ paymentHash: paymentRef }),
    output: invoice,
    cli: { args: ['paymentHash'], example: `runnel cancelinvoice ${HASH}` },
    example: { input: { paymentHash: HASH }, output: { ...exampleInvoice, status: 'canceled' } },
  }),
};
