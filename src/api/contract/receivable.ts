/** Methods that say what the node can receive, and keep an invoice payable. */
import { z } from 'zod';
import { msat, paymentRef } from '../fields.ts';
import { methodForPrograms } from '../method.ts';
import { HASH } from './examples.ts';
import { exampleInvoice, newInvoice } from './invoices.ts';

const range = z.object({ minMsat: msat, maxMsat: msat }).meta({ id: 'AmountRange' });

export const receivableMethods = {
  receivable: methodForPrograms({
    summary: 'Show the smallest and the largest payment that the node can receive now',
    description:
      '`minMsat` and `maxMsat` are absent if the node cannot receive any payment. The other fields require the ' +
      '`read` permission.',
    http: { method: 'GET', path: '/v1/receivable' },
    needs: ['read', 'invoice'],
    input: z.strictObject({}),
    output: z.object({
      minMsat: msat.optional(),
      maxMsat: msat.optional().meta({ description: 'Rounded down to two significant digits' }),
      channels: range.optional().meta({ description: 'Range of amounts that the existing channels can receive' }),
      purchase: range
        .optional()
        .meta({ description: 'Range of amounts that the node can receive by buying a just-in-time channel' }),
      purchaseProblem: z.string().optional().meta({ description: 'Why the node cannot buy a just-in-time channel' }),
    }),
    example: { input: {}, output: { minMsat: '1', maxMsat: '480000000' } },
  }),
  renewinvoice: methodForPrograms({
    summary: 'Refresh the route hints of an open invoice that has become unpayable',
    description:
      'The amount, expiry and payment hash stay the same, so only one of the old and new invoices can be paid. The ' +
      'response contains `unpayable` if new route hints do not help.',
    http: { method: 'POST', path: '/v1/invoices/renew', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({ paymentHash: paymentRef }),
    output: newInvoice,
    example: { input: { paymentHash: HASH }, output: exampleInvoice },
  }),
};
