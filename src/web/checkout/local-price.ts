import { formatPrice, scaled, type FiatPrice } from '../../common/currencies.ts';
import { InputError } from '../../common/input/errors.ts';
import { readFiatPrice } from '../../common/input/prices.ts';

/**
 * Writes a price as the buyer's country does, if that can be read in one way only. A sign of several currencies gets the
 * code beside it, as in `$2.50 USD`. Where that does not help either, the price has Runnel's own form.
 */
export function localPrice(price: FiatPrice, locale?: string): string {
  const { amount, currency } = price;
  // `Intl` formats a decimal string exactly.
  const format = new Intl.NumberFormat(locale, { style: 'currency', currency, maximumFractionDigits: 20 });
  const local = format.format(amount as `${number}`);
  return [local, `${local} ${currency}`].find((text) => means(text, price)) ?? formatPrice(price);
}

function means(text: string, { amount, currency }: FiatPrice): boolean {
  try {
    const read = readFiatPrice(text, { isFine: true });
    return read.currency === currency && scaled(read.amount) === scaled(amount);
  } catch (error) {
    if (error instanceof InputError) return false;
    throw error;
  }
}
