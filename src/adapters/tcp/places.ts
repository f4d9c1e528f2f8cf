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

/**
 * The places of the peers without a channel that have dialled this node. Peers with channels and outbound connections
 * need no place, so their number affects neither who gets in nor what the decision costs.
 */
export class Places {
  /** The guests in the order in which they came, each with the function that disconnects it. */
  readonly #guests = new Map<Guest, () => void>();
  readonly #size: number;
  readonly #isKept: (nodeId: NodeId) => boolean;

  constructor(size: number, isKept: (nodeId: NodeId) => boolean) {
    this.#size = size;
    this.#isKept = isKept;
  }

  /** Returns whether the newcomer can stay. Another guest may be disconnected for it. It counts until `leaves`. */
  comes(newcomer: Guest, disconnect: () => void): boolean {
    if (this.#isKept(newcomer.nodeId)) return true;
    if (this.#guests.size >= this.#size && !this.#makeRoom(newcomer)) return false;
    this.#guests.set(newcomer, disconnect);
    return true;
  }

  leaves(guest: Guest): void {
    this.#guests.delete(guest);
  }

  #makeRoom(newcomer: Guest): boolean {
    // A guest may have opened a channel since it came.
    for (const guest of this.#guests.keys()) if (this.#isKept(guest.nodeId)) this.leaves(guest);
    if (this.#guests.size < this.#size) return true;
    const { isAdmitted, leaves } = makeRoom([...this.#guests.keys()], newcomer, () => false);
    for (const [guest, disconnect] of this.#guests) {
      if (guest.nodeId !== leaves) continue;
      this.leaves(guest);
      disconnect();
    }
    return isAdmitted;
  }
}
