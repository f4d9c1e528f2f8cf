/** Reads the graph of `--graph`, and makes a cluster's first payments across it. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../../protocols/json.ts';
import { CLUSTER_FILE } from '../../daemon/data-files.ts';
import type { ClusterStandIns } from '../stand-ins/cluster.ts';
import type { ModelInput } from '../stand-ins/model.ts';
import type { NetworkPlan } from '../stand-ins/saved.ts';
import type { StandIn } from '../stand-ins/test-network.ts';
import { faultsOf, openingBooks } from '../testing/processes/faults.ts';
import { HashSeeded, scaled } from '../testing/seeded.ts';
import { withoutGraph, type Topology } from '../topology/topology.ts';
import type { Cluster } from './cluster.ts';
import { nameOf } from './names.ts';
import type { NodeProcess } from './node-process.ts';
import type { ClusterOptions } from './options.ts';
import { receivedBy, type PaymentOutcome } from './payments.ts';
import { renderOutcome, type Report } from './report.ts';
import { takeFirstSnapshot, takeLaterSnapshot } from './snapshot.ts';
import type { SavedMesh } from './snapshots/unpack.ts';
import { NETWORK_FILE } from './state.ts';
import { range } from './topology.ts';

const DEFAULT_NODES = 2;
/** The first payments are of this size, to and from the largest stand-ins. */
const [MIN_MSAT, MAX_MSAT, NUM_PARTNERS] = [1_000_000, 200_000_000, 500];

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
  const network = (await planNetwork({ graph, seed, model: model as ModelInput | undefined, earlier })) as NetworkPlan;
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

/** Pays stand-ins and is paid by them, in turn. A failed payment is no fault here, since the real network fails some. */
export async function tryOutGraph(
  cluster: Cluster,
  standIns: ClusterStandIns,
  count: number,
  say: (text: string) => void,
): Promise<Report> {
  const { network } = standIns;
  const random = new HashSeeded(`${network.keyed.seed} payments`);
  const own = cluster.nodes.filter(({ standsFor }) => standsFor === undefined);
  const online = standIns
    .commands(() => {})
    .nodes()
    .filter(({ offline }) => !offline);
  const partners = online.slice(0, NUM_PARTNERS);
  return network.withoutHolds(async () => {
    const before = await takeFirstSnapshot(cluster);
    const books = await openingBooks(cluster);
    const outcomes: PaymentOutcome[] = [];
    if (count > 0) say(count === 1 ? '1 payment:' : `${count} payments:`);
    for (const index of range(0, own.length * partners.length === 0 ? 0 : count)) {
      const [node, standIn] = [random.pick(own), random.pick(partners)];
      const outcome = await payOnce(node, standIn, BigInt(scaled(random, MIN_MSAT, MAX_MSAT)), index % 2 === 0);
      say(renderOutcome(outcome));
      outcomes.push(outcome);
    }
    const nodes = await takeLaterSnapshot(cluster, before);
    const unpaid = outcomes.filter(
      ({ status, amountMsat, receivedMsat }) => receivedMsat !== (status === 'succeeded' ? amountMsat : undefined),
    );
    const problems = unpaid.map(
      (outcome) => `${renderOutcome(outcome)}, and ${outcome.to} received ${outcome.receivedMsat ?? 0n} msat`,
    );
    // The books can be compared only at rest, and an earlier run may have left a held payment.
    const isAtRest = nodes.every(({ channels }) => channels.every(({ numHtlcs }) => numHtlcs === 0));
    return { nodes, outcomes, problems: [...problems, ...(isAtRest ? await faultsOf(cluster, books) : [])] };
  });
}

async function payOnce(
  node: NodeProcess,
  standIn: StandIn,
  amountMsat: bigint,
  isOutgoing: boolean,
): Promise<PaymentOutcome> {
  const other = standIn.originalId.slice(0, 12);
  const started = performance.now();
  const { invoice, paymentHash } = await (isOutgoing ? standIn : node.client).invoice({ amountMsat });
  const paid = isOutgoing ? await node.client.pay({ invoice: invoice ?? '' }) : await standIn.pay({ invoice });
  const { status, feeMsat, failure } = paid;
  const elapsedMs = Math.round(performance.now() - started);
  const receivedMsat = isOutgoing ? standIn.receivedMsat(paymentHash) : await receivedBy(node, paymentHash);
  return {
    ...(isOutgoing ? { from: node.name, to: other } : { from: other, to: node.name }),
    kind: 'invoice',
    amountMsat,
    status,
    feeMsat,
    parts: paid.attempts.flatMap((attempt) => (attempt.status === 'succeeded' ? [attempt.route.hops] : [])),
    elapsedMs,
    ...(failure && { failure: failure.message, reason: failure.code }),
    ...(receivedMsat !== undefined && { receivedMsat }),
  };
}
