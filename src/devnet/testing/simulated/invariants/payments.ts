/** Compares what payer, forwarders and payee say about each payment. */
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { sumOf } from '../../../../../protocols/units.ts';
import { ampReceiptHash } from '../../../../lightning/payments/receiving/amp-ids.ts';
import type { PaymentRecord } from '../../../../lightning/payments/records.ts';
import type { Mesh } from '../mesh.ts';
import type { MeshNode } from '../node.ts';
import { ALL, allEnds, trimmedHtlcs, type Channels } from './channels.ts';
import { NO_OUTSIDE, type OutsideAccounts } from './outside.ts';

export interface MeshPayment {
  readonly payer: MeshNode;
  readonly payment: PaymentRecord;
}

export function paymentsOf(mesh: Mesh): MeshPayment[] {
  return mesh.nodes.flatMap((payer) =>
    payer.node.payments.listPayments(ALL).payments.map((payment) => ({ payer, payment })),
  );
}

/** Payer and payee tell the same of each payment, and nothing is left of it. */
export function paymentFaults(mesh: Mesh, channels: Channels, outside: OutsideAccounts = NO_OUTSIDE): string[] {
  const receipts = outside.receipts();
  const invoices = [
    ...mesh.nodes.flatMap((payee) =>
      payee.node.payments.listInvoices(ALL).invoices.map((invoice) => ({ payee, ...invoice })),
    ),
    ...receipts.flatMap(({ payee, ...receipt }) =>
      payee ? { payee, status: 'paid', liquidityFeeMsat: 0n, ...receipt } : [],
    ),
  ];
  const payments = paymentsOf(mesh);
  const idOf = paymentIds(payments);
  const byHash = <Item extends Hashed>(items: readonly Item[]): Map<string, Item[]> => grouped(items, idOf);
  const invoicesByHash = byHash(invoices);
  const forwards = mesh.nodes.flatMap(({ node }) => node.payments.listForwards({ ...ALL, status: 'settled' }).forwards);
  // Such a payment has not reached its payee.
  const settledByHook = byHash(forwards.filter(({ isSettledByHook }) => isSettledByHook));
  const forwardsByHash = byHash([
    ...forwards,
    ...receipts.flatMap(({ paymentHash, feesMsat }) => feesMsat.map((feeMsat) => ({ paymentHash, feeMsat }))),
  ]);
  // A preimage cannot come back through an HTLC that has no output on chain.
  const trimmed = byHash(allEnds(channels).flatMap(trimmedHtlcs));
  const isWhole = channels.orphans.length === 0;
  const faults: string[] = [];
  const fromStandIns = receipts.filter(({ isFromStandIn }) => isFromStandIn);
  const paid = new Map(fromStandIns.map(({ paymentHash }) => [hexOf(paymentHash), 'a stand-in']));
  // Several nodes may try one invoice. Those that come too late fail, though it is paid.
  const succeeded = byHash(payments.map(({ payment }) => payment).filter(({ status }) => status === 'succeeded'));
  for (const { payer, payment } of payments) {
    const hash = hexOf(payment.paymentHash);
    const invoice = invoicesByHash.get(hash)?.find(({ payee }) => payment.isBlinded || payee.nodeId === payment.payee);
    const name = `${payer.name}'s payment ${hash.slice(0, 8)} to ${invoice?.payee.name ?? payment.payee}`;
    if (payment.status === 'inFlight') faults.push(`${name} has not ended`);
    const canCompare = !trimmed.has(hash) && !settledByHook.has(hash) && (isWhole || invoice !== undefined);
    const isLate = payment.status === 'failed' && (succeeded.has(hash) || paid.has(hash));
    if (canCompare && !isLate && (payment.status === 'succeeded') !== (invoice?.status === 'paid'))
      faults.push(`${name} ${payment.status}, and its invoice is ${invoice?.status}`);
    if (payment.status !== 'succeeded') continue;
    if (paid.has(hash)) faults.push(`${name} was paid by ${paid.get(hash)} too`);
    paid.set(hash, payer.name);
    if (payment.preimage === undefined || idOf(hexOf(sha256(payment.preimage))) !== hash)
      faults.push(`${name} has a wrong preimage`);
    if (!canCompare) continue;
    const surplusMsat = (invoice?.receivedMsat ?? 0n) - payment.amountMsat;
    // The hops of a blinded path round in the payee's favour. A provider deducts the price of a just-in-time channel.
    if (payment.isBlinded ? surplusMsat < 0n : surplusMsat + (invoice?.liquidityFeeMsat ?? 0n) !== 0n)
      faults.push(`${name}: ${payment.amountMsat} msat sent, ${invoice?.receivedMsat} received`);
    const feesMsat = (forwardsByHash.get(hash) ?? []).map(({ feeMsat }) => feeMsat);
    if (isWhole) faults.push(...routeFaults(name, payment, feesMsat, surplusMsat));
  }
  const isExplained = (hash: string): boolean => paid.has(idOf(hash)) || trimmed.has(idOf(hash)) || !isWhole;
  return [...faults, ...mesh.nodes.flatMap((node) => leftoverFaults(node, isExplained))];
}

