import type { NodeId } from '../../../protocols/units.ts';

/** A peer that dialled us. */
export interface Guest {
  readonly nodeId: NodeId;
  /** The host that the peer came from, as `hostOf` returns it. */
  readonly host: string;
}

export interface Verdict {
  readonly isAdmitted: boolean;
  /** The peer that must leave for the newcomer. */
  readonly leaves?: NodeId;
}

/**
 * Decides which peer gives way to a newcomer if every place is taken. Peers with channels always get in and never
 * leave, since their HTLCs have deadlines. Of the other peers, the host with the most loses its latest to a host with
 * fewer. So no host can keep all others out.
 * @param guests the peers in the order in which they came
 */
export function makeRoom(guests: readonly Guest[], newcomer: Guest, isKept: (nodeId: NodeId) => boolean): Verdict {
  const strangers = guests.filter(({ nodeId }) => !isKept(nodeId));
  const counts = new Map<string, number>();
  for (const { host } of strangers) counts.set(host, (counts.get(host) ?? 0) + 1);
  const most = Math.max(0, ...counts.values());
  const leaves = strangers.findLast(({ host }) => counts.get(host) === most)?.nodeId;
  if (!isKept(newcomer.nodeId) && most <= (counts.get(newcomer.host) ?? 0) + 1) return { isAdmitted: false };
  return { isAdmitted: true, ...(leaves !== undefined && { leaves }) };
}
