/** Declares the table `[rates]` of the configuration. */
import { z } from 'zod';
import { EXCHANGES, readSource } from '../../adapters/rates/source-text.ts';
import { readableBy } from '../../api/contract/rates.ts';
import { integer, list } from '../../api/setting-values.ts';
import { scaled } from '../../common/currencies.ts';
import { InputError } from '../../common/input/errors.ts';
import { namesCurrency, readRate } from '../../common/input/prices.ts';
import { DEFAULT_RATE_SETTINGS as DEFAULTS, type RateBounds } from '../../lightning/rates/rate.ts';

const MAX_SOURCES = 16;
const BOUNDS_EXAMPLE = '50000-200000usd';

function readBounds(text: string): RateBounds {
  const wrong = new InputError('invalid_amount', `expected the lowest and the highest rate, as in ${BOUNDS_EXAMPLE}`);
  const [from = '', to, ...more] = text.split(/[-–]|\.\./);
  if (to === undefined || more.length > 0) throw wrong;
  const { amount: highest, currency } = readRate(to);
  const low = readRate(namesCurrency(from) ? from : from + currency);
  if (low.currency !== currency || scaled(low.amount) > scaled(highest)) throw wrong;
  return { currency, lowest: low.amount, highest };
}

export const rateSettings = z
  .strictObject({
    sources: list(readableBy(readSource, 'kraken'), MAX_SOURCES, 'kraken')
      .default([])
      .describe(
        `Sources of exchange rates: ${[...EXCHANGES.keys()].join(', ')}, <URL>#<path in its JSON>, or ` +
          'fixed:100000usd for testing (default: none, and nothing is fetched)',
      ),
    minSources: integer(1, MAX_SOURCES)
      .default(DEFAULTS.minSources)
      .describe('Number of sources that must respond and agree'),
    maxAgeSeconds: integer(60, 604_800)
      .default(DEFAULTS.maxAgeSeconds)
      .describe('Seconds after which a rate is too old for a sale'),
    maxSpreadPercent: integer(0, 100)
      .default(DEFAULTS.maxSpreadPercent)
      .describe("Maximum difference between the rates of two sources, or between your rate and a payee's, in percent"),
    maxJumpPercent: integer(1, 1_000_000)
      .default(DEFAULTS.maxJumpPercent)
      .describe('Maximum change of a rate within an hour, in percent; twice this change is allowed within four hours'),
    bounds: list(readableBy(readBounds, BOUNDS_EXAMPLE).transform(readBounds), 256, BOUNDS_EXAMPLE)
      .default([])
      .describe(`Lowest and highest rate to accept for a currency, such as ${BOUNDS_EXAMPLE}`),
  })
  .describe('Prices in other currencies');
