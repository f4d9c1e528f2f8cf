/** Defines the fields of BOLT 12 that offers, invoices and payments share. */
import { z } from 'zod';
import { hash32, integer, nodeId, u64 } from '../fields.ts';

export const offerId = hash32.meta({ description: 'Id of the offer: the hash of its fields' });
export const payoutId = hash32.meta({ description: 'Id of the payout: the hash of its fields' });

/** A text that others will read. It may be cut in the middle of an emoji, which UTF-8 cannot hold. */
export const shownText = (max: number) =>
  z
    .string()
    .min(1, { error: 'expected a text, got nothing' })
    .max(max, { error: `expected at most ${max} characters` })
    .overwrite((text) => text.toWellFormed());

/** An invoice of BOLT 12 repeats this of its request. */
export const requestFacts = {
  offerId: offerId.optional().meta({ description: 'Offer for which the invoice was made' }),
  payoutId: payoutId.optional().meta({ description: 'Payout (lnr1…) for which the invoice was made' }),
  issuer: z.string().optional().meta({ description: 'Name that the issuer gives itself; it is not verified' }),
  payerKey: nodeId.optional().meta({ description: 'Key that the payer chose for its invoice request' }),
  payerNote: z.string().optional().meta({ description: "Payer's note to the payee" }),
  quantity: u64.optional().meta({ description: 'Number of items' }),
};

/** A payer adds this to an offer. */
export const payerTerms = {
  quantity: integer(1, 1_000_000_000)
    .optional()
    .meta({ description: 'Number of items, if the offer sells several (default: 1)' }),
  payerNote: shownText(500).optional().meta({ description: 'Note for the payee of an offer or a Lightning address' }),
};
export const payerFlags = { payerNote: '--note <text>' };
