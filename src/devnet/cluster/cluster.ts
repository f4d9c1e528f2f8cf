/** Starts the chain, nodes and tower of a cluster. Only a few nodes start at a time, so that two cores are enough. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LoopbackRelay } from '../nostr/loopback-relay.ts';
import type { ClusterStandIns } from '../stand-ins/cluster.ts';
import type { NetworkPlan } from '../stand-ins/saved.ts';
import { flagsOf } from '../topology/node-settings.ts';
import type { TopologyNode } from '../topology/topology.ts';
import { ChainProcess } from './chain-process.ts';
import { labelOf, type ChainBackend, type MempoolKind } from './choices.ts';
import type { DaemonProcess } from './daemon-process.ts';
import { MIXED_FLAGS, chainFor, implementationsOf, inStartOrder, notMixed } from './foreign/mixed.ts';
import { ownCommandPath } from './foreign/own-command.ts';
import { FIRST_USABLE_HEIGHT } from './foreign/shared-chain.ts';
import { layoutOf } from './layout.ts';
import { Links } from './links/links.ts';
import { lndFlagsFor } from './lnd-api.ts';
import { NodeProcess } from './node-process.ts';
import { freePorts, isPortFree, reservePorts } from './ports.ts';
import type { ProcessGroup } from './process.ts';
import { programPath } from './programs.ts';
import { writeScript } from './script.ts';
import type { Sharing } from './sharing/sharing.ts';
import { SIGNED_NODE, startClusterSigner, type SignerProcess } from './signer-process.ts';
import type { Settings, StateFolder } from './state.ts';
import { TOWER_NAME, TowerProcess } from './tower-process.ts';
import { forEachLimited } from './wait.ts';

/** This many daemons start at a time, since each uses a whole core meanwhile. */
export const STARTS_AT_ONCE = 2;
/**
 * All nodes together ask the chain at most 50 times a second. In a small cluster, each node asks ten times a second.
 */
const chainPollMs = (nodes: number): number => Math.max(100, 20 * nodes);

export interface Cluster {
  readonly chain: ChainProcess;
  readonly nodes: readonly NodeProcess[];
  readonly tower?: TowerProcess;
  /** The first node's validating signer. */
  readonly signer?: SignerProcess | undefined;
  readonly links: Links;
  /** Present in a cluster with a graph. */
  readonly standIns?: ClusterStandIns | undefined;
  /** With `--standby`, `daemon` follows the log of `node`, and takes over when that is gone. */
  readonly standby?: { readonly node: NodeProcess; readonly daemon: NodeProcess };
}

export interface NodePorts {
  readonly port: number;
  readonly lightningPort: number;
  /** With 0, any free port is used. */
  readonly apiPort: number;
}

export interface StartedCluster extends Cluster {
  /** This list changes in place, so that all who hold it see nodes come and go. */
  readonly nodes: NodeProcess[];
  /** Starts one more node, and leaves it to the caller to list it. */
  startNode(node: TopologyNode, ports: NodePorts, alias?: string): Promise<NodeProcess>;
}

export interface ClusterStart {
  readonly group: ProcessGroup;
  readonly state: StateFolder;
  readonly settings: Settings;
  /** The ports of the nodes' APIs, and then that of the tower's. Without them, any free ports are used. */
  readonly apiPorts?: readonly number[];
  /** Further flags for the nodes' daemons. */
  readonly flags?: readonly string[];
  /** With `p2p`, all daemons are light nodes. This needs the embedded chain. */
  readonly chainBackend?: ChainBackend | undefined;
  /** The rules of the embedded chain's mempool. */
  readonly mempool?: MempoolKind | undefined;
  /** True to have Runnel's nodes serve lnd's API. */
  readonly lndApi?: boolean | undefined;
  readonly hasSigner?: boolean | undefined;
  readonly network?: NetworkPlan | undefined;
  readonly sharing?: Sharing | undefined;
  readonly onStarted?: (name: string) => void;
}

