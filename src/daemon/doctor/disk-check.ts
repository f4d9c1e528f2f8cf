import { diskAdvice, measureDisk, shortageOf, sizeText } from '../disk-space.ts';
import { failed, ok, skipped, warning, type Finding } from './finding.ts';

/** Checks the room on the disk of the data folder. */
export async function checkDisk(dataDir: string): Promise<Finding> {
  const space = await measureDisk(dataDir);
  if (space === undefined) return skipped(`${dataDir} cannot be read`);
  const [shortage, free] = [shortageOf(space), `${sizeText(space.freeBytes)} free`];
  if (shortage === undefined) return ok(free);
  return (shortage === 'critical' ? failed : warning)(`only ${free}`, diskAdvice(dataDir, space));
}
