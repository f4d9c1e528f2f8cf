/** Manages the folder with a cluster's state. It is kept for later runs, or deleted when the cluster ends. */
import { existsSync, mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { RunnelError } from '../../../protocols/errors.ts';
import { lockDataFolder, type DataFolderLock } from '../../adapters/files/lock.ts';
import { CLUSTER_FILE } from '../../daemon/data-files.ts';
import { MAX_NODES, asJson, topologySchema } from '../topology/topology.ts';
import { chainKinds, implementations } from './choices.ts';
import { topologies } from './topology.ts';

/** This file has the state of a graph's stand-ins. No node can have a name with a point. */
export const NETWORK_FILE = 'stand-ins.json';

const settingsSchema = z.strictObject({
  nodes: z.int().min(1).max(MAX_NODES),
  /** Nodes of these implementations follow Runnel's. */
  with: z.array(z.enum(implementations)).optional(),
  /** A provider and an empty shop follow all other nodes. */
  liquidity: z.boolean().optional(),
  topology: z.enum(topologies),
  /** The nodes and channels, if they came from a file or were changed. `nodes` and `topology` then count no more. */
  layout: topologySchema.optional(),
  /** The hash of the topology that the cluster was given at its first start, if it was given one. */
  givenHash: z.string().optional(),
  seed: z.string(),
  chain: z.enum(chainKinds).default('embedded'),
  /** The port on which each node listens for peers. */
  ports: z.array(z.int().min(1).max(65_535)),
  /** The port on which the tower listens, if the cluster has one. */
  towerPort: z.int().min(1).max(65_535).optional(),
});
/** The settings of a cluster. A later run in the same folder uses them again. */
export type Settings = Omit<z.output<typeof settingsSchema>, 'ports'> & { readonly ports: readonly number[] };

/** Thrown when the folder does not belong to a cluster, or belongs to a cluster with other settings. */
export class StateError extends RunnelError {}

export class StateFolder {
  readonly path: string;
  readonly isKept: boolean;
  readonly #lock: DataFolderLock;

  /**
   * Locks the folder for this process. Throws `StorageError` if another cluster is running in it, and `StateError` if
   * it holds something else.
   */
  constructor(keep: string | undefined) {
    this.isKept = keep !== undefined;
    this.path = keep ?? mkdtempSync(join(tmpdir(), 'runnel-'));
    if (existsSync(this.path) && readdirSync(this.path).length > 0 && !existsSync(join(this.path, CLUSTER_FILE))) {
      throw new StateError(
        'not_a_cluster',
        `${this.path} is not the folder of a cluster (it has no ${CLUSTER_FILE}): choose an empty or new folder`,
      );
    }
    this.#lock = lockDataFolder(this.path);
  }

  /** Returns the settings of an earlier run, or undefined in a new folder. */
  load(): Settings | undefined {
    const path = this.settingsPath;
    if (!existsSync(path)) return undefined;
    const settings = settingsSchema.safeParse(jsonOf(path));
    if (settings.success) return settings.data;
    throw new StateError('state_damaged', `${path} is damaged: ${z.prettifyError(settings.error)}`);
  }

  /** Returns the settings of a cluster that has begun. */
  settings(): Settings {
    const settings = this.load();
    if (settings === undefined) throw new StateError('state_damaged', `${this.path} has lost its settings`);
    return settings;
  }

  save(settings: Settings): void {
    const path = this.settingsPath;
    writeFileSync(`${path}.new`, `${JSON.stringify(asJson(settings), null, 2)}\n`, { mode: 0o600 });
    renameSync(`${path}.new`, path);
  }

  get settingsPath(): string {
    return join(this.path, CLUSTER_FILE);
  }

  get chain(): string {
    return join(this.path, 'chain');
  }

  get network(): string {
    return join(this.path, NETWORK_FILE);
  }

  dataDir(name: string): string {
    return join(this.path, name);
  }

  logPath(name: string): string {
    return join(this.path, 'logs', `${name}.log`);
  }

  /**
   * Returns the path of a node's own command, such as `bin/alice`, which calls `runnel` with that node's data folder.
   */
  commandPath(name: string): string {
    return join(this.path, 'bin', name);
  }

  /** Returns all that a node may have in the folder but its log: data, command, and another implementation's command. */
  pathsOf(name: string): string[] {
    return [this.dataDir(name), this.commandPath(name), this.commandPath(`${name}-cli`)];
  }

  /** Unlocks the folder, and deletes it if it is not to be kept. With `leave`, it is never deleted. */
  close({ leave }: { readonly leave: boolean }): void {
    this.#lock.release();
    if (!this.isKept && !leave) rmSync(this.path, { recursive: true, force: true });
  }
}

export function jsonOf(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch (error) {
    throw new StateError(
      'state_damaged',
      `${path} is damaged: ${(error as Error).message}`,
      { path },
      { cause: error },
    );
  }
}
