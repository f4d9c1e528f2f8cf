import type { Offer } from '../../../protocols/offer/offer.ts';
import { priceOfMinorUnits, type FiatPrice } from '../../common/currencies.ts';

/**
 * Returns the price of so many items, or undefined unless it is in a known currency. BOLT 12, "Requirements For
 * Offers": `offer_amount` is then in the minor unit of ISO 4217.
 */
export const fiatPriceOf = ({ offerCurrency, offerAmount }: Offer, quantity = 1n): FiatPrice | undefined =>
  offerCurrency === undefined || offerAmount === undefined
    ? undefined
    : priceOfMinorUnits(offerAmount * quantity, offerCurrency);