/** The forwarders earned what the payer paid in fees, and the parts make up the amount. */
function routeFaults(name: string, payment: PaymentRecord, feesMsat: readonly bigint[], surplusMsat: bigint): string[] {
  const faults: string[] = [];
  const earnedMsat = sumOf(feesMsat);
  if (earnedMsat + surplusMsat !== payment.feeMsat)
    faults.push(`${name} cost ${payment.feeMsat} msat in fees, and forwarders earned ${earnedMsat}`);
  const parts = payment.attempts.filter(({ status }) => status === 'succeeded');
  const forwards = parts.reduce((count, { route }) => count + route.hops.length - 1, 0);
  const hidden = parts.reduce((count, { route }) => count + (route.blindedPath?.hiddenHops ?? 0), 0);
  if (feesMsat.length < forwards || feesMsat.length > forwards + hidden)
    faults.push(`${name} was to be forwarded ${forwards} times, and was ${feesMsat.length} times`);
  const arrived = sumOf(parts.map(({ route }) => route.amountMsat));
  if (arrived !== payment.amountMsat)
    faults.push(`${name}: ${parts.length} parts came to ${arrived} msat of ${payment.amountMsat}`);
  return faults;
}

function leftoverFaults({ name, node }: MeshNode, isExplained: (hash: string) => boolean): string[] {
  const faults: string[] = [];
  for (const { paymentHash, status } of node.payments.listProbes(ALL).probes) {
    if (status === 'inFlight') faults.push(`${name}'s probe ${hexOf(paymentHash)} has not ended`);
  }
  for (const { paymentHash, status } of node.payments.listInvoices(ALL).invoices) {
    if (status === 'paid' && !isExplained(hexOf(paymentHash)))
      faults.push(`${name} was paid for ${hexOf(paymentHash)}, and nobody knows of it`);
    if (status === 'accepted') faults.push(`${name} still holds a payment for ${hexOf(paymentHash)}`);
  }
  for (const { paymentHash, status } of node.payments.listForwards(ALL).forwards) {
    if (status === 'inFlight') faults.push(`${name} still forwards ${hexOf(paymentHash)}`);
    if (status === 'settled' && !isExplained(hexOf(paymentHash)))
      faults.push(`${name} forwarded ${hexOf(paymentHash)}, which nobody paid`);
  }
  return faults;
}

/** Returns the function that finds the payer's name for a hash. In AMP, each HTLC and the receipt have their own hashes. */
function paymentIds(payments: readonly MeshPayment[]): (hash: string) => string {
  const ids = new Map<string, string>();
  for (const { isAmp, paymentHash: setId, attempts } of payments.map(({ payment }) => payment)) {
    if (isAmp !== true) continue;
    for (const hash of [ampReceiptHash(setId), ...attempts.flatMap(({ paymentHash }) => paymentHash ?? [])])
      ids.set(hexOf(hash), hexOf(setId));
  }
  return (hash) => ids.get(hash) ?? hash;
}

interface Hashed {
  readonly paymentHash: Uint8Array;
}

function grouped<Item extends Hashed>(items: readonly Item[], idOf: (hash: string) => string): Map<string, Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const hash = idOf(hexOf(item.paymentHash));
    groups.set(hash, [...(groups.get(hash) ?? []), item]);
  }
  return groups;
}
