/** A model of PostgreSQL with a synchronous replica, for the simulation. It passes the same compliance suite. */
import { isSameMark, LogError, type Head, type LogStore } from '../../../src/features/failover/log-store.ts';
import { recordAt } from '../../../src/features/failover/record.ts';

interface Tables {
  head: Head | undefined;
  readonly records: Map<number, Uint8Array>;
  readonly chunks: Map<string, Uint8Array>;
}

export const unreachable = (why: string): LogError => new LogError('postgres_unreachable', why);

export class MemoryLog implements LogStore {
  /** Without the fence, an append succeeds whoever makes it. The tests must fail then. */
  isFenced = true;
  isDown = false;
  #tables: Tables = { head: undefined, records: new Map(), chunks: new Map() };
  /** What the replica has while it is away. */
  #replica: Tables | undefined;
  #history = 1;
  #starts = 1;
  readonly #standbys = new Map<string, { id: string; name: string; position: number; atMs: number }>();
  readonly #now: () => number;

  constructor(now: () => number = Date.now) {
    this.#now = now;
  }

  get head(): Head | undefined {
    return this.#tables.head;
  }

  get numRecords(): number {
    return this.#tables.records.size;
  }

  /** Lets a test damage a record. */
  record(position: number): Uint8Array {
    return this.#tables.records.get(position)!;
  }

  backup(): Tables {
    const { head, records, chunks } = this.#tables;
    return { head, records: new Map(records), chunks: new Map(chunks) };
  }

  /** A copy of the server's files keeps its timeline, and so cannot be told from a restart. */
  restore(backup: Tables, { isCopyOfFiles = false } = {}): void {
    this.#tables = backup;
    this.#replica = undefined;
    if (!isCopyOfFiles) this.#history += 1;
    this.restart();
  }

  restart(): void {
    this.#starts += 1;
    this.isDown = false;
  }

  /** From now on each commit is visible, and its wait for the replica is cancelled. */
  loseReplica(): void {
    this.#replica ??= this.backup();
  }

  regainReplica(): void {
    this.#replica = undefined;
  }

  promote(): void {
    this.restore(this.#replica ?? this.#tables);
  }

  async look() {
    const standbys = [...this.#standbys.values()].filter(({ atMs }) => atMs > this.#now() - 5_000);
    return {
      head: this.head,
      history: String(this.#history),
      run: `${this.#history} ${this.#starts}`,
      unsafe: undefined,
      standbys: standbys.map(({ id, name, position }) => ({ id, name, position })),
    };
  }

  claim: LogStore['claim'] = async ({ seen, history, ...claim }) => {
    const { head } = this;
    if (head?.epoch !== seen.epoch || head.beat !== seen.beat || head.tip.hash !== seen.tip.hash) return false;
    if (history !== String(this.#history)) return false;
    return this.#commit({ ...head, ...claim, epoch: head.epoch + 1, beat: head.beat + 1, rollback: undefined });
  };

  noteRollback: LogStore['noteRollback'] = async ({ epoch, writer }, rollback) => {
    const { head } = this;
    return head?.epoch === epoch && head.writer === writer && this.#commit({ ...head, epoch: epoch + 1, rollback });
  };

  append: LogStore['append'] = async ({ epoch, writer, history, after, records, ...next }) => {
    const head = this.head!;
    const isOwn = head.epoch === epoch && head.writer === writer && history === String(this.#history);
    if (this.isFenced && !(isOwn && isSameMark(head.tip, after))) return false;
    for (const [index, record] of records.entries())
      this.#tables.records.set(after.position + index + 1, record.slice());
    const bytesSinceSnapshot = records.reduce((sum, { length }) => sum + length, head.bytesSinceSnapshot);
    return this.#commit({ ...head, ...next, beat: head.beat + 1, bytesSinceSnapshot });
  };

  async recordsAfter(position: number) {
    return Array.from({ length: 50 }, (_, index) => this.#tables.records.get(position + 1 + index) ?? []).flatMap(
      (record) => (record instanceof Uint8Array ? [record] : []),
    );
  }

  async hashAt(position: number) {
    const record = this.#tables.records.get(position);
    if (record !== undefined) return recordAt(position, record).hash;
    return this.head?.snapshot.position === position ? this.head.snapshot.hash : undefined;
  }

  async putChunk(id: string, index: number, chunk: Uint8Array) {
    this.#tables.chunks.set(`${id} ${index}`, chunk);
    this.#commit(this.head);
  }

  async chunk(id: string, index: number) {
    return this.#tables.chunks.get(`${id} ${index}`);
  }

  publish: LogStore['publish'] = async (snapshot, epoch) => {
    const { head } = this;
    if (head?.epoch !== epoch) return false;
    this.#prune(snapshot.id, head.snapshot.position);
    return this.#commit({ ...head, snapshot, bytesSinceSnapshot: 0 });
  };

  begin: LogStore['begin'] = async (start, replaced) => {
    const { head } = this;
    if (head !== undefined && (head.epoch !== replaced?.epoch || head.beat !== replaced.beat)) return false;
    const tip = { position: start.snapshot.position, hash: start.snapshot.hash };
    const counts = { epoch: (replaced?.epoch ?? -1) + 1, beat: head?.beat ?? 0, bytesSinceSnapshot: 0 };
    this.#prune(start.snapshot.id, Infinity);
    return this.#commit({ ...start, ...counts, lease: 'free', tip, acknowledged: tip });
  };

  report: LogStore['report'] = async ({ id, name, position }) => {
    if (position === undefined) this.#standbys.delete(id);
    else this.#standbys.set(id, { id, name, position, atMs: this.#now() });
    this.#commit(this.head);
  };

  #prune(snapshotId: string, before: number): void {
    const { records, chunks } = this.#tables;
    for (const position of records.keys()) if (position < before) records.delete(position);
    for (const key of chunks.keys()) if (!key.startsWith(snapshotId)) chunks.delete(key);
  }

  #commit(head: Head | undefined): true {
    this.#tables.head = head;
    if (this.#replica !== undefined) throw unreachable('canceling wait for synchronous replication');
    return true;
  }
}
