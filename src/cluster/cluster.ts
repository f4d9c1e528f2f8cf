/** Starts the chain, nodes and tower of a cluster. Only a few nodes start at a time, so that two cores are enough. */
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { ChainProcess } from './chain-process.ts';
import type { DaemonProcess } from './daemon-process.ts';
import { nameOf } from './names.ts';
import { NodeProcess } from './node-process.ts';
import { freePorts, isPortFree } from './ports.ts';
import type { ProcessGroup } from './process.ts';
import { programPath } from './programs.ts';
import { writeCommand, type Settings, type StateFolder } from './state.ts';
import { range } from './topology.ts';
import { TOWER_NAME, TowerProcess } from './tower-process.ts';
import { forEachLimited } from './wait.ts';

/** This many daemons start at a time, since each uses a whole core meanwhile. */
const STARTS_AT_ONCE = 2;
/**
 * All nodes together ask the chain at most 50 times a second. In a small cluster, each node asks ten times a second.
 */
const chainPollMs = (nodes: number): number => Math.max(100, 20 * nodes);

export interface Cluster {
  readonly chain: ChainProcess;
  readonly nodes: readonly NodeProcess[];
  readonly tower?: TowerProcess;
}

export interface ClusterStart {
  readonly group: ProcessGroup;
  readonly state: StateFolder;
  readonly settings: Settings;
  /** The ports of the nodes' APIs, and then that of the tower's. Without them, any free ports are used. */
  readonly apiPorts?: readonly number[];
  /** Further flags for the nodes' daemons. */
  readonly flags?: readonly string[];
  readonly onStarted?: (name: string) => void;
}

export async function startCluster({
  group,
  state,
  settings,
  apiPorts = [],
  flags = [],
  onStarted,
}: ClusterStart): Promise<Cluster> {
  const chain = await ChainProcess.start(group, {
    kind: settings.chain,
    folder: state.chain,
    logPath: state.logPath('chain'),
  });
  onStarted?.('chain');
  const optionsOf = (name: string, index: number) => ({
    name,
    dataDir: state.dataDir(name),
    logPath: state.logPath(name),
    apiPort: apiPorts[index] ?? 0,
    chain,
    chainPollMs: chainPollMs(settings.nodes),
  });
  const announced = <Daemon extends DaemonProcess>(daemon: Daemon): Daemon => {
    const { name, dataDir } = daemon.options;
    mkdirSync(dirname(state.commandPath(name)), { recursive: true });
    writeCommand(state.commandPath(name), programPath('runnel'), ['--datadir', dataDir]);
    onStarted?.(name);
    return daemon;
  };
  // The tower comes first: a node of an earlier run asks it at its start whether its database is old.
  const tower =
    settings.towerPort === undefined
      ? undefined
      : announced(
          await TowerProcess.start(group, { ...optionsOf(TOWER_NAME, settings.nodes), port: settings.towerPort }),
        );
  const nodes: NodeProcess[] = [];
  await forEachLimited(range(0, settings.nodes), STARTS_AT_ONCE, async (index) => {
    const name = nameOf(index);
    const port = settings.ports[index];
    if (port === undefined) throw new RangeError(`no port for ${name}`);
    const lightningPort = settings.ports[settings.nodes + index] ?? 0;
    const node = await NodeProcess.start(group, { ...optionsOf(name, index), port, lightningPort, flags });
    await tower?.watchFor(node);
    nodes[index] = announced(node);
  });
  return { chain, nodes, ...(tower && { tower }) };
}

/**
 * Returns two ports for each of `numNodes` nodes, and then one for each of `numTowers` towers. Ports of an earlier run
 * are used again, except those that another program has taken.
 */
export async function choosePorts(numNodes: number, earlier: readonly number[], numTowers = 0): Promise<number[]> {
  const fresh = await freePorts(2 * numNodes + numTowers);
  return Promise.all(
    fresh.map(async (other, index) => {
      const port = earlier[index];
      return port !== undefined && (await isPortFree(port)) ? port : other;
    }),
  );
}
