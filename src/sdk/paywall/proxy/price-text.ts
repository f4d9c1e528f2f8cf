/** Prices as people write them on the command line and in a file. */
import { formatMsat, plainSat } from '../../../common/amounts.ts';
import { formatPrice } from '../../../common/currencies.ts';
import { readAmountMsat, type OnAmbiguity } from '../../../common/input/amounts.ts';
import { pastedWord } from '../../../common/input/clean.ts';
import { InputError } from '../../../common/input/errors.ts';
import { namesCurrency, readFiatPrice } from '../../../common/input/prices.ts';
import { tariffOf, type Price } from '../prices.ts';

const FORMS = 'expected a price such as 2sat, 250msat, 0.10usd, "up to 5sat", 1sat/second, 1msat/byte or free';
const PRICE = /^(up ?to |max |at most )?(.+?)(?: ?(?:\/|\bper |\ban? ) ?(request|second|sec|s|byte))?$/i;

/** Reads a price. A number without a unit is in sat. Throws `InputError`. */
export function readPrice(text: string, onAmbiguity?: OnAmbiguity): Price {
  const words = pastedWord(text).replaceAll(/\s+/g, ' ');
  if (/^free$/i.test(words)) return { msat: 0n };
  const [, upTo, amount = '', unit = 'request'] = PRICE.exec(words) ?? [];
  const per = unit.toLowerCase();
  if (namesCurrency(amount) && !/sat|btc/i.test(amount)) {
    if (upTo !== undefined || per !== 'request')
      throw new InputError(
        'invalid_amount',
        'expected sat or msat: only the fixed price of a request may be in another currency',
      );
    readFiatPrice(amount, { isFine: true });
    return { price: amount };
  }
  if (!/^\d[^a-z/]*(?:[a-z] )?[a-z]*$/i.test(amount) || (upTo !== undefined && per !== 'request')) {
    throw new InputError('invalid_amount', FORMS);
  }
  const msat = readAmountMsat(amount, { unit: 'sat', isWholeSat: false }, onAmbiguity);
  if (per === 'request') return upTo === undefined ? { msat } : { maxMsat: msat };
  return per === 'byte' ? { msatPerByte: msat } : { msatPerSecond: msat };
}

/** Writes a price in a form that `readPrice` reads. In JSON, its number keeps the decimals that programs expect. */
export function priceText(price: Price, { isForJson = false } = {}): string {
  const { unit, rateMsat, price: fiat } = tariffOf(price);
  if (rateMsat === 0n) return 'free';
  const plain = fiat ? `${fiat.amount} ${fiat.currency}` : `${plainSat(rateMsat)} sat`;
  const amount = isForJson ? plain : fiat ? formatPrice(fiat) : formatMsat(rateMsat);
  return unit === 'maximum' ? `up to ${amount} a request` : `${amount} a ${unit}`;
}
