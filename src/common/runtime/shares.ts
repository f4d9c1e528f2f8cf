/** A count of messages and their total size. A limit is reached when either value reaches it. */
interface Load {
  messages: number;
  bytes: number;
}

const MIB = 1024 * 1024;

/**
 * The limits on queued messages. One peer may queue as many as fit into a turn. Node ids are free to create, so all
 * peers without a channel together may queue only as much as a single peer. Peers with channels have a separate, larger
 * pool.
 */
export const SHARES = {
  each: { messages: 256, bytes: MIB },
  kept: { messages: 2_048, bytes: 8 * MIB },
  strangers: { messages: 256, bytes: MIB },
} as const satisfies Record<string, Load>;

interface Share extends Load {
  /** The total load of the pool that this peer belongs to. */
  readonly sum: Load;
  readonly sumLimit: Load;
  emptied?: { readonly promise: Promise<void>; readonly resolve: () => void };
}

const reaches = (load: Load, limit: Load): boolean => load.messages >= limit.messages || load.bytes >= limit.bytes;

/**
 * Counts each peer's queued messages, and decides when to apply backpressure to a peer.
 *
 * A peer waits only for its own messages to be processed. So even when its pool is full, each peer can send one message
 * at a time, and the pool exceeds its limit by at most one message per peer.
 */
export class Shares<Peer> {
  readonly #isKept: (peer: Peer) => boolean;
  readonly #shares = new Map<Peer, Share>();
  readonly #kept: Load = { messages: 0, bytes: 0 };
  readonly #strangers: Load = { messages: 0, bytes: 0 };

  /**
   * `isKept` returns true if the node has a channel with the peer. It is called when the peer's queue becomes
   * non-empty.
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

  /** Undoes one call of `add`. */
  remove(peer: Peer, bytes: number): void {
    const share = this.#shares.get(peer);
    if (share === undefined) return;
    count(share, -1, -bytes);
    if (share.messages === 0) this.#close(peer, share);
  }

  /** Undoes all calls of `add`. */
  clear(): void {
    for (const [peer, share] of this.#shares) {
      count(share, -share.messages, -share.bytes);
      this.#close(peer, share);
    }
  }

  /**
   * Returns undefined if the peer is within its limits. Otherwise returns a promise that resolves when its queue is
   * empty.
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
