/**
 * A count of queued messages, and their total size. When a `Load` is used as a limit, reaching either of the two values
 * is enough to hit that limit.
 */
interface Load {
  messages: number;
  bytes: number;
}

const MIB = 1024 * 1024;

/**
 * The limits on peer messages that are waiting to be processed:
 * - `each` is the limit for a single peer. It allows as many messages as fit into one turn.
 * - `kept` is the combined limit for the pool of all peers that have a channel with us.
 * - `strangers` is the combined limit for the pool of all peers without a channel. This whole pool gets no more than a
 *   single peer does, because one attacker can create any number of node ids for free.
 */
export const SHARES = {
  each: { messages: 256, bytes: MIB },
  kept: { messages: 2_048, bytes: 8 * MIB },
  strangers: { messages: 256, bytes: MIB },
} as const satisfies Record<string, Load>;

interface Share extends Load {
  /** The total of queued messages and bytes across all peers in this peer's pool (see `SHARES`). */
  readonly sum: Load;
  readonly sumLimit: Load;
  emptied?: { readonly promise: Promise<void>; readonly resolve: () => void };
}

const reaches = (load: Load, limit: Load): boolean => load.messages >= limit.messages || load.bytes >= limit.bytes;

/**
 * Counts each peer's queued messages, and decides when to stop reading from a peer. There is a limit for each peer, and
 * a combined limit for each pool of peers (see `SHARES`).
 *
 * We resume reading from a peer as soon as that peer's own messages are processed, even if its pool is still full.
 * Every peer can therefore always send one message at a time. As a result, a pool can exceed its limit, but by at most
 * one message per peer.
 */
export class Shares<Peer> {
  readonly #isKept: (peer: Peer) => boolean;
  readonly #shares = new Map<Peer, Share>();
  readonly #kept: Load = { messages: 0, bytes: 0 };
  readonly #strangers: Load = { messages: 0, bytes: 0 };

  /**
   * `isKept` must return true if we have a channel with the peer. The result decides whether the peer's messages count
   * towards the limit `SHARES.kept` or `SHARES.strangers`. We call `isKept` each time the peer's queue goes from empty
   * to non-empty.
   */
  constructor(isKept: (peer: Peer) => boolean) {
    this.#isKept = isKept;
  }

  get isEmpty(): boolean {
    return this.#shares.size === 0;
  }

  add(peer: Peer, bytes: number): void {
    count(this.#shares.get(peer) ?? this.#open(peer), 1, bytes);
  }

  /** Stops counting one of the peer's queued messages. This undoes one call of `add`. */
  remove(peer: Peer, bytes: number): void {
    const share = this.#shares.get(peer);
    if (share === undefined) return;
    count(share, -1, -bytes);
    if (share.messages === 0) this.#close(peer, share);
  }

  /** Resets every peer's number of queued messages and bytes to zero. */
  clear(): void {
    for (const [peer, share] of this.#shares) {
      count(share, -share.messages, -share.bytes);
      this.#close(peer, share);
    }
  }

  /**
   * Tells the caller whether to pause reading from `peer`. If a limit on queued messages has been reached, returns a
   * promise that resolves when the peer's queue is empty. Returns undefined if the caller may keep reading.
   */
  waitFor(peer: Peer): Promise<void> | undefined {
    const share = this.#shares.get(peer);
    if (share === undefined || !(reaches(share, SHARES.each) || reaches(share.sum, share.sumLimit))) return undefined;
    if (share.emptied === undefined) {
      let resolve = (): void => {};
      const promise = new Promise<void>((settle) => (resolve = settle));
      share.emptied = { promise, resolve };
    }
    return share.emptied.promise;
  }

  #open(peer: Peer): Share {
    const share: Share = this.#isKept(peer)
      ? { messages: 0, bytes: 0, sum: this.#kept, sumLimit: SHARES.kept }
      : { messages: 0, bytes: 0, sum: this.#strangers, sumLimit: SHARES.strangers };
    this.#shares.set(peer, share);
    return share;
  }

  #close(peer: Peer, share: Share): void {
    this.#shares.delete(peer);
    share.emptied?.resolve();
  }
}

function count(share: Share, messages: number, bytes: number): void {
  share.messages += messages;
  share.bytes += bytes;
  share.sum.messages += messages;
  share.sum.bytes += bytes;
}
