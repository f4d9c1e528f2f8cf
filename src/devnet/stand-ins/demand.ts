/** Lets stand-ins pay each other by a simple model of demand (`demandSchema`). */
import type { z } from 'zod';
import { MPP_TIMEOUT_MS } from '../../../machines/invoice/rules.ts';
import { ApiError } from '../../api/api-error.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { DEFAULT_TIMEOUT_SECONDS } from '../../lightning/payments/sending/payment-request.ts';
import { scaled, Seeded, weighted } from '../testing/seeded.ts';
import type { demandSchema } from './model.ts';
import type { Run } from './network.ts';
import { issueInvoice } from './payee.ts';
import type { TrafficReport } from './test-network.ts';

const AT_ONCE = 10;
/** A payment that has not ended by then is held by one of the user's nodes, and the next one begins without it. */
const PATIENCE_MS = 1_000 * DEFAULT_TIMEOUT_SECONDS + MPP_TIMEOUT_MS;

export async function runDemand(run: Run, demand: z.output<typeof demandSchema>): Promise<TrafficReport> {
  const { keyed, conditions, state, clock, signal } = run;
  const minMsat = Number(demand.minAmountMsat ?? Math.min(100_000, Number(demand.maxAmountMsat ?? Infinity)));
  const maxMsat = Number(demand.maxAmountMsat ?? Math.max(1_000_000_000, minMsat));
  const ticketsOf = (refs: readonly string[] | undefined): (readonly [weight: number, node: number])[] => {
    const named = refs && new Set(refs.map((ref) => keyed.findNode(ref)));
    const nodes = keyed.largestNodes().filter((node) => named?.has(node) !== false && !conditions.isOffline(node));
    return nodes.map((node) => [Number(keyed.enabledCapacityMsat(node)), node]);
  };
  const payees = ticketsOf(demand.payees);
  const payers = ticketsOf(demand.payers).filter(([, payer]) => payees.some(([, payee]) => payee !== payer));
  if (payers.length === 0)
    throw new ApiError('invalid', 'no_demand', 'traffic needs a payer and another payee that are online');

  const report = { succeeded: 0, failed: 0, inFlight: 0 };
  const payOnce = async (): Promise<void> => {
    const random = new Seeded(`${keyed.seed} demand ${(state.numDemanded += 1)}`);
    const payer = weighted(random, payers);
    const others = payees.filter(([, payee]) => payee !== payer);
    const terms = { amountMsat: BigInt(scaled(random, minMsat, maxMsat)), description: '', expirySeconds: 3_600 };
    const { invoice, paymentHash } = issueInvoice(run, weighted(random, others), terms);
    const ended = new AbortController();
    const paid = await Promise.race([run.payers().pay(payer, { invoice }), sleep(clock, PATIENCE_MS, ended.signal)]);
    ended.abort();
    report[paid === undefined ? 'inFlight' : paid.paymentPreimage === undefined ? 'failed' : 'succeeded'] += 1;
    if (paid === undefined) return;
    delete state.invoices[paymentHash];
    // Only the accounts of whole nodes are compared with receipts.
    if (paid.parts.every(({ route }) => route.hops.every(({ nodeId }) => keyed.graph.hasNode(nodeId))))
      delete state.receipts[paymentHash];
  };
  let numLeft = demand.payments;
  const work = async (): Promise<void> => {
    while (!signal.aborted && numLeft-- > 0) await payOnce();
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return report;
}
