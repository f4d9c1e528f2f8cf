/** Lets stand-ins pay each other by a simple model of demand, and sums up what the user's nodes earn from that. */
import { z } from 'zod';
import { MPP_TIMEOUT_MS } from '../../../machines/invoice/rules.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { MAX_MSAT, sumOf, type Msat, type NodeId } from '../../../protocols/units.ts';
import { ApiError } from '../../api/api-error.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { DEFAULT_TIMEOUT_SECONDS } from '../../lightning/payments/sending/payment-request.ts';
import { scaled, Seeded } from '../testing/seeded.ts';
import { amount, fields } from '../topology/fields.ts';
import type { Run } from './network.ts';
import { issueInvoice } from './payee.ts';
import type { Paid } from './payers.ts';

export const MAX_DEMAND = 1_000_000;
const AT_ONCE = 10;
/** A payment that has not ended by then is held by a node, and the next one begins without it. */
const PATIENCE_MS = 1_000 * DEFAULT_TIMEOUT_SECONDS + MPP_TIMEOUT_MS;

const count = { error: `expected a whole number from 1 to ${MAX_DEMAND}` };
const someNodes = z
  .array(z.string(), { error: 'expected a list of node ids' })
  .min(1)
  .max(100_000)
  .readonly()
  .optional();

export const demandSchema = fields('the traffic', {
  payments: z.int(count).min(1, count).max(MAX_DEMAND, count),
  minAmountMsat: amount('msat', 1n, MAX_MSAT).optional(),
  maxAmountMsat: amount('msat', 1n, MAX_MSAT).optional(),
  payers: someNodes,
  payees: someNodes,
}).refine(({ minAmountMsat = 0n, maxAmountMsat = MAX_MSAT }) => minAmountMsat <= maxAmountMsat, {
  path: ['maxAmountMsat'],
  error: 'expected at least minAmountMsat',
});
export type Demand = z.output<typeof demandSchema>;
export type DemandInput = z.input<typeof demandSchema>;

/** What one of the user's nodes has forwarded out over one channel. */
export interface Earning {
  readonly node: string;
  readonly shortChannelId: string;
  forwards: number;
  /** The attempts that the node could not forward over this channel. */
  failures: number;
  amountMsat: Msat;
  feeMsat: Msat;
}

export interface TrafficReport {
  succeeded: number;
  failed: number;
  /** The payments that a node still holds. They count in no other figure. */
  inFlight: number;
  readonly earnings: Earning[];
}

export interface Observer {
  /** Returns undefined for a node that is not one of the user's. */
  nameOf(nodeId: NodeId): string | undefined;
  onProgress?: ((done: number) => void) | undefined;
}

/** Returns the capacity of the channels over which a node forwards. */
export const enabledCapacityMsat = ({ keyed }: Pick<Run, 'keyed'>, node: number): Msat =>
  sumOf(keyed.enabledEdgesFrom(node).map((edge) => keyed.capacityMsat(edge)));

