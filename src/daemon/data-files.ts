import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { shellWord } from '../adapters/process/shell.ts';

/** A data folder has a database for its node, and another for its tower. */
export const DATABASE_FILE = 'runnel.db';
export const TOWER_DATABASE_FILE = 'tower.db';
/** The P2P backend keeps block headers and the addresses of Bitcoin nodes here. */
export const LIGHT_CHAIN_FILE = 'chain.db';
/** A tower may have no seed, so the key of its onion service is stored. */
export const TOWER_ONION_KEY_FILE = 'tower-onion.key';
/** A node with a validating signer has this file in place of a seed. */
export const PAIRING_FILE = 'signer.pairing';
/** A commit writes whole pages, and a payment changes a few bytes in several. Small pages halve what is written. */
export const PAGE_BYTES = 1_024;

/** Returns the flag with which the tower of a data folder runs, or undefined if the folder holds none. */
export function towerFlagOf(dataDir: string): '--tower' | '--tower-only' | undefined {
  if (!existsSync(join(dataDir, TOWER_DATABASE_FILE))) return undefined;
  return existsSync(join(dataDir, DATABASE_FILE)) ? '--tower' : '--tower-only';
}

/** The folder of a cluster has this file, and the data folders of its nodes. */
export const CLUSTER_FILE = 'cluster.json';

/** Says how to start a node of a cluster, since `runneld` would lack its ports and its chain. Undefined for any other. */
export function clusterRestartOf(dataDir: string): string | undefined {
  if (!existsSync(join(dirname(dataDir), CLUSTER_FILE))) return undefined;
  const again = `if the cluster has stopped, restart the cluster with --keep ${shellWord(dirname(dataDir))}`;
  return `start it with \`runnel cluster restart ${shellWord(basename(dataDir))}\`; ${again}`;
}
