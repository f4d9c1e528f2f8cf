/** Lets a real node pay and be paid across mainnet's graph, and checks its balances and its pending payments. */
import { sumOf, type Msat, type NodeId } from '../../../protocols/units.ts';
import { KeyedGraph } from '../../../src/devnet/stand-ins/keyed-graph.ts';
import { mainnetChannels } from '../../../src/devnet/stand-ins/mainnet/mainnet.ts';
import { HashSeeded } from '../../../src/devnet/testing/seeded.ts';
import type { StandIn, TestNetwork } from '../../../src/devnet/testing/testing.ts';
import { loadTesting } from '../mesh/five-nodes.ts';
import { MAX_PARTS } from '../routing/terms.ts';
import { median, percentile, sum, table } from '../shared/figures.ts';
import { couldArrive } from '../simulate/true-flow.ts';

/** The four nodes with the largest enabled capacity. */
export const HUBS = [
  '033d8656219478701227199cbd6f670335c8d408a92ae88b962c49d4dc0e83e025',
  '03cde60a6323f7122d5178255766e38114b4722ede08f7c9e0c5df9b912cc201d6',
  '03a1f3afd646d77bdaf545cceaf079bab6057eae52c6319b63b5803d0989d6a72f',
  '03864ef025fde8fb587d989186ce6a4a186895ee44a926bfc370e2c366597a3f8f',
] as const;
const AMOUNTS_SAT = [1_000n, 10_000n, 100_000n, 1_000_000n];
const [CAPACITY_SAT, AT_ONCE, STEP_MS] = [500_000_000n, 10, 1_000];
/** A payment tries for 60 s, and a payee waits another 60 s for its missing parts. */
const MAX_PENDING_MS = 130_000;

interface Outcome {
  readonly row: string;
  readonly amountMsat: Msat;
  readonly isPossible: boolean;
  readonly attempts: number;
  /** Undefined if the payment has failed. */
  readonly feeMsat: Msat | undefined;
}

/** Returns a test of whether the hidden balances could carry an amount between a stand-in and any of the hubs. */
function oracleOf(network: TestNetwork, seed: string): (node: StandIn, amountMsat: Msat, isPayer: boolean) => boolean {
  const keyed = new KeyedGraph(seed);
  for (const channel of mainnetChannels()) keyed.addChannel(channel);
  const [{ graph }, numEdges, self] = [keyed, 2 * keyed.graph.channelCount, `02${'00'.repeat(32)}`];
  const capacityMsat = 1_000n * CAPACITY_SAT;
  const fees = { feeBaseMsat: 0, feeProportionalMillionths: 0, cltvExpiryDelta: 0 };
  const policy = { timestamp: 1, disabled: false, htlcMinimumMsat: 0n, htlcMaximumMsat: capacityMsat, ...fees };
  for (const [index, hub] of HUBS.entries())
    keyed.addChannel({
      shortChannelId: 10n ** 18n + BigInt(index),
      ends: [self, hub],
      capacityMsat,
      policies: [policy, policy],
    });
  const own = graph.nodeId(keyed.findNode(self));
  const offline = new Set(network.nodes().flatMap((node) => (node.offline ? node.nodeId : [])));
  const idOf = (edge: number): NodeId => graph.nodeId(keyed.source(edge));
  return ({ nodeId }, amountMsat, isPayer) => {
    const known: Msat[] = [];
    const balanceOf = (edge: number): Msat =>
      offline.has(idOf(edge)) ? 0n : network.channel(keyed.shortChannelId(edge)).balanceMsat(idOf(edge));
    const at = (edge: number): Msat => (known[edge] ??= edge < numEdges ? balanceOf(edge) : capacityMsat);
    return couldArrive({ graph, at }, isPayer ? nodeId : own, isPayer ? own : nodeId, amountMsat, MAX_PARTS);
  };
}

