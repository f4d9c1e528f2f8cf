/** Renders exchange rates for people. */
import { time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

export const renderRate = ({ rate, currency, source, ratedAt }: Output<'rate'>): string =>
  `1 BTC = ${rate} ${currency} (${source}, ${time(ratedAt)})`;
