import type { Bip353Name } from '../../../../protocols/offer/fields.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { AddressError } from './errors.ts';
import type { Ways } from './ways.ts';

/** The payer's choices for a payment to a Lightning address. */
export interface AddressRequest {
  /**
   * If the amount is omitted, the lookup fails with an error that states which amounts the payee accepts. This ensures
   * that the user sees the price before paying.
   */
  readonly amountMsat?: Msat | undefined;
  readonly payerNote?: string | undefined;
  /** Shortens the lookup, so that time is left for other ways. */
  readonly lookUpSeconds?: number | undefined;
}

export interface FetchedInvoice {
  readonly invoice: string;
  /** The LUD-09 success action as JSON, to be shown after the payment. */
  readonly successAction?: string | undefined;
  /** Present if the invoice stands in a URI or a DNS record, and so was not made for this payment. */
  readonly isPublished?: true;
}

/** An address resolves to an offer or an invoice. */
export type Resolved = { readonly offer: string; readonly bip353Name?: Bip353Name } | FetchedInvoice;

/** Resolves a Lightning address or an LNURL to an offer or an invoice. */
export interface Addresses {
  /**
   * Resolves `code`, which is a Lightning address or an LNURL. The caller must first normalize the text with `codeIn`.
   * Adds the ways of the address to `ways`, and returns the first that yields something. Rejects with `AddressError`.
   */
  resolve(code: string, wish: AddressRequest, ways?: Ways): Promise<Resolved>;
}

/** Rejects every lookup. Used when no DNS resolver is configured. */
export const noAddresses: Addresses = { resolve: noResolver };

export function noResolver(): Promise<never> {
  return Promise.reject(
    new AddressError(
      'address_no_resolver',
      'this node cannot resolve Lightning addresses: addresses.resolver is not set',
    ),
  );
}
