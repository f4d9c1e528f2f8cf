/** Checks and repairs the SQLite file of a node, a validating signer or a light node's headers before it is opened. */
import { atOnce } from '../../common/runtime/slices.ts';
import type { Database } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';
import { CoveredTables, type ChecksumRules } from '../../common/storage/row-checksums/covered-table.ts';
import { findSuspects } from '../../common/storage/row-checksums/find-damage.ts';
import { ConnectedDatabase } from './connected-database.ts';
import { inspectFile } from './database-file.ts';
import { damageOf } from './file-damage.ts';
import { saltOf } from './redo-log.ts';
import { adoptCopy, copySoundParts, discardCopy, undoHalfAdoption } from './repair.ts';
import { needsWholeCheck } from './start-check.ts';

interface RepairOptions {
  /** A quick check for the tables that are too large for a whole one. */
  readonly looksSound?: (file: Database) => boolean;
  /** Refuses a file whose copy might lack rows. */
  readonly needsAllRows?: boolean;
}

/**
 * Replaces a damaged file with a repaired copy, and then describes the damage. Throws `StorageError` if it cannot be
 * repaired.
 */
export function repairFile(
  path: string,
  rules: ChecksumRules,
  { looksSound = () => true, needsAllRows = false }: RepairOptions = {},
): string | undefined {
  undoHalfAdoption(path);
  const damage = inspectFile(path, false, (connection) => {
    const file = new ConnectedDatabase(connection, path, true);
    const tables = new CoveredTables(file, rules);
    // A flipped bit in a large table may have broken its order or an index, which only a copy repairs.
    const isSound = (): boolean => looksSound(file) && atOnce(findSuspects(file, tables, false)).length === 0;
    const found = needsWholeCheck(file, 'integrity_check', isSound) ? damageOf(file) : undefined;
    if (found === undefined) return undefined;
    if (saltOf(file) !== 0 || (needsAllRows && found.hasUnusedPage === true)) throw damagedError(path, found.finding);
    return { finding: found.finding, short: copySoundParts(file, found, tables) };
  });
  if (damage === undefined) return undefined;
  if (needsAllRows && damage.short !== undefined && damage.short !== 'row_checksums') {
    discardCopy(path);
    throw damagedError(path, `its table ${damage.short} has an invalid row`);
  }
  const loss = damage.short === undefined ? '' : `; the repaired file lacks one row of ${damage.short}`;
  return `${path} was damaged (${damage.finding}), and is kept as ${adoptCopy(path)}${loss}`;
}