export async function startCluster({
  group,
  state,
  settings,
  apiPorts = [],
  flags = [],
  chainBackend,
  mempool,
  lndApi = false,
  hasSigner = false,
  network,
  sharing,
  onStarted,
}: ClusterStart): Promise<StartedCluster> {
  const listed = layoutOf(settings).nodes;
  const foreign = implementationsOf(listed);
  const isMixed = foreign.length > 0;
  const nodes: NodeProcess[] = [];
  const standIns =
    network && new (await import('../stand-ins/cluster.ts')).ClusterStandIns(network, group, state, nodes);
  const nostrRelay = await startNostrRelay(group, state);
  const [p2pPort] = sharing === undefined ? await freePorts(1) : [sharing.share.chainPort];
  const chain = await ChainProcess.start(group, {
    p2pPort,
    p2pShared: sharing?.listenHost,
    mempool,
    kind: chainFor(foreign, settings.chain),
    isShared: isMixed,
    folder: state.chain,
    logPath: state.logPath('chain'),
  });
  // lnd and eclair also wait for a chain whose last block is old, so at least one is mined.
  if (isMixed) await chain.mine(Math.max(1, FIRST_USABLE_HEIGHT - (await chain.height())));
  onStarted?.('chain');
  const signer = await startClusterSigner(group, state, chain, hasSigner);
  if (signer !== undefined) onStarted?.(`${SIGNED_NODE}'s signer`);
  const optionsOf = (name: string, apiPort = 0) => ({
    name,
    dataDir: state.dataDir(name),
    logPath: state.logPath(name),
    apiPort,
    chain,
    chainBackend,
    chainPollMs: chainPollMs(listed.length),
  });
  const announced = <Daemon extends DaemonProcess>(daemon: Daemon): Daemon => {
    const { name, dataDir, implementation } = daemon.options;
    mkdirSync(dirname(state.commandPath(name)), { recursive: true });
    writeScript(state.commandPath(name), [process.execPath, programPath('runnel'), '--datadir', dataDir]);
    if (implementation !== undefined) writeScript(state.commandPath(`${name}-cli`), [ownCommandPath(dataDir)]);
    onStarted?.(labelOf(daemon.options));
    return daemon;
  };
  // The tower comes first: a node of an earlier run asks it at its start whether its database is old.
  const tower =
    settings.towerPort === undefined
      ? undefined
      : announced(
          await TowerProcess.start(group, {
            ...optionsOf(TOWER_NAME, apiPorts[listed.length]),
            port: settings.towerPort,
          }),
        );
  const startNode = async (
    given: TopologyNode,
    { apiPort, ...ports }: NodePorts,
    alias?: string,
  ): Promise<NodeProcess> => {
    // The port is chosen here and not by the daemon, so that it stays over restarts.
    const [ownPort] = apiPort === 0 ? await freePorts(1) : [apiPort];
    const { name, implementation } = given;
    if (implementation !== undefined && !isMixed) throw notMixed(implementation);
    const own = ['--nwc-relays', nostrRelay, ...flags, ...(isMixed ? MIXED_FLAGS : []), ...flagsOf(given)];
    const servesLnd = lndApi && implementation === undefined;
    if (servesLnd) own.push(...(await lndFlagsFor(state.dataDir(name))));
    if (signer !== undefined && name === SIGNED_NODE) own.push('--signer-address', signer.address);
    const gateway = standIns?.gatewayOf(given);
    if (standIns !== undefined && gateway === undefined) own.push('--given-graph-file', standIns.graphPath);
    const options = { ...optionsOf(name, ownPort), ...ports, implementation, gateway, alias, servesLnd, flags: own };
    const node = await NodeProcess.start(group, { ...options, sharing });
    try {
      if (implementation === undefined) await tower?.watchFor(node);
      return announced(node);
    } catch (error) {
      // No list has the node yet, so nobody else could end it.
      await node.kill();
      throw error;
    }
  };
  // Other implementations also wait while they start, so more of them fit on the cores.
  await forEachLimited(inStartOrder(listed), isMixed ? 2 * STARTS_AT_ONCE : STARTS_AT_ONCE, async ([index, node]) => {
    const port = settings.ports[index];
    if (port === undefined) throw new RangeError(`no port for ${node.name}`);
    const lightningPort = settings.ports[listed.length + index] ?? 0;
    nodes[index] = await startNode(node, { port, lightningPort, apiPort: apiPorts[index] ?? 0 });
  });
  return { chain, nodes, links: new Links(nodes), standIns, signer, startNode, ...(tower && { tower }) };
}

/**
 * Returns two ports for each of `numNodes` nodes, and then one for each of `numTowers` towers. Ports of an earlier run
 * are used again, except those that another program has taken.
 */
export async function choosePorts(numNodes: number, earlier: readonly number[], numTowers = 0): Promise<number[]> {
  await reservePorts(earlier);
  const fresh = await freePorts(2 * numNodes + numTowers);
  return Promise.all(
    fresh.map(async (other, index) => {
      const port = earlier[index];
      return port !== undefined && (await isPortFree(port)) ? port : other;
    }),
  );
}

/** Starts a cluster's Nostr relay, and returns its URL. A kept cluster has the same port again, since apps hold it. */
async function startNostrRelay(group: ProcessGroup, state: StateFolder): Promise<string> {
  const path = join(state.path, 'nostr-relay.port');
  const earlier = existsSync(path) ? Number(readFileSync(path, 'utf8')) : 0;
  const ports = earlier > 0 && (await isPortFree(earlier)) ? [earlier] : await freePorts(1);
  await reservePorts(ports);
  const relay = await LoopbackRelay.start(ports[0]);
  group.afterStop(() => relay.close());
  if (state.isKept) writeFileSync(path, `${ports[0]}\n`);
  return relay.url;
}
