/** Pays each node that has no channel yet and may buy one, and checks what that did to all balances and books. */
import { toSatFloor, type Sat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { isProvider } from '../topology/newcomers.ts';
import { depthFor, type Topology } from '../topology/topology.ts';
import { waysFrom } from '../topology/ways.ts';
import { findProblems } from './check.ts';
import type { Cluster } from './cluster.ts';
import { waitForChain } from './funding.ts';
import type { NodeProcess } from './node-process.ts';
import { makePayment } from './payments.ts';
import { renderOutcome, type Report } from './report.ts';
import { takeLaterSnapshot, type NodeSnapshot } from './snapshot.ts';

const AMOUNT_MSAT = 50_000_123n;

type Say = (text: string) => void;

/** Returns the report with these payments, and with the faults that they show. */
export async function withFirstSales(cluster: Cluster, layout: Topology, paid: Report, say: Say): Promise<Report> {
  let report = paid;
  for (const [index, shop] of cluster.nodes.entries()) {
    const { empty, liquidity } = layout.nodes[index] ?? {};
    if (empty !== true || !liquidity?.maxPriceSat || report.nodes[index]?.channels.length !== 0) continue;
    const payerId = payerIn(report.nodes, layout)?.id;
    const payer = cluster.nodes.find(({ id }) => id === payerId);
    if (payer === undefined) say(`${shop.name} is not paid: no node can send ${formatMsat(AMOUNT_MSAT)} to an LSP`);
    else report = await withSale({ cluster, layout, payer, shop, say }, report);
  }
  return report;
}

/** Finds a node that can pay through every provider, by preference one of another implementation. */
function payerIn(nodes: readonly NodeSnapshot[], layout: Topology): NodeSnapshot | undefined {
  const providers = nodes.filter((_, index) => layout.nodes[index] && isProvider(layout.nodes[index]));
  const arcs = nodes.flatMap(({ id, channels }) =>
    channels
      .filter(({ announced, spendableMsat }) => announced && spendableMsat > AMOUNT_MSAT)
      .map(({ nodeId }) => ({ from: id, to: nodeId })),
  );
  const able = nodes.filter(({ id }) => providers.length > 0 && providers.every((to) => waysFrom(id, arcs).has(to.id)));
  return able.find(({ implementation }) => implementation !== undefined) ?? able[0];
}

interface FirstSale {
  readonly cluster: Cluster;
  readonly layout: Topology;
  readonly payer: NodeProcess;
  readonly shop: NodeProcess;
  readonly say: Say;
}

async function withSale({ cluster, layout, payer, shop, say }: FirstSale, report: Report): Promise<Report> {
  const failed = (problem: string): Report => ({ ...report, problems: [...report.problems, problem] });
  const { invoice, jit, inboundWarning } = await shop.client.invoice({
    amountMsat: AMOUNT_MSAT,
    description: 'first sale',
  });
  const provider = cluster.nodes.find(({ id }) => id === jit?.provider);
  if (jit === undefined || provider === undefined) return failed(`${shop.name} found no LSP: ${inboundWarning}`);
  say(
    `${shop.name} has no channel; its first payment buys one from ${provider.name} for ${formatMsat(jit.priceMsat)}:`,
  );
  const earlierFeesSat = await fundingFeesOf(provider);
  const outcome = await makePayment(payer, shop, { kind: 'invoice', amountMsat: AMOUNT_MSAT, invoice });
  say(renderOutcome(outcome));
  if (outcome.status !== 'succeeded') return failed(renderOutcome(outcome));

  await cluster.chain.mine(depthFor(layout.nodes));
  await waitForChain(cluster);
  const nodes = await takeLaterSnapshot(cluster, report.nodes);
  const problems = findProblems(report.nodes, nodes, [outcome], {
    provider: provider.name,
    buyer: shop.name,
    priceMsat: jit.priceMsat,
    capacitySat: nodes.find(({ id }) => id === shop.id)?.channels[0]?.capacitySat ?? 0n,
    fundingFeeSat: (await fundingFeesOf(provider)) - earlierFeesSat,
  });
  for (const { name, client } of [shop, provider]) {
    const { isBalanced, remainderMsat } = await client.books();
    if (!isBalanced) problems.push(`${name}'s ledger does not balance: ${formatMsat(remainderMsat)} remain in all`);
  }
  if (problems.length === 0) say(`the ledgers of ${shop.name} and ${provider.name} balance`);
  return { nodes, outcomes: [...report.outcomes, outcome], problems: [...report.problems, ...problems] };
}

async function fundingFeesOf({ client }: NodeProcess): Promise<Sat> {
  return toSatFloor((await client.books()).sums.find(({ kind }) => kind === 'openFee')?.outMsat ?? 0n);
}
