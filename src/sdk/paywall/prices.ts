import { MAX_MSAT, type Msat } from '../../../protocols/units.ts';
import { priceMsat, scaled, type FiatPrice } from '../../common/currencies.ts';
import { InputError } from '../../common/input/errors.ts';
import { readFiatPrice } from '../../common/input/prices.ts';
import { PaywallError } from './errors.ts';

interface Terms {
  /** What one Lightning payment buys, if the client does not choose. */
  readonly creditMsat?: Msat;
  /** What is sold. Payers see it in the invoice. */
  readonly description?: string;
}

/**
 * What a request costs. Amounts are in millisatoshi.
 *
 * - `msat`: a fixed price
 * - `price`: a fixed price in another currency, such as `'0.10usd'`, at the node's exchange rate
 * - `maxMsat`: what the handler charges with `meter.charge()`, at most this
 * - `msatPerSecond`: by the time from the handler's start to the end of the answer
 * - `msatPerByte`: by the size of the answer's body
 */
export type Price = Terms &
  (
    | { readonly msat: Msat }
    | { readonly price: string }
    | { readonly maxMsat: Msat }
    | { readonly msatPerSecond: Msat }
    | { readonly msatPerByte: Msat }
  );

/** A price, or a function that finds it for each request. */
export type PriceOf<Request> = Price | ((request: Request) => Price | Promise<Price>);

const UNITS = {
  msat: 'request',
  maxMsat: 'maximum',
  msatPerSecond: 'second',
  msatPerByte: 'byte',
  price: 'request',
} as const;

/** A price that was checked. */
export interface Tariff {
  readonly unit: (typeof UNITS)[keyof typeof UNITS];
  /** A price in another currency. Until the cashier converts it (`atRate`), the amounts are more than anybody can pay. */
  readonly price?: FiatPrice | undefined;
  readonly rateMsat: Msat;
  /** A request begins only if this much is free. */
  readonly entryMsat: Msat;
  /** What one payment buys, if neither the price nor the client says so. */
  readonly usualCreditMsat: Msat;
  readonly creditMsat: Msat | undefined;
  readonly description: string | undefined;
}

/** An answer that costs by the byte begins if this many bytes are paid for. */
const ENTRY_BYTES = 1_024n;
const USUAL_BYTES = 65_536n;
const USUAL_SECONDS = 60n;

/** Checks a price. Throws `PaywallError` `paywall_price` that names what is wrong. */
export function tariffOf(price: Price): Tariff {
  if (typeof price !== 'object' || price === null) {
    throw wrongPrice(`expected an object such as { msat: 250n }; got ${String(price)}`);
  }
  const given = Object.entries(UNITS).filter(([name]) => name in price);
  const [found, second] = given;
  if (found === undefined || second !== undefined) {
    const names = given.map(([name]) => name).join(' and ');
    throw wrongPrice(
      `expected one of ${Object.keys(UNITS).join(', ')}, as in { msat: 250n }; got ${names === '' ? 'none' : names}`,
    );
  }
  const [name, unit] = found;
  const value = (price as unknown as Record<string, unknown>)[name];
  const rateMsat = name === 'price' ? MAX_MSAT : amountOf(name, value);
  const { creditMsat, description } = price;
  const [entryMsat, usualCreditMsat] = {
    request: [rateMsat, rateMsat],
    maximum: [rateMsat, rateMsat],
    second: [rateMsat, rateMsat * USUAL_SECONDS],
    byte: [rateMsat * ENTRY_BYTES, rateMsat * USUAL_BYTES],
  }[unit] as [Msat, Msat];
  return {
    unit,
    rateMsat,
    entryMsat,
    usualCreditMsat,
    creditMsat: creditMsat === undefined ? undefined : amountOf('creditMsat', creditMsat),
    description,
    price: name === 'price' ? fiatPriceOf(value) : undefined,
  };
}

function fiatPriceOf(value: unknown): FiatPrice {
  if (typeof value !== 'string') throw wrongPrice(`price: expected text such as '0.10usd', got ${String(value)}`);
  try {
    return readFiatPrice(value, { isFine: true });
  } catch (error) {
    throw error instanceof InputError ? wrongPrice(`price: ${error.message}`) : error;
  }
}

/** Converts a tariff's price in another currency. Without such a price or without a rate, it stays as it is. */
export function atRate(tariff: Tariff, rate: string | undefined): Tariff {
  if (tariff.price === undefined || rate === undefined) return tariff;
  const rateMsat = priceMsat(tariff.price, rate);
  return { ...tariff, rateMsat, entryMsat: rateMsat, usualCreditMsat: rateMsat };
}

/** Returns the number by which tariffs of one unit and one currency are compared. */
export const costOf = ({ price, rateMsat }: Tariff): bigint => (price === undefined ? rateMsat : scaled(price.amount));

/** Returns the function that finds the tariff of a request. A price that is no function is checked at once. */
export function tariffFinder<Request>(price: PriceOf<Request>): (request: Request) => Tariff | Promise<Tariff> {
  if (typeof price === 'function') return async (request) => tariffOf(await price(request));
  const tariff = tariffOf(price);
  return () => tariff;
}

/** Checks an amount that a developer wrote, which JavaScript may not have checked. */
export function amountOf(name: string, value: unknown): Msat {
  if (typeof value === 'bigint' && value >= 0n) return value;
  if (typeof value === 'number') {
    const hint = Number.isSafeInteger(value) ? `: write ${value}n` : '';
    throw wrongPrice(`${name}: expected a bigint such as 250n, got the number ${value}${hint}`);
  }
  throw wrongPrice(`${name}: expected a bigint of 0n or more, got ${String(value)}`);
}

const wrongPrice = (message: string): PaywallError =>
  new PaywallError('paywall_price', `the price is wrong: ${message}`);
