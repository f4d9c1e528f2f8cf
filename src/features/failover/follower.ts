import { DISPUTED, notReplayed, rebuilt, rolledBack } from './advice.ts';
import { messageOf, unlessAborted, type Host } from './host.ts';
import {
  isLogDamaged,
  isSameMark,
  LogError,
  TablesDifferError,
  type Head,
  type Mark,
  type Rollback,
} from './log-store.ts';
import { openRecord, recordAt, replay } from './record.ts';
import { restoreSnapshot, type Progress } from './snapshots.ts';
import { frozenTables } from './tables.ts';
import { notedAt, WorkingCopy } from './working-copy.ts';

/** `level`: the working copy holds the whole log, and at most records of its own beyond that. */
export type Standing = 'level' | 'behind' | Refusal;

export interface Refusal {
  readonly refusal: string;
  /** This machine knows of a record that the log has lost. */
  readonly rollback?: Rollback;
}

/** Brings a machine's working copy up to the log, and finds out when the two do not fit. */
export class Follower {
  /** Says that this machine's tables were damaged, and restored. It stays, since the disk may do that again. */
  repaired: string | undefined;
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
      const standing = await this.#step(head, signal);
      const lost = standing === 'level' ? await this.#lostRecord(head) : undefined;
      if (lost === undefined) return standing;
      const own = this.copy?.recordsAfter(head.tip, this.#host) ?? [];
      return own.some((record) => isSameMark(record, lost)) ? standing : { refusal: rolledBack(lost) };
    } catch (error) {
      if (!isLogDamaged(error)) throw error;
      const { copy } = this;
      // A later snapshot that nobody has checked would bring the very damage that made the statement differ.
      const isSuspect = head.snapshot.isChecked !== true && head.snapshot.position > (copy?.tip.position ?? Infinity);
      if (error instanceof TablesDifferError && isSuspect) copy?.note('disputed');
      const kept = await this.#reasonToKeep(head);
      if (kept !== undefined) return kept;
      const problem = notReplayed(error.message);
      this.#host.logger.error(`the log does not match this machine's tables: ${error.message}`);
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

  /** Returns the record that this machine knows to be acknowledged, if the log lacks it. */
  async rollbackOf({ acknowledged }: WorkingCopy, head: Head): Promise<Rollback | undefined> {
    const rollback = { ...acknowledged, machine: this.#host.name };
    if (acknowledged.position >= head.tip.position) return isSameMark(acknowledged, head.tip) ? undefined : rollback;
    // A record that is pruned lies behind a snapshot.
    const hash = await this.#host.store.hashAt(acknowledged.position);
    return hash === undefined || hash === acknowledged.hash ? undefined : rollback;
  }

  /** Returns the record that some machine has missed in the log, unless a leader has appended it again. */
  async #lostRecord({ rollback }: Head): Promise<Rollback | undefined> {
    return rollback && (await this.#host.store.hashAt(rollback.position)) !== rollback.hash ? rollback : undefined;
  }

  /** Says why the working copy must not be replaced by the snapshot: it may hold what the log does not. */
  async #reasonToKeep(head: Head): Promise<Refusal | undefined> {
    const { copy } = this;
    if (copy === undefined) return undefined;
    const rollback = await this.rollbackOf(copy, head);
    if (rollback !== undefined) return { refusal: rolledBack(rollback), rollback };
    const lost = await this.#lostRecord(head);
    if (lost !== undefined) return { refusal: rolledBack(lost) };
    return copy.has('disputed') ? { refusal: DISPUTED } : undefined;
  }

  async #step(head: Head, signal: AbortSignal): Promise<Standing> {
    const { store } = this.#host;
    const { copy } = this;
    if (copy === undefined) return this.#restore(head, signal);
    const { tip } = copy;
    if (this.#digest !== undefined && isSameMark(this.#digest, head.snapshot)) {
      if (this.#digest.digest === head.snapshot.digest) copy.forget('disputed');
      else copy.note(head.snapshot.isChecked === true && !copy.has('disputed') ? 'damaged' : 'disputed');
      this.#digest = undefined;
    }
    if (copy.has('damaged')) return (await this.#reasonToKeep(head)) ?? this.#restore(head, signal);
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
    return (await this.#reasonToKeep(head)) ?? this.#restore(head, signal);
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
    const frozen = frozenTables(this.#host.folder);
    unlessAborted(frozen.digest(), signal)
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
    const damagedAt = this.copy && notedAt(this.copy.database, 'damaged');
    scratch.adopt();
    if (damagedAt !== undefined) this.repaired = rebuilt(damagedAt);
    return 'behind';
  }
}

function rethrowUnlessDamaged(error: unknown): void {
  if (!isLogDamaged(error)) throw error;
}
