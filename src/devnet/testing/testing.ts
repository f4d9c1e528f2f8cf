/** Starts Lightning nodes and their chain for a test: `import { startMesh } from 'runnel/testing'`. */
import { randomBytes } from 'node:crypto';
import type { RateOptions } from '../../daemon/config/rate-functions.ts';
import { chainKinds, mempoolKinds, type ChainKind, type MempoolKind } from '../cluster/choices.ts';
import type { ModelInput } from '../stand-ins/model.ts';
import type { TestNetwork } from '../stand-ins/test-network.ts';
import { readTopology } from '../topology/file.ts';
import { topologyOf, type Topology, type TopologyInput } from '../topology/topology.ts';
import type { HostOptions } from './in-process/host.ts';
import { startInProcess } from './in-process/mesh.ts';
import { MeshError } from './mesh-error.ts';
import { loadingError, readMeshFile } from './mesh-file.ts';
import type { MeshImage } from './mesh-image.ts';
import { meshRates, rateFlags } from './mesh-rates.ts';
import { withNamedNodes, type MeshWith, type NamesOf } from './named-nodes.ts';
import { START_MS } from './simulated/chain.ts';
import type { Unreliable } from './unreliable/faults.ts';
import { withFaults, type ReliableNodes } from './unreliable/unreliable-mesh.ts';

export { ApiError, ConnectionError } from '../../api/errors.ts';
export { InputError } from '../../common/input/errors.ts';
export {
  TopologyError,
  type ChannelInput,
  type NodeInput,
  type Topology,
  type TopologyInput,
} from '../topology/topology.ts';
export type { RateFunction, RateOptions } from '../../daemon/config/rate-functions.ts';
export type { ChainStatus } from '../cluster/chain/inputs.ts';
export type { Conditions, DemandInput, Model, ModelInput } from '../stand-ins/model.ts';
export type * from '../stand-ins/test-network.ts';
export type { HoldTerms } from './hold-commands.ts';
export type { LndAccess } from './lnd-access.ts';
export { MeshError } from './mesh-error.ts';
export type { ScenarioInput } from './scenarios/scenario.ts';
export type { MeshWith, NamesOf } from './named-nodes.ts';
export type { NodeName, Snapshot, TestMesh, TestNode } from './test-mesh.ts';
export type { Fault, Unreliable, UnreliableOptions } from './unreliable/faults.ts';

export interface MeshOptions extends TopologyInput {
  /** A YAML or JSON file gives the nodes and channels. */
  readonly file?: string | undefined;
  /** The mesh begins as `save` wrote it to this file, instead of with `nodes` and `channels`. */
  readonly from?: string | undefined;
  /**
   * The nodes are part of this graph: `mainnet`, or a file from `lncli describegraph`, `lightning-cli listchannels` or
   * `runnel graph --json`. Its nodes are stand-ins (`mesh.network`), and a channel may name one by its id.
   */
  readonly graph?: string | undefined;
  /** The distributions of the stand-ins' balances, latencies, outages and held HTLCs. */
  readonly model?: ModelInput | undefined;
  /** The same seed, date and calls give the same journals. The default is a new seed. */
  readonly seed?: string | number | undefined;
  /** The date that the nodes' clock shows. The default is `today`, or a fixed day in 2023 if a seed is given. */
  readonly date?: Date | 'today' | undefined;
  /** With a seed here, the nodes' clients and URLs fail now and then as they do in production. */
  readonly unreliable?: Unreliable | undefined;
  /** All nodes convert prices by these settings, such as `{ sources: ['fixed:100000usd'] }`. A source may be a function. */
  readonly rates?: RateOptions | undefined;
  /** Each node runs as a `runneld` of its own, on real time. The methods are the same, but a seed replays nothing. */
  readonly processes?: boolean | undefined;
  /** A mesh on processes can run on a real bitcoind: RUNNEL_BITCOIND, or one on the PATH. */
  readonly chain?: ChainKind | undefined;
  /** On processes, the nodes serve lnd's API (`node.lnd`) only with this. In one process they always do. */
  readonly lndApi?: boolean | undefined;
  /** With `cluster`, the embedded chain has the mempool rules of Bitcoin Core 31. The default is those of Core 29. */
  readonly mempool?: MempoolKind | undefined;
}

/** Starts a mesh, and resolves once its channels can be used and every node knows them. `stop` ends it. */
export async function startMesh<const Options extends MeshOptions>(
  options: Options,
): Promise<
  MeshWith<NamesOf<Options>> &
    (Options['unreliable'] extends Unreliable ? ReliableNodes : unknown) &
    (Options['graph'] extends string ? { readonly network: TestNetwork } : unknown)
