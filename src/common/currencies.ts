/** Computes with prices in other currencies than bitcoin, in whole numbers only. */
import { toMsat, toSatCeil, type Msat } from '../../protocols/units.ts';
import { grouped, looksLikeThousands } from './amounts.ts';

/** The currencies of ISO 4217 by the decimals of their minor unit. `Intl` has other decimals for some, such as HUF. */
const CODES = {
  0: 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF',
  2:
    'AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BMD BND BOB BRL BSD BTN BWP BYN BZD CAD CDF CHF CNY ' +
    'COP CRC CUP CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HTG HUF IDR ILS ' +
    'INR IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN MYR ' +
    'MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD ' +
    'SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD UYU UZS VED VES WST XCD XCG YER ZAR ZMW ZWG',
  3: 'BHD IQD JOD KWD LYD OMR TND',
};
const MINOR_DECIMALS = new Map(
  Object.entries(CODES).flatMap(([decimals, codes]) =>
    codes.split(' ').map((code) => [code, Number(decimals)] as const),
  ),
);

/** Returns the decimals of a currency's minor unit, or undefined if the code, in capitals, names no currency. */
export const decimalsOf = (currency: string): number | undefined => MINOR_DECIMALS.get(currency);

/** An amount of a currency, such as `{ amount: '2.50', currency: 'USD' }`. */
export interface FiatPrice {
  readonly amount: string;
  readonly currency: string;
}

/** Rates and prices are computed with so many decimals. */
export const MAX_DECIMALS = 8;
const MSAT_PER_BITCOIN = 100_000_000_000n;

/** Returns a decimal number times 10 to the power of `decimals`. Further decimals are cut off. */
export function scaled(number: string, decimals = MAX_DECIMALS): bigint {
  const [whole = '', fraction = ''] = number.split('.');
  return BigInt(whole + fraction.padEnd(decimals, '0').slice(0, decimals));
}

/** Writes a scaled number with the decimals of the currency, and with more only where they are not zero. */
export function decimalText(value: bigint, currency: string, decimals = MAX_DECIMALS): string {
  const digits = value.toString().padStart(decimals + 1, '0');
  const point = digits.length - decimals;
  const fraction = digits
    .slice(point)
    .replace(/0+$/, '')
    .padEnd(decimalsOf(currency) ?? 0, '0');
  return digits.slice(0, point) + (fraction === '' ? '' : `.${fraction}`);
}

/**
 * Writes a price for people, in a form that `readFiatPrice` reads. A price in fractions of a cent, such as 1.425 USD,
 * could be read as thousands and has no smaller unit, so it gets a trailing zero.
 */
export function formatPrice({ amount, currency }: FiatPrice): string {
  const isAmbiguous = looksLikeThousands(amount) && decimalsOf(currency) !== 3;
  return `${grouped(amount)}${isAmbiguous ? '0' : ''} ${currency}`;
}

/** Writes what one bitcoin costs. */
export const formatRate = ({ rate, currency }: { readonly rate: string; readonly currency: string }): string =>
  formatPrice({ amount: rate, currency });

/** The codes of all currencies that prices may have. */
export const CURRENCY_CODES: readonly string[] = [...MINOR_DECIMALS.keys()];

/** Returns a price in the minor unit of its currency, such as cents. */
export const minorUnitsOf = ({ amount, currency }: FiatPrice): bigint => scaled(amount, decimalsOf(currency));

/** Returns undefined for a currency that is not known. */
export function priceOfMinorUnits(minorUnits: bigint, currency: string): FiatPrice | undefined {
  const decimals = decimalsOf(currency);
  return decimals === undefined ? undefined : { amount: decimalText(minorUnits, currency, decimals), currency };
}

/** Converts a price, and rounds up. `rate` is what one bitcoin costs in its currency. */
export const priceMsat = ({ amount }: FiatPrice, rate: string): Msat =>
  (scaled(amount) * MSAT_PER_BITCOIN + scaled(rate) - 1n) / scaled(rate);

/** Converts a price for an invoice. It rounds up to a whole satoshi, since many wallets send nothing else. */
export const invoicedMsat = (price: FiatPrice, rate: string): Msat => toMsat(toSatCeil(priceMsat(price, rate)));

/** Returns what an amount is worth in a currency, rounded down to `MAX_DECIMALS`. */
export const worthOf = (amountMsat: Msat, currency: string, rate: string): string =>
  decimalText((amountMsat * scaled(rate)) / MSAT_PER_BITCOIN, currency);
