import { readCurrency } from '../../../common/input/prices.ts';
import type { Conversion, ExchangeRate } from '../../../lightning/rates/rate.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';

/** The API's methods for exchange rates. */
export const ratesApi = ({ rates }: ApiNode): Pick<NodeApi, 'rate' | 'acceptrate'> => ({
  rate: async ({ currency }) => rateView(await rates.get(readCurrency(currency))),
  acceptrate: async ({ currency }) => rateView(await rates.accept(readCurrency(currency))),
});

export const rateView = ({ currency, rate, source, timeMs }: ExchangeRate): Output<'rate'> => ({
  currency,
  rate,
  source,
  ratedAt: Math.floor(timeMs / 1_000),
});

export const priceView = (price: Conversion): NonNullable<Output<'invoice'>['price']> => ({
  amount: price.amount,
  ...rateView(price),
});
