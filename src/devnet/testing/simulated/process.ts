import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { StorageError, type Database, type StorageErrorCode } from '../../../common/storage/database.ts';
import type { Network, NetworkHandlers } from '../../../lightning/network/network.ts';

/** Thrown into a process that has ended, where it would otherwise write on. */
export class ProcessEnded extends Error {}

/** A shared promise would keep each ended process that waits for it in memory, together with its whole simulation. */
const never = (): Promise<never> => new Promise(() => {});

/** A process tells its program of these events. */
export interface MeshProcessEvents {
  ended(): void;
  commitFailed(): void;
  /** Returns true if the process is to end, since SQLite has found its database damaged. */
  endsForDamage?(): boolean;
}

/**
 * Simulates one process of a node, by wrapping its clock, database, chain and network. Each time that something is about
 * to pass a wrapper to the world is an *effect boundary*, at which the process may end as by `kill -9`.
 * Whatever code still runs then has no effect any more: its writes are refused, its messages vanish, its promises stay
 * open and its timers are dead.
 */
export class MeshProcess {
  readonly #events: MeshProcessEvents;
  #alive = true;
  #sleptMs = 0;
  /** While the machine sleeps, this holds the timers that would have fired. */
  #parked: Set<() => void> | undefined;
  #boundaries = 0;
  #lastBoundary = Infinity;
  #commits = 0;
  #failingCommit = Infinity;
  #failure: StorageErrorCode = 'storage_full';

  constructor(events: MeshProcessEvents) {
    this.#events = events;
  }

  get isAlive(): boolean {
    return this.#alive;
  }

