/** What a server tells the buyer's browser. The browser shows it, and decides nothing. */

export interface PaymentView {
  /** Only the paywall has the last three. With `confirm` it asks before it spends credit. */
  readonly status: 'open' | 'paid' | 'expired' | 'canceled' | 'confirm' | 'noCookies' | 'unavailable';
  readonly shop?: string | undefined;
  readonly description?: string | undefined;
  /** The amount is a decimal number. */
  readonly amountMsat?: string | undefined;
  readonly price?: { readonly amount: string; readonly currency: string } | undefined;
  /** A sentence that stands below the amount. */
  readonly note?: string | undefined;
  readonly invoice?: string | undefined;
  /** The invoice is of any network but mainnet. */
  readonly playMoney?: true | undefined;
  /** The payment is open, but the seller's node cannot receive it now. The view has no invoice then. */
  readonly unpayable?: true | undefined;
  /** This is a span rather than a time, since the buyer's clock may be wrong. */
  readonly secondsLeft?: number | undefined;
  /** The server names it only once the order is paid. */
  readonly returnUrl?: string | undefined;
  readonly cancelUrl?: string | undefined;
}

/** A whole page begins with this. */
export interface PageStart {
  /** The view is absent if the node did not answer. */
  readonly view?: PaymentView | undefined;
  /** The paywall's page asks its own address for the status, with this method and this `Prefer` header. */
  readonly paidRoute?: { readonly method: string; readonly prefer?: string };
}
