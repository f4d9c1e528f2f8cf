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
    description: 'Both are absent if it can receive nothing. Only a token that may read gets the other fields.',
    http: { method: 'GET', path: '/v1/receivable' },
    needs: ['read', 'invoice'],
    input: z.strictObject({}),
    output: z.object({
      minMsat: msat.optional(),
      maxMsat: msat.optional().meta({ description: 'Rounded down to two digits' }),
      channels: range.optional().meta({ description: 'Payments that the present channels take' }),
      purchase: range.optional().meta({ description: 'Payments that would buy a channel' }),
      purchaseProblem: z.string().optional().meta({ description: 'Why no payment would buy a channel' }),
    }),
    example: { input: {}, output: { minMsat: '1', maxMsat: '480000000' } },
  }),
  renewinvoice: methodForPrograms({
    summary: 'Give an open invoice other route hints, if it cannot be paid as it is',
    description:
      'Its amount, expiry and payment hash stay, so it is paid once at most, by either text. The answer has ' +
      '`unpayable` if no route helps now.',
    http: { method: 'POST', path: '/v1/invoices/renew', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({ paymentHash: paymentRef }),
    output: newInvoice,
    example: { input: { paymentHash: HASH }, output: exampleInvoice },
  }),
};