/** Payers and payees are drawn in proportion to their capacity, and amounts are log-uniform. */
export async function runDemand(run: Run, demand: Demand, { nameOf, onProgress }: Observer): Promise<TrafficReport> {
  const { keyed, state, clock, signal } = run;
  const { payments, maxAmountMsat: givenMaxMsat } = demand;
  const minMsat = Number(demand.minAmountMsat ?? Math.min(100_000, Number(givenMaxMsat ?? Infinity)));
  const maxMsat = Number(givenMaxMsat ?? Math.max(1_000_000_000, minMsat));
  const [payers, payees] = [lottery(run, demand.payers), lottery(run, demand.payees)];
  if (new Set([...payers.nodes, ...payees.nodes]).size < 2 || payers.nodes.length * payees.nodes.length === 0)
    throw new ApiError(
      'invalid',
      'no_demand',
      'traffic needs a payer and another payee that are online and have channels',
    );
  const report: TrafficReport = { succeeded: 0, failed: 0, inFlight: 0, earnings: [] };

  const payOnce = async (): Promise<void> => {
    const random = new Seeded(`${keyed.seed} demand ${(state.numDemanded += 1)}`);
    const onlyPayee = payees.nodes.length === 1 ? payees.nodes[0] : undefined;
    const payer = payers.draw(random, onlyPayee);
    const terms = { amountMsat: BigInt(scaled(random, minMsat, maxMsat)), description: '', expirySeconds: 3_600 };
    const { invoice, paymentHash } = issueInvoice(run, payees.draw(random, payer), terms, clock.now());
    const ended = new AbortController();
    const paid = await Promise.race([run.payers().pay(payer, { invoice }), sleep(clock, PATIENCE_MS, ended.signal)]);
    ended.abort();
    report[paid === undefined ? 'inFlight' : paid.preimage === undefined ? 'failed' : 'succeeded'] += 1;
    if (paid === undefined) return;
    addEarnings(report.earnings, paid, nameOf);
    delete state.invoices[paymentHash];
    // Only the books of whole nodes are compared with receipts.
    const isOfStandIns = paid.attempts.every(({ route }) =>
      route.hops.every(({ nodeId }) => keyed.graph.hasNode(nodeId)),
    );
    if (isOfStandIns) delete state.receipts[paymentHash];
  };
  let begun = 0;
  const work = async (): Promise<void> => {
    while (begun < payments && !signal.aborted) {
      begun += 1;
      await payOnce();
      onProgress?.(report.succeeded + report.failed + report.inFlight);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  report.earnings.sort((a, b) => a.node.localeCompare(b.node) || a.shortChannelId.localeCompare(b.shortChannelId));
  return report;
}

function addEarnings(earnings: Earning[], { attempts }: Paid, nameOf: Observer['nameOf']): void {
  for (const { route, failure } of attempts) {
    for (const [index, { nodeId, amountToForwardMsat, feeMsat }] of route.hops.slice(0, -1).entries()) {
      const node = nameOf(nodeId);
      if (node === undefined || (failure !== undefined && failure.nodeId !== nodeId)) continue;
      const shortChannelId = formatScid(route.hops[index + 1]?.shortChannelId ?? 0n);
      let earning = earnings.find((each) => each.node === node && each.shortChannelId === shortChannelId);
      if (earning === undefined)
        earnings.push((earning = { node, shortChannelId, forwards: 0, failures: 0, amountMsat: 0n, feeMsat: 0n }));
      earning[failure === undefined ? 'forwards' : 'failures'] += 1;
      if (failure !== undefined) continue;
      earning.amountMsat += amountToForwardMsat;
      earning.feeMsat += feeMsat;
    }
  }
}

/** The nodes are sorted by their ids in the file, so that the file's order does not matter. */
function lottery(run: Run, refs: readonly string[] | undefined) {
  const { keyed, conditions } = run;
  const all =
    refs === undefined ? keyed.graph.arrays().nodeUsable.keys() : new Set(refs.map((ref) => keyed.findNode(ref)));
  const tickets = [...all]
    .map((node) => ({ node, weight: Number(enabledCapacityMsat(run, node)) }))
    .filter(({ node, weight }) => weight > 0 && !conditions.isOffline(node))
    .toSorted((a, b) => (keyed.fileId(a.node) < keyed.fileId(b.node) ? -1 : 1));
  const total = tickets.reduce((sum, { weight }) => sum + weight, 0);
  return {
    nodes: tickets.map(({ node }) => node),
    /** Draws any node but `except`. */
    draw(random: Seeded, except: number | undefined): number {
      const others = tickets.filter(({ node }) => node !== except);
      let roll = random.next() * (total - (tickets.find(({ node }) => node === except)?.weight ?? 0));
      return (others.find(({ weight }) => (roll -= weight) < 0) ?? others.at(-1))?.node ?? 0;
    },
  };
}
