/** Renders exchange rates for people. */
import { formatRate } from '../../common/currencies.ts';
import { time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

export const renderRate = ({ source, ratedAt, ...rate }: Output<'rate'>): string =>
  `1 BTC = ${formatRate(rate)} (${source}, ${time(ratedAt)})`;
