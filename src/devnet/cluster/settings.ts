/** Chooses the settings of a cluster, with the ports of its nodes. */
import { createHash } from 'node:crypto';
import { RunnelError } from '../../../protocols/errors.ts';
import { MAX_NODES, asJson, type Topology } from '../topology/topology.ts';
import { choosePorts, type NodePorts } from './cluster.ts';
import { layoutOf } from './layout.ts';
import type { ClusterOptions } from './options.ts';
import { freePorts } from './ports.ts';
import { StateError, type Settings, type StateFolder } from './state.ts';
import { range } from './topology.ts';

/** Returns the settings of the folder's earlier run, or those of the command line and of the topology `given`. */
export async function chooseSettings(options: ClusterOptions, state: StateFolder, given?: Topology): Promise<Settings> {
  const earlier = state.load();
  const givenHash =
    given &&
    createHash('sha256')
      .update(JSON.stringify(asJson(given)))
      .digest('hex');
  if (earlier !== undefined) assertSameOrigin(earlier, givenHash, options, state);
  for (const name of ['nodes', 'with', 'liquidity', 'topology', 'seed', 'chain'] as const) {
    if (earlier === undefined || !options.given.has(name) || String(earlier[name]) === String(options[name])) continue;
    const had = earlier[name] === undefined ? `no --${name}` : `--${name} ${String(earlier[name])}`;
    throw new StateError(
      'other_cluster',
      `the cluster in ${state.path} has ${had}: leave the option out, or choose another folder`,
    );
  }
  const { topology, seed, chain, with: foreign } = options;
  const first = {
    nodes: given?.nodes.length ?? options.nodes,
    with: foreign,
    liquidity: options.liquidity,
    topology,
    seed,
    chain,
    layout: given,
    givenHash,
  };
  const nodes = layoutOf(earlier ?? first).nodes.length;
  if (nodes > MAX_NODES)
    throw new RunnelError(
      'too_many_nodes',
      `--nodes and ${options.liquidity ? 'the other options' : '--with'} make ${nodes} nodes: choose at most ${MAX_NODES}`,
    );
  const { basePort } = options;
  // The nodes of an earlier run rely on its tower, so a cluster keeps one for good.
  const numTowers = options.tower || earlier?.towerPort !== undefined ? 1 : 0;
  const ports =
    basePort === undefined
      ? await choosePorts(nodes, [...(earlier?.ports ?? []), ...[earlier?.towerPort ?? []].flat()], numTowers)
      : portsFrom(basePort, nodes, numTowers);
  const [towerPort] = ports.splice(2 * nodes);
  const settings = { ...(earlier ?? first), ports, ...(towerPort !== undefined && { towerPort }) };
  state.save(settings);
  return settings;
}

/** Throws `StateError` if the command line asks for other nodes and channels than the folder's cluster began with. */
function assertSameOrigin(
  earlier: Settings,
  givenHash: string | undefined,
  options: ClusterOptions,
  state: StateFolder,
): void {
  const [flag] = ['nodes', 'topology'].filter((name) => options.given.has(name) && earlier.givenHash !== undefined);
  if (flag === undefined && (givenHash === undefined || givenHash === earlier.givenHash)) return;
  throw new StateError(
    'other_cluster',
    `the cluster in ${state.path} began with other nodes or channels: leave --${flag ?? 'file'} out, or choose another folder`,
  );
}

/** Each node has three ports. The first is for the mesh; these are the places of the other two. */
const [API, LIGHTNING] = [1, 2] as const;
const portOf = (basePort: number, node: number): number => basePort + 3 * node;

/** Returns the ports in the order of `choosePorts`. A tower has the place of one more node. */
function portsFrom(basePort: number, nodes: number, numTowers: number): number[] {
  if (portOf(basePort, nodes + numTowers) - 1 > 65_535)
    throw new RunnelError(
      'no_ports',
      `--base-port ${basePort} leaves too few ports for ${nodes} nodes: choose a lower port`,
    );
  return [
    ...[0, LIGHTNING].flatMap((use) => range(0, nodes).map((node) => portOf(basePort, node) + use)),
    ...range(nodes, nodes + numTowers).map((tower) => portOf(basePort, tower)),
  ];
}

/** Returns the ports for a node that joins a running cluster. With `--base-port` they are the first three unused ones. */
export async function portsForAnother({ ports, towerPort }: Settings, basePort?: number): Promise<NodePorts> {
  // A node that is down does not hold its ports, but will need them again.
  const isUnused = (port: number): boolean => !ports.includes(port) && port !== towerPort;
  if (basePort === undefined) {
    const [port = 0, lightningPort = 0] = (await freePorts(ports.length + 3)).filter(isUnused);
    return { port, lightningPort, apiPort: 0 };
  }
  let port = basePort;
  while (!isUnused(port)) port = portOf(port, 1);
  if (port + LIGHTNING <= 65_535) return { port, lightningPort: port + LIGHTNING, apiPort: port + API };
  throw new RunnelError('no_ports', `--base-port ${basePort} leaves no ports for another node`);
}

/** Returns the ports of the APIs of so many daemons that `--base-port` leads to, or none without it. */
export const apiPortsOf = ({ basePort }: ClusterOptions, daemons: number): number[] =>
  basePort === undefined ? [] : range(0, daemons).map((daemon) => portOf(basePort, daemon) + API);
