/** Methods and fields for prices in other currencies. */
import { z } from 'zod';
import { InputError } from '../../common/input/errors.ts';
import { readCurrency, readFiatPrice } from '../../common/input/prices.ts';
import { unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';

/** Accepts the texts for which `read` throws no `InputError`, and leaves them as they are. */
export const readableBy = (read: (text: string) => unknown, example: string) =>
  z.string({ error: `expected text such as "${example}"` }).superRefine((text, context) => {
    try {
      read(text);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      context.addIssue({ code: 'custom', message: error.message });
    }
  });

/** The input `price`, which stands beside `amountMsat`. */
export const priceInput = readableBy(readFiatPrice, '2.50usd')
  .optional()
  .meta({ description: 'Price in another currency, such as 2.50usd, in place of the amount' });

const decimal = z.string().regex(/^[0-9]{1,30}(\.[0-9]{1,8})?$/, { error: 'expected a number such as "2.50"' });
const currency = z
  .string()
  .regex(/^[A-Z]{3}$/)
  .meta({ description: 'ISO 4217 currency code, such as USD' });
const rate = decimal.meta({ description: 'Price of one bitcoin in the currency' });
const rateFacts = {
  currency,
  rate,
  source: z.string().meta({ description: 'Source that gave the rate' }),
  ...withIso({ ratedAt: unixSeconds }),
};

export const fiatPrice = z.object({ amount: decimal, currency }).meta({ id: 'Price' });
export const convertedPrice = z.object({ amount: decimal, ...rateFacts }).meta({ id: 'ConvertedPrice' });

export const convertedAt = z
  .strictObject({ currency, rate })
  .optional()
  .meta({
    description:
      'Exchange rate that the caller used to compute `amountMsat`, from a recent `rate` call. It is stored with the ' +
      'invoice',
  });

export const exchangeRate = z.object(rateFacts).meta({ id: 'ExchangeRate' });
const input = z.strictObject({
  currency: readableBy(readCurrency, 'usd').meta({ description: 'Code of the currency, such as usd' }),
});
const example = {
  input: { currency: 'usd' },
  output: { currency: 'USD', rate: '97000.50', source: 'kraken', ratedAt: 1_795_000_000 },
};

export const ratesMethods = {
  rate: method({
    summary: 'Show the exchange rate at which this node converts prices now',
    description: 'The rate comes from the setting `rates.sources`. If the node has no usable rate, the error says why.',
    http: { method: 'GET', path: '/v1/rates/{currency}' },
    needs: ['read', 'invoice'],
    input,
    output: exchangeRate,
    cli: { args: ['currency'], example: 'runnel rate usd' },
    example,
  }),
  acceptrate: method({
    summary: 'Accept an exchange rate that was refused because it jumped',
    description: 'The node queries its sources again and discards the earlier rates. All other checks still apply.',
    http: { method: 'POST', path: '/v1/rates/{currency}/accept', onlyReads: false, needsChain: true },
    needs: 'all',
    input,
    output: exchangeRate,
    cli: { args: ['currency'], example: 'runnel acceptrate usd' },
    example,
  }),
};
