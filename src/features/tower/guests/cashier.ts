import type { Msat } from '../../../../protocols/units.ts';

/** An invoice asks for the price of an allowance. */
export interface Bill {
  readonly priceMsat: Msat;
  readonly invoice: string;
  readonly paymentHash: Uint8Array;
}

/** An invoice is `void` once it has expired or was canceled. */
export type BillStatus = { readonly status: 'open' | 'void' } | { readonly status: 'paid'; readonly paidAtMs: number };

/**
 * The node beside a tower takes the guests' payments. The tower asks for a payment whenever that matters, so it needs no
 * notice that a crash could lose.
 */
export interface Cashier {
  bill(priceMsat: Msat, description: string): Promise<Bill>;
  statusOf(paymentHash: Uint8Array): BillStatus;
  /** Rejects if the invoice is paid. */
  cancel(paymentHash: Uint8Array): Promise<void>;
}
