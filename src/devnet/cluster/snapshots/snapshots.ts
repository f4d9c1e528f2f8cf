/**
 * Takes snapshots of a running cluster, and goes back to them. All nodes and the chain go back together: one node alone
 * would have an old state, which its peers rightly punish.
 */
import { cpSync, existsSync, lstatSync, rmSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { z } from 'zod';
import { bytesOf } from '../../../../protocols/hex.ts';
import { backupFileIn } from '../../../adapters/files/backup-file.ts';
import { readSeedFile } from '../../../adapters/files/seed-file.ts';
import { imageOf, type DatabaseImage } from '../../../adapters/sqlite/database-image.ts';
import { readLatest } from '../../../adapters/sqlite/read-latest.ts';
import { ApiError } from '../../../api/api-error.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { DATABASE_FILE } from '../../../daemon/data-files.ts';
import { linkStateSchema } from '../../link-shaping/plan.ts';
import type { MeshImage, NodeImage } from '../../testing/mesh-image.ts';
import type { TopologyNode } from '../../topology/topology.ts';
import { hashAt, heightOf, mempoolOf, waitingTransaction } from '../chain/blocks.ts';
import { chainRulesSchema } from '../chain/inputs.ts';
import { STARTS_AT_ONCE, type Cluster, type StartedCluster } from '../cluster.ts';
import type { ClusterControl } from '../control/control.ts';
import { layoutOf } from '../layout.ts';
import type { NodeProcess } from '../node-process.ts';
import { endAll, runningIn, startAgain, whileStopped } from '../pause.ts';
import type { StateFolder } from '../state.ts';
import { range } from '../topology.ts';
import type { Traffic } from '../traffic.ts';
import { forEachLimited } from '../wait.ts';

/** Each snapshot is a copy of all data on the disk. */
export const MAX_SNAPSHOTS = 100;
/** This folder is deleted at each start and end, so it has a name that no user gives to one of their own. */
const FOLDER = '.runnel-snapshots';

export interface SnapshotsOptions {
  readonly cluster: StartedCluster;
  readonly state: StateFolder;
  readonly control: ClusterControl;
  readonly traffic: Traffic;
}

export interface SnapshotInfo {
  readonly id: string;
  readonly blockHeight: number;
  readonly nodes: readonly string[];
}

/** A command's own state goes into snapshots and files by these two. */
export interface Part<State> {
  /** Returns plain JSON. */
  save(): State;
  /** Called when chain and nodes run again. */
  restore(state: State): Promise<void>;
}

interface Taken {
  readonly info: SnapshotInfo;
  readonly nodes: readonly NodeProcess[];
  readonly running: readonly string[];
  readonly parts: MeshImage['parts'];
}

/** All methods reject with `ApiError` for what cannot be done now. */
export class ClusterSnapshots {
  readonly #options: SnapshotsOptions;
  readonly #folder: string;
  readonly #taken = new Map<string, Taken>();
  readonly #parts = new Map<string, Part<unknown>>();
  #count = 0;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
    this.#folder = join(options.state.path, FOLDER);
    // A run that was killed has left its snapshots.
    this.close();
    const { chain } = options.control;
    this.keep('chain', chainRulesSchema, { save: () => chain.rules, restore: (rules) => chain.restore(rules) });
    const { links } = options.cluster;
    this.keep('links', linkStateSchema, { save: () => links.state, restore: (state) => links.restore(state) });
  }

  /** Has snapshots and files hold a command's state. The schema checks what comes from a file. */
  keep<State>(key: string, schema: z.ZodType<State>, { save, restore }: Part<State>): void {
    this.#parts.set(key, { save, restore: (state) => restore(schema.parse(state)) });
  }

  list(): SnapshotInfo[] {
    return [...this.#taken.values()].map(({ info }) => info);
  }

  take(): Promise<SnapshotInfo> {
    const { cluster, state } = this.#options;
    return this.#paused('takes a snapshot', async () => {
      if (this.#taken.size >= MAX_SNAPSHOTS) {
        const hint = 'delete one with `runnel cluster snapshots --delete <id>`';
        throw new ApiError('conflict', 'too_many_snapshots', `the cluster has ${MAX_SNAPSHOTS} snapshots`, { hint });
      }
      const nodes = [...cluster.nodes];
      const id = String((this.#count += 1));
      const info = { id, blockHeight: await cluster.chain.height(), nodes: nodes.map(({ name }) => name) };
      const taken = { info, nodes, running: runningIn(cluster), parts: this.#saveParts() };
      await whileStopped(cluster, () => this.#copy(state.path, join(this.#folder, id)));
      this.#taken.set(id, taken);
      await this.restoreParts(taken.parts);
      return info;
    });
  }

  async revert(id: string): Promise<void> {
    const { cluster, state, control, traffic } = this.#options;
    control.assertNoGuests('their channels and their chain would not go back');
    const { nodes, running, parts } = this.#find(id);
    await this.#paused('goes back to a snapshot', async () => {
      await endAll(cluster, 'kill');
      for (const entry of this.#entries()) rmSync(join(state.path, entry), { recursive: true, force: true });
      cluster.nodes.splice(0, Infinity, ...nodes);
      this.#copy(join(this.#folder, id), state.path);
      const layout = layoutOf(state.settings());
      traffic.follow(layout);
      control.layoutChanged(layout);
      // The links come first, so that nothing crosses a cut while the nodes start.
      await cluster.links.restore(linkStateSchema.parse(parts['links']));
      await startAgain(cluster, running);
      await this.restoreParts(parts);
    });
  }

  delete(id: string): void {
    this.#options.control.assertReady();
    this.#find(id);
    this.#taken.delete(id);
    rmSync(join(this.#folder, id), { recursive: true, force: true });
  }

  /** Returns the cluster as `writeMeshFile` takes it. */
  image(): Promise<MeshImage> {
    const { cluster, state } = this.#options;
    return this.#paused('is saved', () => imageOfCluster(cluster, state, this.#saveParts()));
  }

  /** Gives each command the state that a snapshot or a file has for it. */
  async restoreParts(parts: MeshImage['parts']): Promise<void> {
    for (const [key, part] of this.#parts) if (Object.hasOwn(parts, key)) await part.restore(parts[key]);
  }

  /** Deletes all snapshots. */
  close(): void {
    this.#taken.clear();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** The pause comes first. It waits for a change of the topology, which may need the chain. */
  #paused<Result>(reason: string, work: () => Promise<Result>): Promise<Result> {
    const { control } = this.#options;
    return control.paused(reason, () => control.chain.alone(work));
  }

  #saveParts(): MeshImage['parts'] {
    return Object.fromEntries([...this.#parts].map(([key, part]) => [key, structuredClone(part.save())]));
  }

  #find(id: string): Taken {
    const taken = this.#taken.get(id);
    if (taken !== undefined) return taken;
    throw new ApiError('notFound', 'snapshot_unknown', `this cluster has no snapshot ${id}`, {
      hint:
        this.#taken.size === 0
          ? '`runnel cluster snapshot` takes one; it lasts until the cluster stops'
          : '`runnel cluster snapshots` lists them; they last until the cluster stops',
    });
  }

  /** Returns the names in the cluster's folder that hold its state. The logs go on, and a user's own files stay. */
  #entries(): string[] {
    const { cluster, state } = this.#options;
    const daemons = [...cluster.nodes, ...(cluster.tower === undefined ? [] : [cluster.tower])];
    const paths = daemons.flatMap(({ name }) => state.pathsOf(name).map((path) => relative(state.path, path)));
    return [basename(state.settingsPath), basename(state.chain), basename(state.network), ...paths];
  }

  #copy(from: string, to: string): void {
    // Core Lightning leaves a socket in its folder, which cannot be copied.
    const filter = (path: string): boolean => !lstatSync(path).isSocket();
    for (const entry of this.#entries().filter((each) => existsSync(join(from, each)))) {
      cpSync(join(from, entry), join(to, entry), { recursive: true, filter });
    }
  }
}

// Reads a running cluster into the image that a saved file holds. A mesh in one process makes and reads the same.

/** Stops the nodes, reads them and the chain, and starts them again. Nobody may mine meanwhile. */
async function imageOfCluster(cluster: Cluster, state: StateFolder, parts: MeshImage['parts']): Promise<MeshImage> {
  const settings = state.settings();
  const listed = layoutOf(settings).nodes;
  const other = cluster.tower?.name ?? listed.find(({ implementation }) => implementation !== undefined)?.name;
  if (other !== undefined) {
    throw new ApiError('refused', 'save_refused', `a file holds only Runnel nodes, and ${other} is not one`, {
      hint: 'take a snapshot, or start the cluster with --keep and copy its folder once it has stopped',
    });
  }
  const running = cluster.nodes.filter(({ state: life }) => life !== 'down');
  await Promise.all(running.map((node) => node.stop()));
  try {
    const isUp = ({ name }: TopologyNode): boolean => running.some((node) => node.name === name);
    const nodes = listed.map((node) => imageOfNode(node, state.dataDir(node.name), isUp(node)));
    const chain = await imageOfChain(cluster.chain.rpc, nodes);
    const timeMs = Date.now() + 1_000 * cluster.chain.warpedSeconds;
    const network = cluster.standIns?.network.save();
    return { seed: settings.seed, generation: 0, timeMs, chain, nodes, parts: network ? { ...parts, network } : parts };
  } finally {
    await forEachLimited(running, STARTS_AT_ONCE, (node) => node.restart());
  }
}

function imageOfNode(settings: TopologyNode, dataDir: string, isUp: boolean): NodeImage {
  const database = readLatest(join(dataDir, DATABASE_FILE), imageOf);
  return { settings, words: readSeedFile(dataDir), isUp, database, backup: backupFileIn(dataDir).read() };
}

/** Reads the chain by RPC, so that a file from a bitcoind opens on the embedded chain too. */
async function imageOfChain(rpc: ChainRpc, nodes: readonly NodeImage[]): Promise<MeshImage['chain']> {
  const hashes = new Set([await hashAt(rpc, 0)]);
  for (const height of range(0, await heightOf(rpc))) hashes.add(await hashAt(rpc, height + 1));
  // A node that was down during a reorg needs the blocks of its own branch, to take them back.
  for (const { database } of nodes) {
    const branch: string[] = [];
    for (let hash = tipOf(database); hash !== undefined && !hashes.has(hash);) {
      branch.unshift(hash);
      hash = z
        .object({ previousblockhash: z.string() })
        .parse(await rpc.call('getblockheader', [hash])).previousblockhash;
    }
    for (const hash of branch) hashes.add(hash);
  }
  const records: MeshImage['chain']['records'][number][] = [];
  for (const hash of [...hashes].slice(1)) {
    records.push({
      type: 'block',
      raw: bytesOf(z.string().parse(await rpc.call('getblock', [hash, 0]))),
      verified: true,
    });
  }
  const mempool: Uint8Array[] = [];
  for (const { txid } of await mempoolOf(rpc)) mempool.push((await waitingTransaction(rpc, txid)).toBuffer());
  return { records, mempool, floorSatPerKvb: 0n, fundedHeight: 0 };
}

/** Returns the hash of the last block that a node has worked through. */
function tipOf({ tables }: DatabaseImage): string | undefined {
  const table = tables.find(({ name }) => name === 'chain_tip');
  const hash = table?.rows[0]?.[table.columns.indexOf('hash')];
  return typeof hash === 'string' ? hash : undefined;
}
