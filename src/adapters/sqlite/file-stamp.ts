/**
 * Tells a file that a crashed process has left from a copy of it. With each write, the process ends the file with a stamp:
 * the boot of the machine, the file's device and inode, and the time. A copy has another inode. A copy that was written
 * over the same file has a later ctime, which no program can set. A snapshot of a disk keeps both, but usually starts in
 * another boot. docs/operating/backup.md lists what the stamp cannot show.
 */
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { uptime } from 'node:os';

/** A write may reach the file so long after its stamp was made. */
export const MAX_WRITE_DELAY_MS = 500;
/** Some filesystems round their times down by up to this. */
const MAX_ROUNDING_MS = 2_000;

/** Linux names each boot, and a container sees that of its host. Elsewhere the minute of the boot stands for it. */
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

/** All stamps have one length, so that each overwrites the one before. */
export const stampOf = (identity: string): string => `${identity} ${String(Date.now()).padStart(16, '0')}\n`;

/** Tells whether the file was stamped in this boot, at this place, and has not changed since. */
export function isAsStamped(path: string): boolean {
  const [identity, digits] = readFileSync(path, 'utf8').trimEnd().split('\n').at(-1)?.split(' ') ?? [];
  const delayMs = statSync(path).ctimeMs - Number(digits);
  return identity === identityOf(path) && delayMs <= MAX_WRITE_DELAY_MS && delayMs >= -MAX_ROUNDING_MS;
}
