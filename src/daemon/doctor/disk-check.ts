import { statfs } from 'node:fs/promises';
import { failed, ok, skipped, warning, type Finding } from './finding.ts';

const MB = 1e6;
const GB = 1e9;
const WARNING_BYTES = GB;
const FAILURE_BYTES = 100 * MB;

/** Checks the room on the disk of the data folder. */
export async function checkDisk(dataDir: string): Promise<Finding> {
  const disk = await statfs(dataDir).catch(() => undefined);
  if (disk === undefined) return skipped(`${dataDir} cannot be read`);
  const freeBytes = disk.bavail * disk.bsize;
  const free = freeBytes < GB ? `${Math.floor(freeBytes / MB)} MB` : `${Math.floor(freeBytes / GB)} GB`;
  if (freeBytes >= WARNING_BYTES) return ok(`${free} free`);
  const advice = `free some space on the disk of ${dataDir}: a node that cannot write misses its on-chain deadlines`;
  return (freeBytes < FAILURE_BYTES ? failed : warning)(`only ${free} free`, advice);
}
