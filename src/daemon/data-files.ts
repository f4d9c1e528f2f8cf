import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** A data folder has a database for its node, and another for its tower. */
export const DATABASE_FILE = 'runnel.db';
export const TOWER_DATABASE_FILE = 'tower.db';
/** The P2P backend keeps block headers and the addresses of Bitcoin nodes here. */
export const LIGHT_CHAIN_FILE = 'chain.db';
/** A tower may have no seed, so the key of its onion service is stored. */
export const TOWER_ONION_KEY_FILE = 'tower-onion.key';
/** A commit writes whole pages, and a payment changes a few bytes in several. Small pages halve what is written. */
export const PAGE_BYTES = 1_024;

/** Returns the flag with which the tower of a data folder runs, or undefined if the folder holds none. */
export function towerFlagOf(dataDir: string): '--tower' | '--tower-only' | undefined {
  if (!existsSync(join(dataDir, TOWER_DATABASE_FILE))) return undefined;
  return existsSync(join(dataDir, DATABASE_FILE)) ? '--tower' : '--tower-only';
}
