import type { NodeId } from '../../../protocols/units.ts';
import type { GossipVerdict } from '../network/network.ts';
import type { GossipLimits } from './limits.ts';

export interface DirectGossipOptions {
  readonly limits: GossipLimits;
  /**
   * Counts one message against the peer's rate, which also counts its broadcasts. Returns false if the rate is used up.
   */
  readonly mayForward: (peer: NodeId) => boolean;
  /** Judges a message. The promise never rejects. */
  readonly judge: (message: Uint8Array, peer: NodeId) => Promise<GossipVerdict>;
  readonly onTrue: (message: Uint8Array) => void;
  readonly onLie: (peer: NodeId) => void;
}

/** While so many messages of all peers wait, each peer may have only a few. */
const CROWDED = { all: 4_096, each: 16 };

/** Holds the messages of one peer that are not judged yet. */
interface Queue {
  length: number;
  last: Promise<void>;
  isForgotten: boolean;
}

/**
 * Judges the gossip that peers send over their own links. Mesh peers send their policies for channels with us this way,
 * and Lightning peers send everything that they hear (BOLT 7). Broadcasts are counted and queued in `GossipTopic`
 * instead.
 *
 * The messages of each peer are judged one after the other, at the same rate as its broadcasts. Messages beyond the
 * rate or the queue are dropped. Peers send their policies again with each connection.
 */
export class DirectGossip {
  readonly #options: DirectGossipOptions;
  readonly #queues = new Map<NodeId, Queue>();
  #waiting = 0;

  constructor(options: DirectGossipOptions) {
    this.#options = options;
  }

  /** Queues a message. Returns false, and drops the message, if the peer sends too many. */
  hear(message: Uint8Array, peer: NodeId): boolean {
    const { limits, mayForward } = this.#options;
    const queue = this.#queues.get(peer) ?? { length: 0, last: Promise.resolve(), isForgotten: false };
    const isFull =
      queue.length >= limits.maxDirectPerPeer || (this.#waiting >= CROWDED.all && queue.length >= CROWDED.each);
    if (message.length > limits.maxMessageBytes || isFull || !mayForward(peer)) return false;
    this.#waiting++;
    this.#queues.set(peer, queue);
    queue.length++;
    queue.last = queue.last.then(() => this.#judge(message, peer, queue));
    return true;
  }

  /** Drops the queued messages of a peer that turned out to lie. */
  forget(peer: NodeId): void {
    const queue = this.#queues.get(peer);
    if (queue !== undefined) queue.isForgotten = true;
  }

  async #judge(message: Uint8Array, peer: NodeId, queue: Queue): Promise<void> {
    const verdict = queue.isForgotten ? 'ignore' : await this.#options.judge(message, peer);
    this.#waiting--;
    if (--queue.length === 0) this.#queues.delete(peer);
    // gossipsub passes on and counts its own messages, so this is only for those that came over a link.
    if (verdict === 'accept') this.#options.onTrue(message);
    if (verdict === 'reject') this.#options.onLie(peer);
  }
}
