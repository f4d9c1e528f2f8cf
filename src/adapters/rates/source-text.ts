/** Reads the entries of the setting `rates.sources`. */
import { isOnionHost } from '../../../protocols/gossip/onion-address.ts';
import type { FiatPrice } from '../../common/currencies.ts';
import { InputError } from '../../common/input/errors.ts';
import { readCurrency, readRate } from '../../common/input/prices.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';

/** Kraken answers under its own name for the pair, such as XXBTZUSD or XBTCHF. */
export const EXCHANGES: ReadonlyMap<string, string> = new Map([
  ['bitstamp', 'https://www.bitstamp.net/api/v2/ticker/btc{currency}/#last&time=timestamp'],
  ['coinbase', 'https://api.coinbase.com/v2/prices/BTC-{CURRENCY}/spot#data.amount'],
  [
    'coingecko',
    'https://api.coingecko.com/api/v3/simple/price?ids=bitcoin&vs_currencies={currency}&include_last_updated_at=true' +
      '#bitcoin.{currency}&time=bitcoin.last_updated_at',
  ],
  ['kraken', 'https://api.kraken.com/0/public/Ticker?pair=XBT{CURRENCY}#result.*.c.0'],
]);

/** The URL and the paths may hold `{currency}` and `{CURRENCY}`. */
export interface WebSource {
  readonly name: string;
  readonly url: string;
  readonly ratePath: string;
  readonly timePath: string | undefined;
  /** Given if the source has only this currency. */
  readonly currency: string | undefined;
}

const URL_EXAMPLE = 'https://rates.example/btc/{currency}#data.price';

export const hostOf = ({ hostname }: URL): string => hostname.replaceAll(/^\[|\]$/g, '');

/** Returns a server, or the fixed price of a bitcoin. Throws `InputError`. */
export function readSource(given: string): WebSource | FiatPrice {
  const text = given.trim();
  const name = text.toLowerCase();
  if (name.startsWith('fixed:')) return readRate(text.slice('fixed:'.length));
  const known = EXCHANGES.get(name);
  return known === undefined ? readUrl(text) : { ...readUrl(known), name };
}

function readUrl(text: string): WebSource {
  const [url = '', fragment = ''] = text.split('#');
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url))
    throw wrong(`expected ${[...EXCHANGES.keys()].join(', ')}, fixed:100000usd, or a URL such as ${URL_EXAMPLE}`);
  const parsed = new URL(url);
  const host = hostOf(parsed);
  if (parsed.protocol === 'http:' && host !== 'localhost' && !isThisMachine(host) && !isOnionHost(host))
    throw wrong('expected https, since anybody on the way could change the rate');
  const [ratePath = '', ...options] = fragment.split('&');
  if (ratePath === '') throw wrong(`expected # and the path of the rate in the JSON, as in ${URL_EXAMPLE}`);
  const { time, currency, ...others } = Object.fromEntries(new URLSearchParams(options.join('&')));
  if (Object.keys(others).length > 0) throw wrong('expected only &time=<path> and &currency=<code> after the path');
  // Otherwise a price in yen would be converted at the rate of the dollar.
  if (currency === undefined && !/\{(currency|CURRENCY)\}/.test(url + ratePath))
    throw wrong('expected {currency} or {CURRENCY} in the URL or the path, or a suffix such as &currency=usd');
  // The rest of the URL may hold a key.
  return {
    name: parsed.host,
    url,
    ratePath,
    timePath: time,
    currency: currency === undefined ? undefined : readCurrency(currency),
  };
}

const wrong = (message: string): InputError => new InputError('invalid_answer', message);
