import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { GossipLimits } from './limits.ts';

/** Says what a pause of a peer's link would hold up beside gossip: nothing, a channel, or HTLCs in flight. */
export type Stake = 'none' | 'channel' | 'htlcs';

/** Judges a message. The promise resolves when the next one may follow, and never rejects. */
export type Judge = (message: Uint8Array) => Promise<void>;

export interface DirectGossipOptions {
  readonly clock: Clock;
  readonly limits: GossipLimits;
  readonly stakeOf: (peer: NodeId) => Stake;
  /**
   * Counts one message against the peer's rate, which also counts its broadcasts. Returns false if the rate is used up.
   */
  readonly mayForward: (peer: NodeId) => boolean;
}

/** While so many messages of all peers wait, each peer may have only a few. */
const CROWDED = { strangers: { all: 4_096, each: 16 }, kept: { all: 32_768, each: 512 } };
/** A peer that has used up its rate gets its next turn after this time, and a paused link is looked at as often. */
const LOOK_MS = 250;

/** Holds the messages of one peer that are not judged yet. The first is being judged. */
interface Queue {
  readonly items: { readonly message: Uint8Array; readonly judge: Judge }[];
  /** Ends the pause of the link, if there is one. */
  pause?: { readonly promise: Promise<void>; readonly end: () => void } | undefined;
}

/**
 * Queues the gossip that peers send over their own links. Mesh peers send their policies for channels with us this way,
 * and Lightning peers send everything that they hear (BOLT 7). Broadcasts are counted and queued in `GossipTopic`
 * instead.
 *
 * The messages of each peer are judged one after the other, at the same rate as its broadcasts. The link of a peer
 * whose queue is full is paused, since it may never send a message again. Channel messages share that link. So a peer
 * with a channel has a long queue, and is never paused while HTLCs are in flight: only then are messages dropped.
 */
export class DirectGossip {
  readonly #options: DirectGossipOptions;
  readonly #queues = new Map<NodeId, Queue>();
  readonly #diverted = new Map<NodeId, Judge>();
  #waiting = 0;

  constructor(options: DirectGossipOptions) {
    this.#options = options;
  }

  /** Queues a message for its judge. Returns false if it is dropped. */
  hear(message: Uint8Array, peer: NodeId, judge: Judge): boolean {
    const { limits, stakeOf } = this.#options;
    const queue = this.#queues.get(peer) ?? { items: [] };
    if (message.length > limits.maxMessageBytes) return false;
    if (this.#isFull(peer, queue.items.length) && stakeOf(peer) === 'htlcs') return false;
    this.#waiting++;
    if (queue.items.push({ message, judge }) > 1) return true;
    this.#queues.set(peer, queue);
    queueMicrotask(() => void this.#work(peer, queue));
    return true;
  }

  /** Returns a promise if the peer's next message has to wait. */
  waitFor(peer: NodeId): Promise<void> | undefined {
    const { clock, stakeOf } = this.#options;
    const queue = this.#queues.get(peer);
    if (queue === undefined || !this.#isFull(peer, queue.items.length) || stakeOf(peer) === 'htlcs') return undefined;
    if (queue.pause !== undefined) return queue.pause.promise;
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      cancel();
      queue.pause = undefined;
      resolve();
    };
    // This node may offer an HTLC during the pause.
    const look = (): void => {
      if (stakeOf(peer) === 'htlcs') end();
      else cancel = clock.setTimer(LOOK_MS, look);
    };
    let cancel = clock.setTimer(LOOK_MS, look);
    queue.pause = { promise, end };
    return promise;
  }

  /** Gives the peer's messages to another judge, whatever the peer's rate is, until the returned function is called. */
  divert(peer: NodeId, judge: Judge): () => void {
    this.#diverted.set(peer, judge);
    return () => void (this.#diverted.get(peer) === judge && this.#diverted.delete(peer));
  }

  /** Drops the queued messages of a peer. */
  forget(peer: NodeId): void {
    const queue = this.#queues.get(peer);
    if (queue === undefined) return;
    this.#queues.delete(peer);
    this.#waiting -= queue.items.splice(0).length;
    queue.pause?.end();
  }

  /** Drops a long backlog, since each new connection would add to it. */
  peerDisconnected(peer: NodeId): void {
    if (this.#isFull(peer, 2 * (this.#queues.get(peer)?.items.length ?? 0))) this.forget(peer);
  }

  stop(): void {
    for (const peer of this.#queues.keys()) this.forget(peer);
  }

  #isFull(peer: NodeId, length: number): boolean {
    const { limits, stakeOf } = this.#options;
    if (length < Math.min(CROWDED.strangers.each, limits.maxDirectPerPeer)) return false;
    const [most, crowded] =
      stakeOf(peer) === 'none'
        ? [limits.maxDirectPerPeer, CROWDED.strangers]
        : [limits.maxDirectPerKeptPeer, CROWDED.kept];
    return length >= most || (this.#waiting >= crowded.all && length >= crowded.each);
  }

  async #work(peer: NodeId, queue: Queue): Promise<void> {
    const { clock, mayForward } = this.#options;
    for (let next = queue.items[0]; next !== undefined; next = queue.items[0]) {
      const judge = this.#diverted.get(peer) ?? (mayForward(peer) ? next.judge : undefined);
      if (judge === undefined) {
        await sleep(clock, LOOK_MS);
        continue;
      }
      await judge(next.message);
      if (queue.items.shift() !== undefined) this.#waiting--;
      // The link goes on when there is room for some messages, so that it is not paused again after each.
      if (queue.pause !== undefined && !this.#isFull(peer, (queue.items.length * 9) / 8)) queue.pause.end();
    }
    if (this.#queues.get(peer) === queue) this.#queues.delete(peer);
  }
}
