/** Moves a stopped node from SQLite alone to a log, and back. */
import { hexOf } from '../../../protocols/hex.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Database } from '../../common/storage/database.ts';
import { UnverifiedStore } from '../../lightning/channels/unverified-store.ts';
import { hasLeft, TWO_STATES } from './advice.ts';
import { Follower, type Standing } from './follower.ts';
import type { Host } from './host.ts';
import { LogError, type LogView } from './log-store.ts';
import { HASH_BYTES } from './record.ts';
import { makeSnapshot, type Progress } from './snapshots.ts';
import { tablesOf } from './tables.ts';
import { notedAt, WorkingCopy } from './working-copy.ts';

const never = new AbortController().signal;
const conflict = (message: string): LogError => new LogError('log_conflict', message);

/** Looks at the log. Throws `LogError` `postgres_unsafe` if the server could lose commits. */
export async function lookIfSafe({ store }: Pick<Host, 'store'>): Promise<LogView> {
  const view = await store.look();
  if (view.unsafe !== undefined) throw new LogError('postgres_unsafe', view.unsafe);
  return view;
}

/**
 * Begins the log with the folder's database, and returns the size of its snapshot. A log that is in use is replaced
 * only with `replace`, and by a working copy only if it was rolled back. Returns undefined if nothing had to be done.
 */
export async function moveToLog(
  host: Host,
  database: Database,
  { replace = false, onProgress }: { readonly replace?: boolean; readonly onProgress?: Progress } = {},
): Promise<number | undefined> {
  const { store, randomBytes, name, clock, leaseMs } = host;
  const { head } = await lookIfSafe(host);
  const copy = WorkingCopy.of(database);
  const isInUse = head !== undefined && head.lease !== 'left';
  if (isInUse && copy === undefined && !replace) throw conflict(TWO_STATES);
  if (head !== undefined && copy !== undefined) {
    const rollback = head.rollback ?? (await new Follower(host).rollbackOf(copy, head));
    if (rollback === undefined && !isInUse) throw conflict(hasLeft(head));
    if (rollback === undefined) return undefined;
    // A machine that has led since the rollback has records of its own, and only the owner can weigh the two.
    if (copy.tip.position < rollback.position && !copy.isWriter(head.writer)) {
      throw conflict(
        `${rollback.machine} knows record ${rollback.position}, which this folder lacks: run the command there; only ` +
          'if that folder is lost for good, run `runnel move-to-sqlite --force` here first',
      );
    }
  }
  if (copy !== undefined && !replace) {
    throw conflict(
      `the log has lost records, and this folder knows record ${copy.acknowledged.position} to be acknowledged: if no ` +
        'other machine knows a higher one, stop all daemons, and repeat the command with --replace',
    );
  }
  // The new log is refused below if a leader has written meanwhile.
  if (head?.lease === 'held') await sleep(clock, leaseMs);
  // The position lies beyond the old log, so that each working copy of that is restored from the snapshot.
  const known = [copy?.tip.position, head?.tip.position, head?.rollback?.position, notedAt(database, 'left')];
  const position = Math.max(...known.map((each) => each ?? 0)) + 1;
  const mark = { position, hash: hexOf(randomBytes(HASH_BYTES)) };
  const snapshot = await makeSnapshot(host, tablesOf(database), mark, never, onProgress);
  const writer = hexOf(randomBytes(16));
  // Another machine may have had more records than this one.
  if (!(await store.begin({ snapshot, writer, leader: name, isDoubted: isInUse || copy !== undefined }, head)))
    throw conflict('another machine has written to the log meanwhile: stop its daemon, and repeat the command');
  WorkingCopy.begin(database, mark).claimed(writer, (await store.look()).history);
  return snapshot.bytes;
}

/**
 * Brings the folder up to the log, and ends the log, so that no standby takes over. Returns whether it may be old.
 * `beforeEnd` runs when the folder is up to date. If it fails, the log stays in use.
 */
export async function moveFromLog(
  host: Host,
  onProgress?: Progress,
  beforeEnd?: () => Promise<void>,
): Promise<boolean> {
  const { store, clock, leaseMs, randomBytes, name } = host;
  const follower = new Follower(host, onProgress);
  const { head: seen, history } = await lookIfSafe(host);
  if (seen === undefined) {
    throw conflict(
      'the database holds no log of this node: check postgres.url; if the log is lost, stop all daemons, and use ' +
        '--force on the machine that knows the highest acknowledged record',
    );
  }
  const isOwn = follower.copy?.isWriter(seen.writer) === true;
  if (seen.lease === 'left' && !isOwn) throw conflict(hasLeft(seen));
  const leads = conflict(`${seen.leader} leads: stop the standbys and then the leader, and repeat the command`);
  // The claim below fails if a leader has written meanwhile.
  if (seen.lease === 'held' && !isOwn) await sleep(clock, leaseMs);
  if ((await store.look()).head?.beat !== seen.beat) throw leads;
  let standing: Standing = 'behind';
  while (standing === 'behind') standing = await follower.step(seen, never);
  follower.stop();
  if (standing !== 'level') throw conflict(standing.refusal);
  await beforeEnd?.();
  const copy = follower.copy as WorkingCopy;
  const isDoubted = seen.isDoubted || !copy.isWriter(seen.writer) || !copy.hasLedIn(history);
  const writer = hexOf(randomBytes(16));
  copy.claiming(writer, seen.writer);
  if (!(await store.claim({ seen, history, writer, leader: name, lease: 'left', isDoubted }))) throw leads;
  detach(copy, isDoubted);
  return isDoubted;
}

/** Makes a working copy the database of a node on SQLite alone. */
export function detach(copy: WorkingCopy, isDoubted: boolean): void {
  const doubts = isDoubted ? new UnverifiedStore(copy.database) : undefined;
  copy.database.transaction(() => {
    doubts?.markAllUnverified();
    copy.end();
  });
}
