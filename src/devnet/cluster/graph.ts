/** Reads the graph of `--graph`, and makes a cluster's first payments across it. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../../protocols/json.ts';
import { CLUSTER_FILE } from '../../daemon/data-files.ts';
import type { ClusterStandIns } from '../stand-ins/cluster.ts';
import type { ModelInput } from '../stand-ins/model.ts';
import type { NetworkPlan } from '../stand-ins/saved.ts';
import { faultsOf, openingBooks } from '../testing/processes/faults.ts';
import { HashSeeded, scaled } from '../testing/seeded.ts';
import { withoutGraph, type Topology } from '../topology/topology.ts';
import type { Cluster } from './cluster.ts';
import { nameOf } from './names.ts';
import type { ClusterOptions } from './options.ts';
import { makePayment, type PaymentOutcome } from './payments.ts';
import { renderOutcome, type Report } from './report.ts';
import { takeFirstSnapshot, takeLaterSnapshot } from './snapshot.ts';
import type { SavedMesh } from './snapshots/unpack.ts';
import { NETWORK_FILE } from './state.ts';
import { range } from './topology.ts';

const DEFAULT_NODES = 2;
/** The first payments are of this size, and go to the largest stand-ins. */
const [MIN_MSAT, MAX_MSAT, NUM_PAYEES] = [1_000_000, 200_000_000, 500];

/** Returns the stand-ins, if the cluster has a graph, and the topology that it is given, with its gateways. */
export async function planGraph(
  options: ClusterOptions,
  written: Topology | undefined,
  saved: SavedMesh | undefined,
  say: (text: string) => void,
): Promise<{ readonly network?: NetworkPlan | undefined; readonly given: Topology | undefined }> {
  const { graph, seed, model } = options;
  const earlier =
    saved === undefined ? keptIn(options.keep) : { path: saved.path, saved: saved.image.parts['network'] };
  if ((graph ?? model ?? earlier?.saved) === undefined) return { given: written && withoutGraph(written) };
  const { planNetwork } = await import('../stand-ins/saved.ts');
  const { defaultTopology } = await import('../stand-ins/gateway-nodes.ts');
  if (graph !== undefined) say(`reading the graph ${graph}`);
  const network = await planNetwork({ graph, seed, model: model as ModelInput | undefined, earlier });
  const { nodeCount, channelCount } = network.keyed.graph;
  say(`${nodeCount} stand-in nodes, with ${channelCount} channels`);
  if (written !== undefined || earlier !== undefined)
    return { network, given: written && network.withGateways(written) };
  const names = range(0, options.given.has('nodes') ? options.nodes : DEFAULT_NODES).map(nameOf);
  return { network, given: defaultTopology(network.keyed, names) };
}

function keptIn(path: string | undefined): { readonly path: string; readonly saved: unknown } | undefined {
  if (path === undefined || !existsSync(join(path, CLUSTER_FILE))) return undefined;
  const file = join(path, NETWORK_FILE);
  return { path, saved: existsSync(file) ? (parseJson(readFileSync(file, 'utf8')) ?? {}) : undefined };
}

/** Lets the user's nodes pay stand-ins. A failed payment is no fault here, since the real network fails some too. */
export async function tryOutGraph(
  cluster: Cluster,
  standIns: ClusterStandIns,
  count: number,
  say: (text: string) => void,
): Promise<Report> {
  const random = new HashSeeded(`${standIns.network.keyed.seed} payments`);
  const payers = cluster.nodes.filter(({ standsFor }) => standsFor === undefined);
  const largest = standIns.commands().nodes().slice(0, NUM_PAYEES);
  const payees = largest.filter(({ offline }) => !offline);
  const [before, books] = [await takeFirstSnapshot(cluster), await openingBooks(cluster)];
  const outcomes: PaymentOutcome[] = [];
  await standIns.network.withoutHolds(async () => {
    while (outcomes.length < count && payers.length * payees.length > 0) {
      const [payer, payee] = [random.pick(payers), random.pick(payees)];
      const amountMsat = BigInt(scaled(random, MIN_MSAT, MAX_MSAT));
      const { invoice } = await payee.invoice({ amountMsat });
      const to = { name: payee.nodeId.slice(0, 12), id: payee.nodeId, client: payer.client };
      outcomes.push(await makePayment(payer, to, { kind: 'invoice', amountMsat, invoice }));
      say(renderOutcome(outcomes.at(-1) as PaymentOutcome));
    }
  });
  const nodes = await takeLaterSnapshot(cluster, before);
  // The accounts can be compared only at rest, and an earlier run may have left a held payment.
  const isAtRest = nodes.every(({ channels }) => channels.every(({ numHtlcs }) => numHtlcs === 0));
  return { nodes, outcomes, problems: isAtRest ? await faultsOf(cluster, books) : [], isUnchecked: !isAtRest };
}
