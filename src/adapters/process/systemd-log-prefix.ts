/** Marks log lines with their level for systemd's journal. */
import { fstatSync } from 'node:fs';

/**
 * Tells whether the journal reads a file descriptor. systemd names the device and inode of its stream in
 * JOURNAL_STREAM, which a process whose output goes elsewhere may have inherited.
 */
export function isReadByJournal(
  descriptor: number,
  { JOURNAL_STREAM }: Readonly<Record<string, string | undefined>> = process.env,
): boolean {
  if (!JOURNAL_STREAM) return false;
  const { dev, ino } = fstatSync(descriptor);
  return JOURNAL_STREAM === `${dev}:${ino}`;
}

/**
 * Puts a severity of syslog in front of each line, since the journal makes an entry of each. `journalctl -p warning`
 * selects by it.
 */
export const withSeverity = (text: string, severity: number): string => text.replace(/^(?=.)/gm, `<${severity}>`);