  /** Counts the effect boundaries that the process has come to, and its commits. */
  get progress(): { readonly boundaries: number; readonly commits: number } {
    return { boundaries: this.#boundaries, commits: this.#commits };
  }

  /** Ends at the `count`-th effect boundary from now on. */
  endAfter(count: number): void {
    this.#lastBoundary = this.#boundaries + count;
  }

  /**
   * The `count`-th commit from now on fails in that way: what it was to write is rolled back, and the process lives on.
   */
  failCommit(count: number, failure: StorageErrorCode): void {
    this.#failingCommit = this.#commits + count;
    this.#failure = failure;
  }

  /** Tells whether a commit was made to fail. */
  get hasFailedCommit(): boolean {
    return this.#commits >= this.#failingCommit;
  }

  end(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#events.ended();
  }

  /** Runs code of the node, which may end in the midst of it. */
  run(code: () => void): void {
    if (!this.#alive) return;
    try {
      code();
    } catch (error) {
      if (this.#alive) throw error;
    }
  }

  clock(clock: Clock): Clock {
    return {
      now: () => clock.now(),
      setTimer: (delayMs, callback) => {
        const dueAwakeMs = clock.now() + Math.max(0, delayMs) - this.#sleptMs;
        const setAgain = (): void => void (cancel = clock.setTimer(dueAwakeMs + this.#sleptMs - clock.now(), fire));
        const fire = (): void => {
          const parked = this.#parked?.add(setAgain);
          if (parked !== undefined) cancel = () => void parked.delete(setAgain);
          else if (this.#sleptMs > 0 && clock.now() < dueAwakeMs + this.#sleptMs) setAgain();
          else this.run(callback);
        };
        let cancel = clock.setTimer(delayMs, fire);
        return () => cancel();
      },
    };
  }

  /** Makes the timers stand still until the returned function is called. Each then has as long left as it has now. */
  sleep(clock: Clock): () => void {
    const [sinceMs, parked] = [clock.now(), (this.#parked = new Set<() => void>())];
    return () => {
      this.#sleptMs += clock.now() - sinceMs;
      this.#parked = undefined;
      for (const setAgain of parked) setAgain();
    };
  }

  /**
   * Everything but reading is refused once the process has ended; a commit and a write outside of transactions are
   * boundaries.
   */
  database(database: Database): Database {
    return {
      path: database.path,
      get inTransaction() {
        return database.inTransaction;
      },
      get: (sql, ...parameters) => database.get(sql, ...parameters),
      all: (sql, ...parameters) => database.all(sql, ...parameters),
      revisionOf: (tables) => database.revisionOf?.(tables),
      reading: (work) => database.reading(work),
      run: (sql, ...parameters) => {
        // A throw would reach code that a killed process never runs, such as XState's report of a listener's error.
        if (!database.inTransaction && !this.passes()) return { changes: 0 };
        return database.run(sql, ...parameters);
      },
      transaction: (work) => {
        if (!this.#alive) throw new ProcessEnded();
        try {
          return database.transaction(() => this.#committing(work));
        } catch (error) {
          const isDamage = error instanceof StorageError && error.code === 'storage_damaged';
          if (isDamage && this.#events.endsForDamage?.() === true) this.end();
          throw error;
        }
      },
      execute: (script) => database.execute(script),
      migrate: (component, migrations) => database.migrate(component, migrations),
      // The file outlives the process.
      close: () => {},
    };
  }

  /** A node makes a transaction of each single write, for its checksums. That must not throw either: see `database`. */
  muteWrites(database: Database): void {
    const run = database.run.bind(database);
    database.run = (sql, ...parameters) => {
      try {
        return run(sql, ...parameters);
      } catch (error) {
        if (error instanceof ProcessEnded && !database.inTransaction) return { changes: 0 };
        throw error;
      }
    };
  }

  rpc(rpc: ChainRpc): ChainRpc {
    return {
      call: (method, params) => {
        const isEffect = method === 'sendrawtransaction' || method === 'submitpackage';
        if (isEffect && !this.passes()) return never();
        return this.#promise(rpc.call(method, params));
      },
    };
  }

  network(network: Network): Network {
    return {
      nodeId: network.nodeId,
      start: (handlers) => this.#promise(network.start(this.#handlers(handlers))),
      stop: () => network.stop(),
      listenAddresses: () => network.listenAddresses(),
      connect: (nodeId, address) => (this.passes() ? this.#promise(network.connect(nodeId, address)) : never()),
      canDial: (nodeId) => this.#promise(network.canDial(nodeId)),
      disconnect: (nodeId, reason) => (this.passes() ? this.#promise(network.disconnect(nodeId, reason)) : never()),
      send: (nodeId, messages) => {
        if (this.passes()) network.send(nodeId, messages);
      },
      queuedBytes: (nodeId) => network.queuedBytes(nodeId),
      startGossip: (nodeId, sinceSeconds) => network.startGossip(nodeId, sinceSeconds),
      followGossip: (nodeId, sinceSeconds) => network.followGossip?.(nodeId, sinceSeconds),
      publishGossip: (message) => (this.passes() ? this.#promise(network.publishGossip(message)) : never()),
      tellGossip: (news) => {
        if (this.passes()) network.tellGossip(news);
      },
      distrustGossip: (nodeId) => network.distrustGossip(nodeId),
      isLightningPeer: (nodeId) => network.isLightningPeer(nodeId),
      requestSync: (nodeId, request) => network.requestSync(nodeId, request),
    };
  }

  #committing<T>(work: () => T): T {
    const result = work();
    this.#mustPass();
    this.#commits += 1;
    if (this.#commits !== this.#failingCommit) return result;
    this.#events.commitFailed();
    throw new StorageError(this.#failure, 'this commit was chosen to fail');
  }

  #handlers(handlers: NetworkHandlers): NetworkHandlers {
    return {
      onPeerConnected: (nodeId, info) => this.run(() => handlers.onPeerConnected(nodeId, info)),
      onPeerAddress: (nodeId, address) => this.run(() => handlers.onPeerAddress(nodeId, address)),
      onPeerDisconnected: (nodeId, reason) => this.run(() => handlers.onPeerDisconnected(nodeId, reason)),
      onMessage: (nodeId, message) => {
        let busy: void | Promise<void> = undefined;
        this.run(() => (busy = handlers.onMessage(nodeId, message)));
        return busy;
      },
      onGossip: (message, from) => (this.#alive ? this.#promise(handlers.onGossip(message, from)) : never()),
      onGossipDistrusted: (nodeId) => {
        let isKept = true;
        this.run(() => (isKept = handlers.onGossipDistrusted(nodeId)));
        return isKept;
      },
      isKept: (nodeId) => handlers.isKept(nodeId),
      onSyncRequest: (from, request) => handlers.onSyncRequest(from, request),
    };
  }

  #mustPass(): void {
    if (!this.passes()) throw new ProcessEnded();
  }

  /** Comes to an effect boundary. Returns false if the process has ended, or ends right here. */
  passes(): boolean {
    if (!this.#alive) return false;
    this.#boundaries += 1;
    if (this.#boundaries < this.#lastBoundary) return true;
    this.end();
    return false;
  }

  /** Passes a promise's outcome on, unless the process has ended by then. */
  async #promise<T>(promise: Promise<T>): Promise<T> {
    try {
      const value = await promise;
      return this.#alive ? value : await never();
    } catch (error) {
      if (this.#alive) throw error;
      return never();
    }
  }
}
