import type { Msat } from '../../protocols/units.ts';
import type { PeerText } from '../../protocols/wire/peer-text.ts';
import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { offerMachine, type OfferState } from './offer.machine.ts';

/** The data that an offer's chart stores in addition to its state. */
export interface OfferData {
  readonly isSingleUse: boolean;
  /** The number of the offer's invoices that are paid, and what they have received together. */
  readonly uses: number;
  readonly receivedMsat: Msat;
}

export type OfferEvent =
  /** An invoice request for the offer has come, by a way on which the node may answer it. */
  | { readonly type: 'requested' }
  /** This node has taken the payment of one of the offer's invoices. */
  | { readonly type: 'paid'; readonly amountMsat: Msat }
  /** The chain gave a part of such a payment back to its payer. `isAll`: nothing of that payment is left. */
  | { readonly type: 'takenBack'; readonly amountMsat: Msat; readonly isAll: boolean }
  | { readonly type: 'disable' }
  | { readonly type: 'expire' };

export type OfferEffect =
  /** The node is to answer the request with an invoice, if the request keeps the offer's terms. */
  | { readonly type: 'invoice' }
  /** The node is to answer the request with an `invoice_error`. */
  | { readonly type: 'refuse'; readonly reason: PeerText }
  /** The node is to cancel the offer's invoices that are not paid. */
  | { readonly type: 'withdrawInvoices' }
  | Unexpected;

/** Applies one event to an offer. */
export const stepOffer = (
  state: OfferState,
  data: OfferData,
  event: OfferEvent,
): Stepped<OfferState, OfferData, OfferEffect> => stepOnce(offerMachine, state, data, event);
