import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Database } from '../../common/storage/database.ts';
import type { LogStore } from './log-store.ts';
import type { Secrets } from './record.ts';

/** An empty database beside the working copy. */
export interface Scratch {
  readonly database: Database;
  /** Makes it the folder's database. The former one is closed and set aside. */
  adopt(): void;
  discard(): void;
}

/** A database from which a snapshot is made, or in which one is tried. Each call but `close` waits for the one before. */
export interface Tables {
  /** Returns the next chunk of the dump, or undefined at its end. */
  nextChunk(): Promise<Uint8Array | undefined>;
  /** This and `replay` take encoded statements, and throw `TablesDifferError` if one ends otherwise than it did before. */
  restore(chunk: Uint8Array): Promise<void>;
  replay(records: readonly Uint8Array[]): Promise<void>;
  digest(): Promise<string>;
  close(): void;
}

/** Gives what `freeze` and `scratch` of a folder give, with the work in other threads. */
export interface Threads {
  frozen(): Tables;
  empty(): Tables;
}

/** The databases of a data folder. */
export interface CopyFolder {
  /** Undefined while the folder has none. */
  readonly database: Database | undefined;
  /** Returns the database as it is now, which later writes do not change. The caller closes it. */
  freeze(): Database;
  scratch(): Scratch;
  readonly threads?: Threads | undefined;
  /** Says what damage has been found in the database's file. */
  readonly damage?: string | undefined;
}

/** A machine needs these things to take part in a node's log. */
export interface Host extends Secrets {
  readonly name: string;
  readonly store: LogStore;
  readonly folder: CopyFolder;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>;
  /** A standby takes over after so long without a beat. No value is unsafe, but a short one takes over needlessly. */
  readonly leaseMs: number;
  /** No snapshot is made before the log has grown by this much (default 64 MB). */
  readonly snapshotAfterBytes?: number;
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Settles like `work`, but rejects with the signal's reason as soon as that is aborted. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
