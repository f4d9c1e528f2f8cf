import { dryRun, type SqlParameter } from '../../common/storage/database.ts';
import { RecordingDatabase } from '../../common/storage/recording-database.ts';
import type { Mark } from './log-store.ts';
import { sealRecord, type SealedRecord, type Secrets } from './record.ts';
import type { WorkingCopy } from './working-copy.ts';

/** Takes the records of a database. */
export interface RecordSink {
  readonly acknowledged: Mark;
  /** Called with each record, once the working copy has committed it. */
  add(record: SealedRecord): void;
}

/** The database of a leader. Each transaction that writes becomes a record, which the same transaction stores. */
export class LoggedDatabase extends RecordingDatabase {
  readonly #copy: WorkingCopy;
  readonly #secrets: Secrets;
  readonly #sink: RecordSink;
  #tip: Mark;
  #isClosed = false;

  constructor(copy: WorkingCopy, secrets: Secrets, sink: RecordSink) {
    super(copy.database);
    this.#copy = copy;
    this.#secrets = secrets;
    this.#sink = sink;
    this.#tip = copy.tip;
  }

  get tip(): Mark {
    return this.#tip;
  }

  transaction<T>(work: () => T): T {
    return this.#isClosed ? dryRun(this.inner, work) : this.#commit(work, false);
  }

  /** Writes a record without statements, which tells standbys that a snapshot is made here. */
  markSnapshot(): Mark {
    this.#commit(() => {}, true);
    return this.#tip;
  }

  /** The working copy stays open. Late writes of the stopped node are taken back, as if its process had ended. */
  close(): void {
    this.#isClosed = true;
  }

  /** The caller may use the memory of a blob again before its transaction ends. */
  protected kept(parameters: readonly SqlParameter[]): readonly SqlParameter[] {
    return parameters.map((value) => (value instanceof Uint8Array ? new Uint8Array(value) : value));
  }

  #commit<T>(work: () => T, mayBeEmpty: boolean): T {
    let record: SealedRecord | undefined;
    const result = this.recording(work, (statements) => {
      if (statements.length === 0 && !mayBeEmpty) return;
      record = sealRecord(this.#secrets, statements, this.#tip);
      this.#copy.wrote(record, this.#sink.acknowledged);
    });
    if (record !== undefined) {
      this.#tip = { position: record.position, hash: record.hash };
      this.#sink.add(record);
    }
    return result;
  }
}
