import { digestOf } from './dump.ts';
import { messageOf, unlessAborted, type Host } from './host.ts';
import { isSameMark, LogError, type Head, type Mark } from './log-store.ts';
import { openRecord, recordAt, replay } from './record.ts';
import { restoreSnapshot, type Progress } from './snapshots.ts';
import { WorkingCopy } from './working-copy.ts';

/** `level`: the working copy holds the whole log, and at most records of its own beyond that. */
export type Standing = 'level' | 'behind' | { readonly refusal: string };

export const REPLACE =
  'stop all daemons, and run `runnel move-to-postgres --replace` on the machine that knows the highest acknowledged record';

/** Brings a machine's working copy up to the log, and finds out when the two do not fit. */
export class Follower {
  readonly #host: Host;
  readonly #onProgress: Progress | undefined;
  /** This machine's own digest at the last place where the leader made a snapshot. */
  #digest: (Mark & { readonly digest: string }) | undefined;
  #digesting = new AbortController();
  /** The working copy was restored from this snapshot because of a difference. `problem` is set at a second one. */
  #repair: { readonly snapshotId: string; readonly problem?: string } | undefined;

  constructor(host: Host, onProgress?: Progress) {
    this.#host = host;
    this.#onProgress = onProgress;
  }

  get copy(): WorkingCopy | undefined {
    const { database } = this.#host.folder;
    return database && WorkingCopy.of(database);
  }

  /** Does one step toward the head. Rejects if the server or the disk fails. */
  async step(head: Head, signal: AbortSignal): Promise<Standing> {
    const repair = this.#repair?.snapshotId === head.snapshot.id ? this.#repair : undefined;
    if (repair?.problem !== undefined) return { refusal: repair.problem };
    try {
      return await this.#step(head, signal);
    } catch (error) {
      if (!(error instanceof LogError) || error.code !== 'log_damaged') throw error;
      const problem = `the log does not give the leader's tables: ${error.message}`;
      this.#host.logger.error(problem);
      // Until a restore succeeds, the same difference shows again, so nothing is lost if this one fails.
      if (repair === undefined) await this.#restore(head, signal).catch(rethrowUnlessDamaged);
      this.#repair = { snapshotId: head.snapshot.id, ...(repair && { problem }) };
      return 'behind';
    }
  }

  /** Ends work in the background. */
  stop(): void {
    this.#digesting.abort();
  }

  /** Tells whether the log lacks a record that this machine knows to be acknowledged. */
  async isRolledBack(copy: WorkingCopy, head: Head): Promise<boolean> {
    const { acknowledged } = copy;
    if (acknowledged.position >= head.tip.position) return !isSameMark(acknowledged, head.tip);
    // A record that is pruned lies behind a snapshot.
    const hash = await this.#host.store.hashAt(acknowledged.position);
    return hash !== undefined && hash !== acknowledged.hash;
  }

  async #step(head: Head, signal: AbortSignal): Promise<Standing> {
    const { store } = this.#host;
    const { copy } = this;
    if (copy === undefined) return this.#restore(head, signal);
    const { tip } = copy;
    if (this.#digest !== undefined && isSameMark(this.#digest, head.snapshot)) {
      if (this.#digest.digest !== head.snapshot.digest)
        throw new LogError('log_damaged', `the tables differ at record ${head.snapshot.position}`);
    }
    if (isSameMark(tip, head.tip)) {
      if (head.acknowledged.position > copy.acknowledged.position) copy.moveTo(tip, head.acknowledged);
      return 'level';
    }
    if (copy.isWriter(head.writer) && copy.recordsAfter(head.tip, this.#host) !== undefined) return 'level';
    if (tip.position < head.tip.position) {
      const records = await unlessAborted(store.recordsAfter(tip.position), signal);
      // Records that came after the look belong to a head that nobody has judged.
      if (this.#apply(copy, records.slice(0, head.tip.position - tip.position), head))
        return isSameMark(copy.tip, head.tip) ? 'level' : 'behind';
      if ((await store.hashAt(tip.position)) === tip.hash)
        throw new LogError('log_damaged', `record ${tip.position + 1} is missing or altered`);
    }
    if (!(await this.isRolledBack(copy, head))) return this.#restore(head, signal);
    const lack = `it lacks record ${copy.acknowledged.position}, which PostgreSQL had acknowledged`;
    return { refusal: `the log was rolled back: ${lack}; ${REPLACE}` };
  }

  /** Applies the records that follow the working copy, up to the place of a snapshot. Returns false if none does. */
  #apply(copy: WorkingCopy, records: readonly Uint8Array[], head: Head): boolean {
    const before = copy.tip;
    let tip = before;
    const isAtSnapshot = copy.database.transaction(() => {
      let isEmpty = false;
      for (const bytes of records) {
        const statements = openRecord(this.#host, bytes, tip);
        if (statements === undefined) break;
        replay(copy.database, statements);
        tip = recordAt(tip.position + 1, bytes);
        if ((isEmpty = statements.length === 0)) break;
      }
      const acknowledged = head.acknowledged.position < tip.position ? head.acknowledged : tip;
      if (tip !== before)
        copy.followed(tip, acknowledged.position > copy.acknowledged.position ? acknowledged : copy.acknowledged);
      return isEmpty;
    });
    if (isAtSnapshot && tip.position >= head.snapshot.position) this.#takeDigest(copy.tip);
    return tip !== before;
  }

  #takeDigest(mark: Mark): void {
    this.stop();
    const { signal } = (this.#digesting = new AbortController());
    const frozen = this.#host.folder.freeze();
    digestOf(frozen, signal)
      .finally(() => frozen.close())
      .then(
        (digest) => (this.#digest = { ...mark, digest }),
        (error: unknown) =>
          signal.aborted || this.#host.logger.warn(`the tables were not checked: ${messageOf(error)}`),
      );
  }

  async #restore({ snapshot }: Head, signal: AbortSignal): Promise<Standing> {
    this.#host.logger.info({ position: snapshot.position, bytes: snapshot.bytes }, "restoring the log's snapshot");
    const scratch = await restoreSnapshot(this.#host, snapshot, signal, this.#onProgress);
    WorkingCopy.begin(scratch.database, snapshot);
    this.stop();
    this.#digest = undefined;
    scratch.adopt();
    return 'behind';
  }
}

function rethrowUnlessDamaged(error: unknown): void {
  if (!(error instanceof LogError) || error.code !== 'log_damaged') throw error;
}
