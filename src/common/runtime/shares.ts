/** A number of messages, and their size. A limit is reached by either of the two. */
interface Load {
  messages: number;
  bytes: number;
}

const MIB = 1024 * 1024;

/**
 * One peer may have as many messages as a turn takes. Node ids cost nothing, so all strangers together get no more than
 * one peer does, and nothing of the share of the peers with channels.
 */
export const SHARES = {
  each: { messages: 256, bytes: MIB },
  kept: { messages: 2_048, bytes: 8 * MIB },
  strangers: { messages: 256, bytes: MIB },
} as const satisfies Record<string, Load>;

interface Share extends Load {
  /** The sum that this peer counts towards. */
  readonly sum: Load;
  readonly sumLimit: Load;
  emptied?: { readonly promise: Promise<void>; readonly resolve: () => void };
}

const reaches = (load: Load, limit: Load): boolean => load.messages >= limit.messages || load.bytes >= limit.bytes;

/**
 * Counts the messages of each peer, and says which peer has to wait.
 *
 * A peer waits only for its own messages. So while a sum is full, each peer still gets one message through at a time,
 * and the sum is exceeded by at most one message for each peer.
 */
export class Shares<Peer> {
  readonly #isKept: (peer: Peer) => boolean;
  readonly #shares = new Map<Peer, Share>();
  readonly #kept: Load = { messages: 0, bytes: 0 };
  readonly #strangers: Load = { messages: 0, bytes: 0 };

  /** `isKept` says whether the node has a channel with the peer. It is asked for the first message of a series. */
  constructor(isKept: (peer: Peer) => boolean) {
    this.#isKept = isKept;
  }

  get isEmpty(): boolean {
    return this.#shares.size === 0;
  }

  add(peer: Peer, bytes: number): void {
    count(this.#shares.get(peer) ?? this.#open(peer), 1, bytes);
  }

  /** Takes back one call of `add`. */
  remove(peer: Peer, bytes: number): void {
    const share = this.#shares.get(peer);
    if (share === undefined) return;
    count(share, -1, -bytes);
    if (share.messages === 0) this.#close(peer, share);
  }

  /** Takes back all calls of `add`. */
  clear(): void {
    for (const [peer, share] of this.#shares) {
      count(share, -share.messages, -share.bytes);
      this.#close(peer, share);
    }
  }

  /** Returns undefined if the peer may go on. Otherwise the promise resolves once none of its messages counts. */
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
