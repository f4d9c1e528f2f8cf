/** Remembers on a request that it is being paid for. So its handler finds the meter, and no second price charges it. */

import { formatMsat } from '../../../common/amounts.ts';
import { formatPrice } from '../../../common/currencies.ts';
import { PaywallError } from '../errors.ts';
import { costOf, type Tariff } from '../prices.ts';
import type { Meter } from '../visit/visit.ts';

export interface Admitted {
  readonly tariff: Tariff;
  readonly meter: Meter;
}

/** A bundler may put several copies of this module into one app, and all must see the same property. */
const ADMITTED = Symbol.for('runnel.paywall.admitted');

interface Marked {
  [ADMITTED]?: Admitted | undefined;
  /** Fastify keeps the request of node:http here. */
  readonly raw?: Marked;
}

/** Notes how a request is paid for, or with undefined that it no longer is. */
export function markAdmitted(request: object, admitted: Admitted | undefined): void {
  (request as Marked)[ADMITTED] = admitted;
}

/** Returns the meter of a request that has passed a price. Throws `PaywallError` for any other. */
export function meterOf(request: object): Meter {
  const marked = request as Marked;
  const admitted = marked[ADMITTED] ?? marked.raw?.[ADMITTED];
  if (admitted !== undefined) return admitted.meter;
  throw new PaywallError(
    'paywall_charge',
    "no price was applied to this request: put the paywall's middleware before the handler, and give `meter` " +
      'the request (in Hono, the context)',
  );
}

/**
 * Tells whether an earlier price charges a request already. That price applies, since the client was told it. Throws
 * `PaywallError` if the later one may be higher: the route would be sold for less.
 */
export function admittedBefore(request: object, later: Tariff): Admitted | undefined {
  const admitted = (request as Marked)[ADMITTED];
  if (admitted === undefined || admitted.tariff.rateMsat === 0n) return undefined;
  const first = admitted.tariff;
  const isComparable = later.unit === first.unit && later.price?.currency === first.price?.currency;
  if (later.rateMsat === 0n || (isComparable && costOf(later) <= costOf(first))) return admitted;
  throw new PaywallError(
    'paywall_price',
    `the request has two prices, first ${textOf(first)} and then ${textOf(later)}, and can pay only one: ` +
      'register the route before the middleware, or give the middleware a function that chooses the price',
  );
}

const textOf = ({ unit, rateMsat, price }: Tariff): string =>
  unit === 'maximum'
    ? `at most ${formatMsat(rateMsat)}`
    : `${price ? formatPrice(price) : formatMsat(rateMsat)} a ${unit}`;
