import type { Bip353Name } from '../../../../protocols/offer/fields.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { AddressError } from './errors.ts';

/** The payer chooses this. */
export interface Wish {
  /** Without an amount the look-up fails and says what the payee takes: nobody pays a price that they have not seen. */
  readonly amountMsat?: Msat | undefined;
  readonly payerNote?: string | undefined;
}

export interface FetchedInvoice {
  readonly invoice: string;
  /** The JSON of what the server wants shown after the payment (LUD-09). */
  readonly successAction?: string | undefined;
}

/** An address leads to an offer, or to an invoice that was made for this payment. */
export type Resolved = { readonly offer: string; readonly bip353Name: Bip353Name } | FetchedInvoice;

/** A node finds what to pay for a Lightning address or an LNURL through this. */
export interface Addresses {
  /** The code is one that `codeIn` has cleaned. Rejects with `AddressError`. */
  resolve(code: string, wish: Wish): Promise<Resolved>;
}

/** A node without a resolver looks up nothing. */
export const noAddresses: Addresses = { resolve: noResolver };

export function noResolver(): Promise<never> {
  return Promise.reject(
    new AddressError('address_no_resolver', 'this node looks up no addresses: addresses.resolver is not set'),
  );
}
