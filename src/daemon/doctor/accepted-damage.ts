/**
 * The damaged rows that the owner has dealt with, one name a line. Accepting a row only ends its alarms. The row stays in
 * the database, so its bytes are kept, a payment is not made again, and a budget still counts it.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ACCEPTED_DAMAGE_FILE = 'accepted-damage';

/** An unreadable file accepts nothing. It must not keep the node from starting. */
export function readAcceptedDamage(dataDir: string): ReadonlySet<string> {
  try {
    return new Set(readFileSync(join(dataDir, ACCEPTED_DAMAGE_FILE), 'utf8').match(/\S+/g));
  } catch {
    return new Set();
  }
}

export function addAcceptedDamage(dataDir: string, names: readonly string[]): void {
  // The owner may have left the last line open.
  appendFileSync(join(dataDir, ACCEPTED_DAMAGE_FILE), `\n${names.join('\n')}\n`, { mode: 0o600 });
}