export async function usePayments(numSent: number, seed: string): Promise<{ text: string; faults: string[] }> {
  const { startMesh } = await loadTesting();
  const mesh = await startMesh({
    graph: 'mainnet',
    seed,
    nodes: [{ name: 'alice', channel: { maxFundingSat: CAPACITY_SAT } }],
    channels: HUBS.map((hub) => ['alice', hub, CAPACITY_SAT] as const),
  });
  const [{ network }, alice, random] = [mesh, mesh.node('alice'), new HashSeeded(`${seed} partners`)];
  const [partners, isPossible] = [network.nodes().filter(({ offline }) => !offline), oracleOf(network, seed)];
  const balanceMsat = async (): Promise<Msat> =>
    sumOf((await alice.channels()).channels.map(({ localMsat }) => localMsat));
  let expectedMsat = await balanceMsat();
  const [outcomes, faults, pending] = [[] as Outcome[], [] as string[], new Map<string, number>()];

  async function payOnce(index: number): Promise<void> {
    const isIncoming = index % 4 === 3;
    const [partner, amountMsat] = [random.pick(partners), 1_000n * random.pick(AMOUNTS_SAT)];
    const { invoice, paymentHash } = await (isIncoming ? alice : partner).invoice({ amountMsat });
    pending.set(paymentHash, 0);
    let paid = await (isIncoming ? partner : alice).pay({ invoice });
    while (paid.status === 'inFlight') paid = await mesh.wait(STEP_MS).then(() => alice.payment({ paymentHash }));
    pending.delete(paymentHash);
    const hasArrived = paid.status === 'succeeded';
    const own = isIncoming ? (await alice.invoices({ paymentHash })).invoices[0] : undefined;
    if ((own?.receivedMsat ?? partner.receivedMsat(paymentHash)) !== (hasArrived ? amountMsat : undefined))
      faults.push(`payer and payee disagree about ${paymentHash}`);
    if (hasArrived) expectedMsat += isIncoming ? amountMsat : -amountMsat - paid.feeMsat;
    outcomes.push({
      row: isIncoming ? 'received' : 'sent',
      amountMsat,
      isPossible: hasArrived || isPossible(partner, amountMsat, isIncoming),
      attempts: 'numAttempts' in paid ? paid.numAttempts : paid.attempts.length,
      feeMsat: hasArrived ? paid.feeMsat : undefined,
    });
  }

  const [total, held] = [Math.round((4 * numSent) / 3), new Set<string>()];
  let [numBegun, longestMs] = [0, 0];
  while (outcomes.length < total && longestMs <= MAX_PENDING_MS) {
    while (numBegun < total && numBegun - outcomes.length < AT_ONCE) void payOnce(numBegun++);
    await mesh.wait(STEP_MS);
    const heldNow = new Set(network.held().map(({ paymentHash }) => paymentHash));
    for (const [hash, sinceMs] of pending) pending.set(hash, heldNow.has(hash) ? 0 : sinceMs + STEP_MS);
    for (const hash of heldNow) held.add(hash);
    longestMs = Math.max(longestMs, ...pending.values());
    if (process.stderr.isTTY) process.stderr.write(`payment ${outcomes.length} of ${total}\r`);
  }
  for (const [hash, sinceMs] of pending) faults.push(`${hash} has been pending for ${sinceMs} ms without a held HTLC`);
  await mesh.settle();
  if ((await balanceMsat()) !== expectedMsat) faults.push(`alice has ${await balanceMsat()} msat, not ${expectedMsat}`);
  faults.push(...(await mesh.faults()));
  await mesh.stop();
  const waits = `${held.size} payments were held. Without a held HTLC, none was pending for over ${longestMs / 1_000} s.`;
  return { text: `${tableOf(outcomes)}\n\n${waits}`, faults };
}

function tableOf(outcomes: readonly Outcome[]): string {
  const rowOf = (row: string, amountSat: bigint): string[] => {
    const all = outcomes.filter((each) => each.row === row && each.amountMsat === 1_000n * amountSat);
    const possible = all.filter(({ isPossible }) => isPossible);
    const feesPpm = all.flatMap(({ feeMsat }) => (feeMsat === undefined ? [] : Number((feeMsat * 1_000n) / amountSat)));
    const attempts = possible.map((each) => each.attempts);
    const shares = [all, possible].map(({ length }) => ((100 * feesPpm.length) / length).toFixed(1));
    const tries = [(sum(attempts) / attempts.length).toFixed(2), percentile(attempts, 99)];
    return [row, amountSat, all.length, ...shares, ...tries, median(feesPpm), percentile(feesPpm, 90)].map(String);
  };
  const heads = ['', 'sat', 'payments', 'arrive %', 'of possible %', 'attempts', 'p99', 'fee ppm p50', 'p90'];
  return table([
    heads,
    ...['sent', 'received'].flatMap((row) => AMOUNTS_SAT.map((amountSat) => rowOf(row, amountSat))),
  ]);
}
