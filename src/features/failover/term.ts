import type { Gate } from '../../common/runtime/gate.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Database } from '../../common/storage/database.ts';
import { UnverifiedStore } from '../../lightning/channels/unverified-store.ts';
import { notReplayed } from './advice.ts';
import { Appender, RELEASED, type Tenure } from './appender.ts';
import { messageOf, unlessAborted, type Host } from './host.ts';
import { isLogDamaged, TablesDifferError, type Head, type LogView, type Snapshot } from './log-store.ts';
import { LoggedDatabase } from './logged-database.ts';
import { digestByLog, makeSnapshot } from './snapshots.ts';
import { frozenTables } from './tables.ts';
import type { WorkingCopy } from './working-copy.ts';

const SNAPSHOT_AFTER_BYTES = 64 * 1_024 * 1_024;
/** The log also grows to this many times the last snapshot, so that snapshots cost a fixed share of each payment. */
const SNAPSHOT_GROWTH = 4;
const SNAPSHOT_RETRY_MS = 60_000;
const LOOK_INTERVAL_MS = 1_000;

/** A node runs on these for as long as its machine leads. */
export interface Lead {
  readonly database: Database;
  readonly gate: Gate;
  /** Aborted when the node has to stop. */
  readonly signal: AbortSignal;
}

/** Starts a node, stops it when the signal is aborted, and resolves then. Rejects if the node fails. */
export type RunNode = (lead: Lead) => Promise<void>;

/** The time from a machine's claim until it no longer leads. */
export class Term {
  /** Says that the log cannot be replayed, so that this machine has the only current tables. */
  problem: string | undefined;
  readonly #host: Host;
  readonly #copy: WorkingCopy;
  readonly #epoch: number;
  readonly #appender: Appender;
  readonly #database: LoggedDatabase;
  readonly #over = new AbortController();
  #snapshotting: Promise<void> | undefined;

  constructor(host: Host, copy: WorkingCopy, tenure: Tenure, isDoubted: boolean) {
    this.#host = host;
    this.#copy = copy;
    this.#epoch = tenure.epoch;
    this.#appender = new Appender(host, copy, tenure);
    this.#database = new LoggedDatabase(copy, host, this.#appender);
    if (!isDoubted) return;
    new UnverifiedStore(this.#database).markAllUnverified();
    this.#appender.doubtedUntil = this.#database.tip.position;
  }

  get lag(): Record<'position' | 'acknowledged' | 'lagRecords' | 'lagMs', number> {
    const [{ position }, { position: acknowledged }] = [this.#database.tip, this.#appender.acknowledged];
    return { position, acknowledged, lagRecords: position - acknowledged, lagMs: this.#appender.lagMs };
  }

  /** Has the node stop in order, and then frees the lease. */
  resign(): void {
    this.#over.abort();
  }

  /** Runs the node, and resolves with the problem that ended the term, if any. Rejects if the node fails. */
  async run(runNode: RunNode, onLook: (view: LogView) => void): Promise<string | undefined> {
    const appender = this.#appender;
    appender.ended.addEventListener('abort', () => this.#over.abort());
    const appending = appender.run();
    const lead = { database: this.#database, gate: appender.gate, signal: this.#over.signal };
    const running = runNode(lead).finally(() => {
      this.#over.abort();
      this.#database.close();
      appender.release();
    });
    void this.#watch(onLook);
    await Promise.allSettled([running, appending]);
    await this.#snapshotting;
    await Promise.all([running, appending]);
    this.#copy.moveTo(this.#database.tip, appender.acknowledged);
    return appender.ended.reason === RELEASED ? undefined : String(appender.ended.reason);
  }

  async #watch(onLook: (view: LogView) => void): Promise<void> {
    const { store, clock, snapshotAfterBytes = SNAPSHOT_AFTER_BYTES } = this.#host;
    const { signal } = this.#over;
    const isDue = ({ epoch, bytesSinceSnapshot, snapshot }: Head): boolean =>
      epoch === this.#epoch && bytesSinceSnapshot >= Math.max(snapshotAfterBytes, SNAPSHOT_GROWTH * snapshot.bytes);
    while (!signal.aborted) {
      const isIdle = this.#snapshotting === undefined && this.problem === undefined;
      // The appender notices a server that fails.
      const view = await store.look().catch(() => undefined);
      if (signal.aborted) return;
      if (view !== undefined) onLook(view);
      if (isIdle && view?.head !== undefined && isDue(view.head))
        this.#snapshotting = this.#snapshot(view.head.snapshot).finally(() => (this.#snapshotting = undefined));
      await sleep(clock, LOOK_INTERVAL_MS, signal);
    }
  }

  /** Publishes this machine's tables in place of the former snapshot, unless the log shows that they are damaged. */
  async #snapshot(former: Snapshot): Promise<void> {
    const { store, folder, logger, clock } = this.#host;
    const { signal } = this.#over;
    try {
      const mark = this.#database.markSnapshot();
      const snapshot = await makeSnapshot(this.#host, frozenTables(folder), mark, signal);
      await unlessAborted(this.#appender.gate.passed(), signal);
      const digest = await digestByLog(this.#host, former, mark, signal).catch((error: unknown) => {
        if (!isLogDamaged(error) || error instanceof TablesDifferError) throw error;
        // Only a new snapshot repairs a log that cannot be read.
        logger.error(`the new snapshot cannot be checked, since PostgreSQL has damaged the log: ${error.message}`);
      });
      const isChecked = digest !== undefined;
      if (isChecked && digest !== snapshot.digest) {
        logger.error("this machine's tables do not match the log, so it steps down as leader and restores them");
        this.#copy.note('damaged');
        return this.resign();
      }
      if (await unlessAborted(store.publish({ ...snapshot, isChecked }, this.#epoch), signal))
        logger.info({ position: mark.position, bytes: snapshot.bytes }, 'made a snapshot, and pruned the log');
    } catch (error) {
      if (error instanceof TablesDifferError) this.problem = notReplayed(error.message);
      if (!signal.aborted) logger.warn(`no snapshot could be made, so the log grows: ${messageOf(error)}`);
      await sleep(clock, SNAPSHOT_RETRY_MS, signal);
    }
  }
}
