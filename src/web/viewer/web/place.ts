/** Gives the part of the page's address after the `#`. It has the dashboard's form, with a file's number for a node. */
import { signal } from '@preact/signals';
import { formatRoute, parseRoute, type Route } from '../../../devnet/cluster/dashboard-route.ts';
import type { OpenFile } from './inspection.ts';

export const place = signal(parseRoute(location.hash));
addEventListener('hashchange', () => (place.value = parseRoute(location.hash)));

export function go(to: Route): void {
  place.value = to;
  location.hash = formatRoute(to);
}

/** Returns where a file's channel is shown: at an entry, or else at its end. */
export const placeOfFile = ({ place: number, channelId }: OpenFile, at?: number): Route => ({
  view: 'channel',
  node: String(number),
  id: channelId,
  at,
});
