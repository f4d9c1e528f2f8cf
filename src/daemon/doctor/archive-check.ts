/** Checks the files of a data folder's archive for `runnel doctor --data`, and recovers them on request. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { archiveFilesIn } from '../../adapters/files/archive-files.ts';
import { checkArchiveFile, recoverArchiveFile, type Reading } from '../../adapters/files/archive-recovery.ts';
import { counted } from '../../common/text.ts';
import { failed, ok, skipped, warning, type Finding } from './finding.ts';

const RECOVER =
  'stop the node and run `runnel doctor --recover-archive`, which keeps the original; a backup of the file may lack later lines';
const AFTER_RECOVERY = 'lines of the damaged part may be missing or altered: compare with a backup, and check the disk';
const CANNOT_READ = 'check its permissions and the disk; after a read error, use a backup or a copy made with ddrescue';
const CANNOT_RECOVER = 'nothing was lost: make room on the disk or make the folder writable, and repeat the command';

/**
 * Returns one finding for each damaged or unreadable file, or else a single finding for the whole archive. With
 * `recover`, the caller must hold the lock of the data folder.
 */
export async function checkArchive(
  dataDir: string,
  onProgress: (done: number, total: number) => void,
  { recover = false }: { readonly recover?: boolean } = {},
): Promise<Finding[]> {
  const folder = archiveFilesIn(dataDir);
  let names: string[];
  try {
    names = folder.names();
  } catch (error) {
    return [failed(`the archive cannot be read: ${(error as Error).message}`, CANNOT_READ)];
  }
  if (names.length === 0) return [skipped(`${folder.path} has no archive files`)];
  const files = names.map((name) => ({ name, size: sizeOf(join(folder.path, name)) }));
  const totalBytes = files.reduce((sum, { size }) => sum + size, 0);
  const findings: Finding[] = [];
  let [doneBytes, numLines] = [0, 0];
  for (const { name, size } of files) {
    const path = join(folder.path, name);
    // A recovery reads the file a second time.
    const passes = recover ? 2 : 1;
    const reading = (pass: number): Reading => ({
      onProgress: (position) => onProgress(doneBytes + (pass * size + Math.min(position, size)) / passes, totalBytes),
    });
    try {
      const check = await checkArchiveFile(path, reading(0));
      numLines += check.numLines;
      if (check.damagedBytes > 0 && recover) {
        findings.push(
          await recoverArchiveFile(path, reading(1)).then(
            (message) => warning(message, AFTER_RECOVERY),
            (error: Error) => failed(`${name} cannot be recovered: ${error.message}`, CANNOT_RECOVER),
          ),
        );
      } else if (check.damagedBytes > 0) {
        const hidden = check.numHiddenLines === 0 ? '' : `, and zcat may not show the last ${check.numHiddenLines}`;
        const message = `${name} has a damaged part of ${counted(check.damagedBytes, 'byte')}`;
        findings.push(failed(`${message}; it also has ${counted(check.numLines, 'intact line')}${hidden}`, RECOVER));
      }
    } catch (error) {
      findings.push(failed(`${name} cannot be read: ${(error as Error).message}`, CANNOT_READ));
    }
    doneBytes += size;
  }
  const summary = `no damage in ${counted(names.length, 'file')} with ${counted(numLines, 'line')}`;
  return findings.length > 0 ? findings : [ok(summary)];
}

/** The size serves only the progress. The check itself reports why a file cannot be read. */
function sizeOf(path: string): number {
  try {
    return statSync(path).size;
  } catch {
    return 0;
  }
}
