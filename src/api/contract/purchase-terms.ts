/** Describes the part of `pay` that makes a payment a purchase by HTTP. */
import { z } from 'zod';
import { msat } from '../fields.ts';

export const url = z
  .string()
  .max(8_192, { error: 'expected at most 8,192 characters' })
  .refine((text) => /^https?:/i.test(text) && URL.canParse(text), {
    error: 'expected a URL that begins with https:// or http://',
  });

export const challenge = z
  .string()
  .max(8_192, { error: 'expected at most 8,192 characters' })
  // SQLite would cut the text off there.
  .regex(/^[^\0]*$/, { error: 'expected a text without NUL' });

/** A payer sets these limits for itself. They count its purchases and its allowances together. */
export const dayLimits = {
  perDayMsat: msat.optional().meta({
    description: 'Maximum that all purchases with this token may cost in any 24 hours, fees included',
  }),
  perHostDayMsat: msat.optional().meta({
    description: "Maximum that this token's purchases from this host may cost in any 24 hours, fees included",
  }),
};

export const purchaseTerms = z
  .strictObject({
    url: url.meta({
      description: 'URL of the purchased resource. The node stores its origin and path, but not its query',
    }),
    challenge: challenge.meta({
      description:
        'Payment challenge, which the payer presents together with the preimage to access the resource. The node ' +
        'stores it without parsing it',
    }),
    ...dayLimits,
  })
  .meta({ id: 'PurchaseTerms' });
