/** Judges the free space on the disk of a data folder, for `runnel doctor`, the alarm `disk_low` and the metrics. */
import { stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Alarms } from '../common/alarms/alarms.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock, type Clock } from '../common/runtime/clock.ts';
import { Tasks } from '../common/runtime/tasks.ts';
import { DATABASE_FILE, LIGHT_CHAIN_FILE, TOWER_DATABASE_FILE } from './data-files.ts';
import { SIGNER_DATABASE_FILE } from './signer/files.ts';

const MB = 1e6;
const GB = 1e9;
const MIN_WANTED_BYTES = GB;
/** With less, the next writes may fail. */
export const CRITICAL_BYTES: number = 100 * MB;
/** A shortage ends only at this multiple of its threshold, since logs and temporary files come and go. */
const HYSTERESIS = 1.2;
const CHECK_INTERVAL_MS = 10_000;
const DATABASES = [DATABASE_FILE, TOWER_DATABASE_FILE, LIGHT_CHAIN_FILE, SIGNER_DATABASE_FILE];

export interface DiskSpace {
  readonly freeBytes: number;
  /** With less free space than this, the disk counts as low. */
  readonly wantedBytes: number;
}

export type Shortage = 'low' | 'critical';

/** Returns undefined if the file system does not tell. */
export async function measureDisk(folder: string): Promise<DiskSpace | undefined> {
  const disk = await statfs(folder).catch(() => undefined);
  // Some FUSE file systems report no blocks at all.
  if (disk === undefined || disk.blocks === 0) return undefined;
  const files = await Promise.all(DATABASES.map((name) => stat(join(folder, name)).catch(() => undefined)));
  // A repair copies a database. A migration that rebuilds a table writes it twice: to the WAL, and then to the file.
  const neededBytes = 2 * Math.max(...files.map((file) => file?.size ?? 0));
  return { freeBytes: disk.bavail * disk.bsize, wantedBytes: Math.max(MIN_WANTED_BYTES, neededBytes) };
}

/** `before` is the result for the previous measurement. */
export function shortageOf({ freeBytes, wantedBytes }: DiskSpace, before?: Shortage): Shortage | undefined {
  if (freeBytes < CRITICAL_BYTES * (before === 'critical' ? HYSTERESIS : 1)) return 'critical';
  return freeBytes < wantedBytes * (before === undefined ? 1 : HYSTERESIS) ? 'low' : undefined;
}

export const sizeText = (bytes: number): string =>
  bytes < GB ? `${Math.floor(bytes / MB)} MB` : `${Math.floor(bytes / (GB / 10)) / 10} GB`;

export const diskAdvice = (folder: string, { wantedBytes }: DiskSpace): string =>
  `free some space on the disk of ${folder}, until more than ${sizeText(wantedBytes * HYSTERESIS + (GB / 10 - 1))} is ` +
  'free, but delete no file of that folder: a daemon that cannot write misses its on-chain deadlines';

interface Watcher {
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly clock?: Clock;
  readonly measure?: typeof measureDisk;
}

/** Raises and clears the alarm `disk_low`, until the returned function is called. */
export function watchDisk(folder: string, watcher: Watcher): () => void {
  const { alarms, logger, clock = systemClock, measure = measureDisk } = watcher;
  const tasks = new Tasks(clock);
  let shortage: Shortage | undefined;
  let isBlind = false;
  async function check(): Promise<void> {
    const space = await measure(folder);
    if (tasks.isStopped) return;
    if (space === undefined && !isBlind)
      logger.warn(`the free space on the disk of ${folder} cannot be read, so no alarm warns of a full disk`);
    isBlind = space === undefined;
    if (space === undefined) return;
    shortage = shortageOf(space, shortage);
    if (shortage === undefined) return alarms.clear('disk_low', 'data');
    alarms.raise('disk_low', 'data', {
      message: `only ${sizeText(space.freeBytes)} free on the disk of the data folder`,
      advice: diskAdvice(folder, space),
      isMild: shortage === 'low',
    });
  }
  void check().then(() => tasks.repeat(CHECK_INTERVAL_MS, check));
  return () => tasks.stop();
}