>;
export async function startMesh(options: MeshOptions): Promise<MeshWith<never>> {
  checkOptions(options);
  const { unreliable } = options;
  if (unreliable !== undefined) return withFaults(unreliable, () => startMesh({ ...options, unreliable: undefined }));
  const { from, mempool } = options;
  const seed = String(options.seed ?? randomBytes(4).toString('hex'));
  assertOneOrigin(options);
  const origin = from === undefined ? await topologyIn(options) : readMeshFile(from);
  checkKind(options);
  const network = await networkIn(options, seed, origin);
  const rates = meshRates(options.rates);
  if (options.processes === true) {
    // A mesh in one process needs none of these modules.
    const { startOnProcesses } = await import('./processes/mesh.ts');
    const { savedMesh } = await import('../cluster/snapshots/unpack.ts');
    const start = 'chain' in origin ? savedMesh(from ?? '', origin) : origin;
    return withNamedNodes(
      await startOnProcesses(start, {
        seed,
        chain: options.chain,
        mempool,
        lndApi: options.lndApi,
        network,
        flags: rateFlags(options.rates),
      }),
    );
  }
  const host: HostOptions = {
    seed,
    date: dateOf(options),
    simulation: { mempool },
    adjust: (node) => ({ rates, ...node }),
  };
  const starting =
    network === undefined
      ? startInProcess(origin, host).then(({ mesh }) => mesh)
      : (await import('../stand-ins/in-process.ts')).startWithStandIns(origin, host, network);
  const mesh = await starting.catch((error: unknown) => {
    throw from === undefined ? error : loadingError(from, error);
  });
  return withNamedNodes(mesh);
}

const OPTIONS: Record<keyof MeshOptions, true> = {
  nodes: true,
  channels: true,
  file: true,
  from: true,
  graph: true,
  model: true,
  seed: true,
  date: true,
  unreliable: true,
  processes: true,
  chain: true,
  rates: true,
  mempool: true,
  lndApi: true,
};

/** Plain JavaScript has no compiler to find a misspelt option. */
function checkOptions(options: MeshOptions): void {
  const refuse = (message: string): never => {
    throw new MeshError('invalid_options', message);
  };
  if (typeof options !== 'object' || options === null || Array.isArray(options))
    refuse("expected options, such as { channels: [['alice', 'bob']] }");
  for (const key of Object.keys(options))
    if (!Object.hasOwn(OPTIONS, key)) refuse(`${key} is no option: expected ${Object.keys(OPTIONS).join(', ')}`);
  if (!['undefined', 'string'].includes(typeof options.seed) && !Number.isSafeInteger(options.seed))
    refuse('seed: expected a string or a whole number');
  for (const key of ['file', 'from', 'graph'] as const)
    if (options[key] !== undefined && typeof options[key] !== 'string') refuse(`${key}: expected a string`);
}

function assertOneOrigin({ from, file, nodes, channels }: MeshOptions): void {
  if ([from, file, nodes ?? channels].filter((origin) => origin !== undefined).length <= 1) return;
  throw new MeshError('invalid_options', 'expected either from, or file, or nodes and channels: each gives all nodes');
}

const topologyIn = async (options: MeshOptions): Promise<Topology> =>
  options.file === undefined ? topologyOf(options) : readTopology(options.file);

/** A mesh without a graph loads nothing of the stand-ins. */
async function networkIn({ graph, model, from }: MeshOptions, seed: string, origin: Topology | MeshImage) {
  const earlier = 'chain' in origin ? { path: from ?? '', saved: origin.parts['network'] } : undefined;
  if ((graph ?? model ?? earlier?.saved) === undefined) return undefined;
  return (await import('../stand-ins/saved.ts')).planNetwork({ graph, seed, model, earlier });
}

function checkKind({ chain = 'embedded', mempool, processes, date = 'today' }: MeshOptions): void {
  const refuse = (message: string): never => {
    throw new MeshError('invalid_options', message);
  };
  if (!chainKinds.includes(chain)) refuse(`chain: expected ${chainKinds.join(' or ')}, got ${String(chain)}`);
  if (mempool !== undefined && !mempoolKinds.includes(mempool))
    refuse(`mempool: expected ${mempoolKinds.join(' or ')}, got ${String(mempool)}`);
  if (chain === 'bitcoind' && processes !== true) refuse('a bitcoind runs on real time: add { processes: true }');
  if (processes === true && date !== 'today')
    refuse('processes begin today: leave date out, and call warp for a later day');
}

function dateOf({ seed, date }: MeshOptions): number | 'today' {
  if (date === undefined) return seed === undefined ? 'today' : START_MS;
  if (date === 'today') return date;
  // The chain's first blocks are of that day, and a block's time has 32 bits.
  if (date instanceof Date && date.getTime() >= START_MS && date.getUTCFullYear() < 2_100) return date.getTime();
  const earliest = new Date(START_MS).toISOString();
  throw new MeshError(
    'invalid_options',
    `date: expected 'today' or a Date from ${earliest} to 2099, got ${String(date)}`,
  );
}
