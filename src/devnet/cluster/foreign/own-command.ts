/** Writes the script that runs an implementation's own command line, such as `lncli`, for one node. */
import { join } from 'node:path';
import { findTool } from '../../installed-programs.ts';
import { writeScript } from '../script.ts';
import type { Launch } from './driver.ts';

export const ownCommandPath = (dataDir: string): string => join(dataDir, 'cli');

/** The script is written at each start, since the ports of the node's own API change. */
export function writeOwnCommand(dataDir: string, program: string, [name, ...args]: Launch['commandLine']): void {
  writeScript(ownCommandPath(dataDir), [findTool(name, program) ?? name, ...args]);
}
