/** Runs one node of a cluster on several daemons, which share its log in PostgreSQL. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FailoverInfo } from '../../../api/contract/failover.ts';
import type { StartedCluster } from '../cluster.ts';
import type { NodeProcess } from '../node-process.ts';
import { freePorts } from '../ports.ts';
import { patienceMs, waitUntil } from '../wait.ts';

const POLL_MS = 50;
/** A daemon that is stopped by a signal never answers. */
const ANSWER_MS = 1_000;

export interface LogSettings {
  readonly url: string;
  readonly name: string;
  readonly leaseSeconds?: number;
}

/** Has the daemon of a new data folder keep its log in PostgreSQL. No flag does that, since the URL holds a password. */
export function writeLogSettings(dataDir: string, { url, name, leaseSeconds }: LogSettings): void {
  const lease = leaseSeconds === undefined ? '' : `lease_seconds = ${leaseSeconds}\n`;
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  writeFileSync(join(dataDir, 'runneld.toml'), `[postgres]\nurl = "${url}"\nname = "${name}"\n${lease}`, {
    mode: 0o600,
  });
}

/** Returns a daemon's role and lag, or undefined if it does not answer. */
export async function failoverOf(daemon: NodeProcess): Promise<FailoverInfo | undefined> {
  const info = await daemon.ownClient.getinfo({}, AbortSignal.timeout(ANSWER_MS)).catch(() => undefined);
  return info?.failover;
}

/** Starts the standbys of a node, and keeps the node's `leader` up to date. */
export class Machines {
  readonly node: NodeProcess;
  /** The node's first daemon, and then its standbys. */
  readonly all: NodeProcess[] = [];
  readonly #cluster: StartedCluster;
  readonly #seed: Uint8Array;
  #epoch = 0;
  #isClosed = false;

  /** The node must have been started with `writeLogSettings`. */
  constructor(cluster: StartedCluster, node: NodeProcess) {
    this.node = node;
    this.#cluster = cluster;
    this.#seed = readFileSync(join(node.options.dataDir, 'seed'));
    void this.#watch(node);
  }

  get standbys(): NodeProcess[] {
    return this.all.filter((daemon) => daemon !== this.node.leader);
  }

  /**
   * Starts a standby with ports of its own, as another machine has an address of its own. With `isFloating` it takes
   * over the node's port for Lightning peers, as it would a floating address.
   */
  async add(settings: LogSettings, { isFloating = false } = {}): Promise<NodeProcess> {
    const { name } = settings;
    this.equip(join(dirname(this.node.options.dataDir), name), settings);
    const [port = 0, ownPort = 0] = await freePorts(2);
    const lightningPort = isFloating ? (this.node.options.lightningPort ?? 0) : ownPort;
    const standby = await this.#cluster.startNode({ name }, { port, lightningPort, apiPort: 0 }, this.node.name);
    void this.#watch(standby);
    return standby;
  }

  /** Gives an empty folder all that a standby needs: the seed and the settings. */
  equip(dataDir: string, settings: LogSettings): void {
    writeLogSettings(dataDir, settings);
    writeFileSync(join(dataDir, 'seed'), this.#seed, { mode: 0o600 });
  }

  /** Waits until the leader has heard of a standby that follows its log. */
  untilFollowed(): Promise<void> {
    return waitUntil(`a standby follows ${this.node.name}`, patienceMs(this.all), async () => {
      const status = await failoverOf(this.node.leader);
      if (status?.role === 'leader' && status.standbys.length > 0) return undefined;
      return status?.problem ?? 'the leader knows of none';
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  async #watch(daemon: NodeProcess): Promise<void> {
    this.all.push(daemon);
    while (!this.#isClosed) {
      const status = daemon === this.node.leader ? undefined : await failoverOf(daemon);
      // A leader that wakes late names its old epoch.
      if (status?.role === 'leader' && status.epoch > this.#epoch) {
        this.#epoch = status.epoch;
        this.node.leader = daemon;
      }
      await sleep(POLL_MS, undefined, { ref: false });
    }
  }
}
