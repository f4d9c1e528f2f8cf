/** Gives names to invoices, payments and transactions. */
import { z } from 'zod';
import { paymentHash, paymentRef, txid, txidRef } from '../fields.ts';
import { method } from '../method.ts';
import { FUNDING_TXID, HASH } from './examples.ts';

/** The name that the node's owner gives an invoice or a payment. It may be empty where that removes the name. */
const labelOrNone = z
  .string()
  .max(200)
  // A text may be cut in the middle of an emoji. SQLite replaces the rest, so that two labels could become one.
  .overwrite((text) => text.toWellFormed())
  .regex(/^\P{Cc}*$/u, { error: 'expected a text without line breaks and other control characters' });
export const label = labelOrNone.min(1);

const newLabel = labelOrNone.meta({ description: "New label; an empty label ('') removes the current one" });
const labelNow = label.optional().meta({ description: 'Absent if the label was removed' });

export const labelsMethods = {
  label: method({
    summary: 'Give an invoice or a payment a private label, or remove the label',
    http: { method: 'POST', path: '/v1/labels', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      paymentHash: paymentRef,
      label: newLabel,
    }),
    output: z.object({ paymentHash, label: labelNow }),
    cli: { args: ['paymentHash', 'label'], example: `runnel label ${HASH} order-17` },
    example: { input: { paymentHash: HASH, label: 'order-17' }, output: { paymentHash: HASH, label: 'order-17' } },
  }),
  labeltx: method({
    summary: 'Give an on-chain transaction a private label, or remove the label',
    http: { method: 'POST', path: '/v1/wallet/transactions/{txid}/label', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ txid: txidRef, label: newLabel }),
    output: z.object({ txid, label: labelNow }),
    cli: { args: ['txid', 'label'], example: `runnel labeltx ${FUNDING_TXID} savings` },
    example: {
      input: { txid: FUNDING_TXID, label: 'savings' },
      output: { txid: FUNDING_TXID, label: 'savings' },
    },
  }),
};
