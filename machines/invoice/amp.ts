/** The rules for receiving AMP, lnd's atomic multi-path payments. The invoice's statechart drives each set of HTLCs. */
import { equals } from 'uint8arrays';
import { reconstructChildren, type AmpShare } from '../../protocols/onion/amp.ts';
import type { InvoiceData, InvoicePart } from './invoice.ts';

/** What makes an invoice's record an AMP invoice, or the receipt of one AMP payment. */
export type AmpTerms =
  /** A reusable invoice. It takes no HTLCs itself, since each of its payments is a set with a record of its own. */
  | { readonly kind: 'invoice' }
  /** `invoiceHash` names the reusable invoice that the set pays. It is undefined for a spontaneous payment. */
  | { readonly kind: 'set'; readonly setId: Uint8Array; readonly invoiceHash: Uint8Array | undefined };

/** Each HTLC of a set has its own payment hash. */
export interface AmpPart extends AmpShare {
  readonly paymentHash: Uint8Array;
}

/**
 * The most HTLCs of incomplete sets that we hold in one channel. Anybody can begin a set, and could otherwise fill the
 * channel's HTLC slots with sets that never complete. lnd splits a payment into at most 16 parts by default.
 */
export const MAX_WAITING_AMP_HTLCS = 64;

/**
 * Returns whether the part is of the kind that the invoice takes. A set takes no payment hash twice, since a node on
 * the route could claim the second HTLC with the preimage of the first.
 */
export function isRightKind({ amp: terms, parts }: InvoiceData, { amp }: InvoicePart): boolean {
  if (amp === undefined) return terms === undefined;
  return terms?.kind === 'set' && !parts.some((part) => part.amp && equals(part.amp.paymentHash, amp.paymentHash));
}

export const ampPartsOf = (parts: readonly Pick<InvoicePart, 'amp'>[]): AmpPart[] =>
  parts.flatMap(({ amp }) => amp ?? []);

/** Returns whether the shares of a complete set fail to yield the preimage of one of its HTLCs. */
export function hasWrongShares(parts: readonly InvoicePart[]): boolean {
  const shares = ampPartsOf(parts);
  if (shares.length === 0) return false;
  const children = reconstructChildren(shares);
  return shares.some(
    ({ paymentHash }, index) => !equals(paymentHash, children[index]?.paymentHash ?? new Uint8Array()),
  );
}
