/** Writes the amounts, names and links of a lesson's steps. */
import type { Msat, Sat } from '../../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../../common/amounts.ts';
import { formatRoute, type ChannelPart, type Route } from '../dashboard-route.ts';
import { clientOf, type Classroom } from './classroom.ts';
import type { Step } from './contract.ts';

export const sat = (amountSat: Sat): string => formatSat(amountSat);
export const msat = (amountMsat: Msat): string => formatMsat(amountMsat);

export const lookAt = (route: Route, text: string): Step['look'] => ({ text, href: formatRoute(route) });

/** Links to a channel as it is now, so that the link shows the same after later steps. */
export async function lookAtChannel(
  room: Classroom,
  node: string,
  channelId: string,
  text: string,
  part?: ChannelPart,
): Promise<Step['look']> {
  const { total } = await clientOf(room, node).journal({ channel: channelId, limit: 1 });
  return lookAt({ view: 'channel', node, id: channelId, at: total - 1, query: part && { part } }, text);
}
