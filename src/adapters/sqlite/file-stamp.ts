/**
 * Tells whether a file is the original left by a crashed process, or a copy of that file. Every write puts a stamp at
 * the end of the file. The stamp covers the machine's boot id, the file's device and inode, and the current time. It
 * reveals each kind of copy:
 * - An ordinary copy has a different inode.
 * - A copy written over the original has a ctime later than the stamp, and programs cannot set a file's ctime.
 * - A disk snapshot preserves inode and ctime, but is usually restored under a different boot id.
 *
 * docs/operating/backup.md lists the cases that the stamp cannot detect.
 */
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { uptime } from 'node:os';

/**
 * The maximum delay between reading the clock and writing that timestamp to the file. If the file's ctime exceeds the
 * timestamp by more than this delay, we assume that the file was overwritten.
 */
export const MAX_WRITE_DELAY_MS = 500;
/** Some filesystems round file timestamps down by up to this many milliseconds. */
const MAX_ROUNDING_MS = 2_000;

/**
 * Returns Linux's boot id, which containers share with their host. On other systems, returns the boot time in minutes.
 */
function bootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
  } catch {
    return String(Math.round((Date.now() / 1_000 - uptime()) / 60));
  }
}

export function identityOf(path: string, boot: string = bootId()): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return createHash('sha256').update(`${boot} ${dev} ${ino}`).digest('hex').slice(0, 32);
}

/**
 * Returns the stamp to write at the end of a file: the file's `identity`, followed by the current time. Stamps have a
 * fixed length, so that a new stamp fully overwrites the previous stamp.
 */
export const stampOf = (identity: string): string => `${identity} ${String(Date.now()).padStart(16, '0')}\n`;

/**
 * Returns true if the file appears to be the original rather than a copy. The file's last line is a stamp that records
 * the boot id, the inode and the time of the last write. The boot id and inode must still match, and the file must not
 * have changed since that time.
 */
export function isAsStamped(path: string): boolean {
  const [identity, digits] = readFileSync(path, 'utf8').trimEnd().split('\n').at(-1)?.split(' ') ?? [];
  const delayMs = statSync(path).ctimeMs - Number(digits);
  return identity === identityOf(path) && delayMs <= MAX_WRITE_DELAY_MS && delayMs >= -MAX_ROUNDING_MS;
}
