/** Chooses the regions of the channel's chart that open by themselves. Ordinary payments open none. */
import type { Hop } from './told.ts';
import { isBelow } from './tree.ts';

/** `active` has the ids of the active states, and `taken` what the entry took. */
export function eventfulRegions(active: ReadonlySet<string>, taken: readonly Hop[]): string[] {
  const isIn = (...paths: string[]): boolean => paths.some((path) => active.has(`channel.${path}`));
  const isSplicing =
    isIn('funding.negotiating', 'funding.signing', 'funding.aborting', 'funding.pending') ||
    taken.some(({ to }) => isBelow(to, 'channel.funding'));
  // A splice always pauses the channel, so its own region says enough.
  if (isSplicing) return ['funding'];
  if (isIn('quiescence.paused')) return ['quiescence'];
  if (isIn('announcement.missing')) return ['announcement'];
  const needsPeer = !isIn('lifecycle.closing', 'lifecycle.closed', 'lifecycle.abandoned');
  return needsPeer && isIn('connection.offline', 'connection.reestablishing') ? ['connection'] : [];
}
