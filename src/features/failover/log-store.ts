/** Declares what a node needs of the server that keeps its log. `src/adapters/postgres` implements it. */
import { RunnelError } from '../../../protocols/errors.ts';

/** Names a record by its number and its hash in hex. The hash depends on every record before it. */
export interface Mark {
  readonly position: number;
  readonly hash: string;
}

export const isSameMark = (a: Mark, b: Mark): boolean => a.position === b.position && a.hash === b.hash;

/** Describes an encrypted copy of the whole database as it was at a record. */
export interface Snapshot extends Mark {
  readonly id: string;
  /** The hash of all tables. */
  readonly digest: string;
  readonly chunks: number;
  readonly bytes: number;
  /** The former snapshot and the records since give the same tables, so no damage of the leader's disk is in it. */
  readonly isChecked?: boolean;
}

/** Names an acknowledged record that the log has lost, and the machine that knows of it. */
export interface Rollback extends Mark {
  readonly machine: string;
}

/** The one row of a node that each write must find as it expects. */
export interface Head {
  /** Rises with each claim, and so shuts out all earlier leaders. */
  readonly epoch: number;
  /** Rises with each write of the leader, which thereby shows that it lives. */
  readonly beat: number;
  /** `free`: the last leader has stopped in order. `left`: the node has moved back to SQLite. */
  readonly lease: 'held' | 'free' | 'left';
  /** The random token of the last claim, by which a machine recognises its own. */
  readonly writer: string;
  /** The name of the last leader, for people. */
  readonly leader: string;
  readonly tip: Mark;
  /** The leader knew this record to be acknowledged. Later ones may be visible, and still not replicated. */
  readonly acknowledged: Mark;
  /** The log may be old, and no record says so yet. */
  readonly isDoubted: boolean;
  readonly snapshot: Snapshot;
  readonly bytesSinceSnapshot: number;
  /** A machine has found the log rolled back. Only one that can bring this record back may claim it. */
  readonly rollback?: Rollback | null | undefined;
}

/** What one look at the server shows. */
export interface LogView {
  readonly head: Head | undefined;
  /** Changes when a replica is promoted or a backup is restored, and stays when the server merely restarts. */
  readonly history: string;
  /** Changes also when the server restarts. */
  readonly run: string;
  /** Says why the server's commits are not safe, if so. */
  readonly unsafe: string | undefined;
  /** The standbys that have reported within the last seconds. */
  readonly standbys: readonly { readonly id: string; readonly name: string; readonly position: number }[];
}

export interface Claim extends Pick<Head, 'writer' | 'leader' | 'lease' | 'isDoubted'> {
  /** The claim succeeds only if the head has not changed since this look. */
  readonly seen: Head;
  readonly history: string;
}

export interface Append extends Pick<Head, 'epoch' | 'writer' | 'lease' | 'tip' | 'acknowledged' | 'isDoubted'> {
  readonly history: string;
  /** The append succeeds only if this is the log's last record, and epoch, writer and history are as given. */
  readonly after: Mark;
  readonly records: readonly Uint8Array[];
}

/**
 * Keeps the log of one node. A write that resolves with true is acknowledged: no failure of the server loses it, or
 * any write before it. One that resolves with false has changed nothing. After a rejection, either may be so.
 */
export interface LogStore {
  look(): Promise<LogView>;
  /** Raises the epoch by one, and clears `rollback`. */
  claim(claim: Claim): Promise<boolean>;
  /** Sets `rollback`, and shuts out the leader by raising the epoch, unless that has changed since the look. */
  noteRollback(seen: Head, rollback: Rollback): Promise<boolean>;
  append(append: Append): Promise<boolean>;
  /** Returns the next records in order: some megabytes at most, but at least one if there is any. */
  recordsAfter(position: number): Promise<Uint8Array[]>;
  /** Returns the hash of a record, or undefined if the log does not hold it. */
  hashAt(position: number): Promise<string | undefined>;
  putChunk(snapshotId: string, index: number, chunk: Uint8Array): Promise<void>;
  chunk(snapshotId: string, index: number): Promise<Uint8Array | undefined>;
  /** Makes this the log's snapshot, if `epoch` still leads. Deletes other snapshots, and records before the last one. */
  publish(snapshot: Snapshot, epoch: number): Promise<boolean>;
  /** Begins the log with a snapshot and a free lease, if its head is still `replaced`. Deletes all that it held. */
  begin(
    start: Pick<Head, 'snapshot' | 'writer' | 'leader' | 'isDoubted'>,
    replaced: Head | undefined,
  ): Promise<boolean>;
  /** Tells the leader how far a standby has come, or that it is gone. */
  report(standby: { readonly id: string; readonly name: string; readonly position: number | undefined }): Promise<void>;
}

/**
 * - `postgres_unreachable`: no answer came, so it may help to try again
 * - `postgres_refused`: the login, the database or the rights are wrong
 * - `postgres_unsafe`: the server's settings let it lose commits
 * - `log_damaged`: a record or a snapshot cannot be read, or does not give the tables that the leader had
 * - `log_conflict`: the data folder and the log do not belong together in the way that a command needs
 */
export type LogErrorCode =
  | 'postgres_unreachable'
  | 'postgres_refused'
  | 'postgres_unsafe'
  | 'log_damaged'
  | 'log_conflict';

export class LogError extends RunnelError {
  declare readonly code: LogErrorCode;

  constructor(code: LogErrorCode, message: string, options?: ErrorOptions) {
    super(code, message, {}, options);
  }
}

/** The log can be read, but a database does not hold what it says. So that database or the leader's is damaged. */
export class TablesDifferError extends LogError {
  constructor(message: string) {
    super('log_damaged', message);
  }
}

export const isLogDamaged = (error: unknown): error is LogError =>
  error instanceof LogError && error.code === 'log_damaged';
