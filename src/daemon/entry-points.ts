/**
 * Stores the entry points that `runnel join` has added. They have a file of their own, so that no link changes the
 * owner's settings, and so that a running node takes them up.
 */
import { join } from 'node:path';
import { writeFileDurably } from '../adapters/files/files.ts';
import { readTextFile } from '../adapters/files/read-file.ts';
import { InputError } from '../common/input/errors.ts';
import { isEntryPoint, type EntryPoint } from '../common/input/invitation.ts';

export const ENTRY_POINTS_FILE = 'entry-points.txt';
/** The node dials each entry point every ten seconds, so the oldest ones are dropped. */
export const MAX_STORED_ENTRY_POINTS = 16;
const MAX_FILE_BYTES = 65_536;

const lineOf = ({ nodeId, address }: EntryPoint): string => `${nodeId}@${address}\n`;

/** Skips what it cannot read, since a node must start without its entry points too. */
export function readEntryPoints(dataDir: string): EntryPoint[] {
  try {
    return readTextFile(join(dataDir, ENTRY_POINTS_FILE), MAX_FILE_BYTES)
      .split('\n')
      .map((line) => line.trim().split('@'))
      .map(([nodeId = '', address = '']) => ({ nodeId, address }))
      .filter(isEntryPoint)
      .slice(0, MAX_STORED_ENTRY_POINTS);
  } catch (error) {
    if (error instanceof InputError) return [];
    throw error;
  }
}

/** The newest entry points come first. */
export function writeEntryPoints(dataDir: string, entryPoints: readonly EntryPoint[]): void {
  const lines = new Set(entryPoints.map(lineOf));
  writeFileDurably(join(dataDir, ENTRY_POINTS_FILE), [...lines].slice(0, MAX_STORED_ENTRY_POINTS).join(''));
}
