import { Gate } from '../../common/runtime/gate.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { messageOf, type Host } from './host.ts';
import type { Head, Mark } from './log-store.ts';
import type { RecordSink } from './logged-database.ts';
import type { SealedRecord } from './record.ts';
import type { WorkingCopy } from './working-copy.ts';

/** The lease is divided into so many ticks. An idle leader beats after `BEAT_TICKS`, and gives up at `PATIENCE_TICKS`. */
const LEASE_TICKS = 25;
const BEAT_TICKS = 5;
const PATIENCE_TICKS = 20;
const MAX_APPEND_BYTES = 4 * 1_024 * 1_024;

export const RELEASED = 'this daemon has released the lease';

/** An acknowledged claim. */
export interface Tenure extends Pick<Head, 'epoch' | 'writer' | 'tip'> {
  readonly history: string;
}

/**
 * Appends a leader's records to the log, and opens the gate as they are acknowledged. One append is under way at a time,
 * while turns fill the next.
 */
export class Appender implements RecordSink {
  readonly gate = new Gate();
  acknowledged: Mark;
  /** The log counts as doubted until it holds this record. */
  doubtedUntil = 0;
  readonly #host: Host;
  readonly #copy: WorkingCopy;
  readonly #tenure: Tenure;
  readonly #end = new AbortController();
  /** The log's last record as far as the leader knows, and the records after it. */
  #base: Mark;
  #queue: SealedRecord[];
  #levelAtMs: number;
  #silentTicks = 0;
  #lease: Head['lease'] = 'held';
  #problem = 'PostgreSQL does not answer, or waits for its replica';
  #wake = (): void => {};

  constructor(host: Host, copy: WorkingCopy, tenure: Tenure) {
    this.#host = host;
    this.#copy = copy;
    this.#tenure = tenure;
    this.#base = this.acknowledged = tenure.tip;
    this.#queue = copy.recordsAfter(tenure.tip, host) ?? [];
    this.#levelAtMs = host.clock.now();
    this.gate.wrote(copy.tip.position);
    this.gate.acknowledge(tenure.tip.position);
  }

  /** Aborted, with a sentence as the reason, when nothing more can leave the node. */
  get ended(): AbortSignal {
    return this.#end.signal;
  }

  get lagMs(): number {
    return this.#queue.length === 0 ? 0 : Math.max(0, this.#host.clock.now() - this.#levelAtMs);
  }

  add(record: SealedRecord): void {
    if (this.#queue.push(record) === 1) this.#levelAtMs = this.#host.clock.now();
    this.gate.wrote(record.position);
    this.#wake();
  }

  /** Appends what is left, and frees the lease with it. Only outputs that wait already can still leave. */
  release(): void {
    this.gate.wrote(Infinity);
    this.#lease = 'free';
    this.#wake();
  }

  /** Resolves when `ended` is aborted. Rejects with what an output of the node has thrown. */
  async run(): Promise<void> {
    const ended = new Promise((resolve) => this.ended.addEventListener('abort', resolve));
    try {
      await Promise.race([this.#appendAll(), this.#count(), ended]);
    } finally {
      this.#stop(RELEASED);
    }
  }

  async #appendAll(): Promise<void> {
    const { store, clock, leaseMs } = this.#host;
    const { epoch, writer, history } = this.#tenure;
    while (!this.ended.aborted) {
      let bytes = 0;
      const excess = this.#queue.findIndex(
        (record, index) => (bytes += record.bytes.length) > MAX_APPEND_BYTES && index,
      );
      const batch = this.#queue.slice(0, excess === -1 ? undefined : excess);
      const { position, hash } = batch.at(-1) ?? this.#base;
      const tip = { position, hash };
      const lease = excess === -1 ? this.#lease : 'held';
      const startMs = clock.now();
      const isAcknowledged = await store
        .append({
          epoch,
          writer,
          history,
          lease,
          tip,
          after: this.#base,
          records: batch.map((record) => record.bytes),
          acknowledged: this.acknowledged.position <= position ? this.acknowledged : tip,
          isDoubted: position < this.doubtedUntil,
        })
        .catch((error: unknown) => this.#failed(error));
      if (this.ended.aborted) return;
      if (isAcknowledged) {
        this.#queue.splice(0, batch.length);
        this.#base = tip;
        if (position >= this.acknowledged.position) this.acknowledged = tip;
        this.#silentTicks = 0;
        this.#levelAtMs = startMs;
        this.gate.acknowledge(position);
        if (lease === 'free') return;
        if (this.#queue.length === 0 && this.#lease === 'held') await new Promise<void>((wake) => (this.#wake = wake));
      } else {
        await this.#findBase().catch((error: unknown) => this.#failed(error));
        await sleep(clock, leaseMs / LEASE_TICKS / 2, this.ended);
      }
    }
  }

  /**
   * Finds out where the log ends after an append that failed. A record that is found there may not be replicated, so
   * the gate waits for the next append, even if that has no records.
   */
  async #findBase(): Promise<void> {
    const { head, history, unsafe } = await this.#host.store.look();
    if (this.ended.aborted) return;
    if (unsafe !== undefined) return this.#stop(unsafe);
    if (head?.rollback) return this.#stop(`${head.rollback.machine} has found that the log was rolled back`);
    if (head !== undefined && head.epoch > this.#tenure.epoch) return this.#stop(`${head.leader} has taken over`);
    const isOwn = head?.writer === this.#tenure.writer && history === this.#tenure.history;
    const records = isOwn ? this.#copy.recordsAfter(head.tip, this.#host) : undefined;
    if (head === undefined || records === undefined)
      return this.#stop('PostgreSQL has promoted a replica, or restored a backup');
    this.#base = head.tip;
    this.#queue = records;
  }

  /** Counts ticks and not time, so that the node's own long turn does not look like a silent server. */
  async #count(): Promise<void> {
    const { clock, leaseMs } = this.#host;
    while (!this.ended.aborted) {
      await sleep(clock, leaseMs / LEASE_TICKS, this.ended);
      this.#silentTicks += 1;
      if (this.#silentTicks >= BEAT_TICKS) this.#wake();
      if (this.#silentTicks >= PATIENCE_TICKS) this.#stop(this.#problem);
    }
  }

  #failed(error: unknown): false {
    this.#problem = messageOf(error);
    return false;
  }

  #stop(reason: string): void {
    this.gate.close();
    this.#end.abort(reason);
    this.#wake();
  }
}
