import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import * as ldk from 'lightningdevkit';
import type { Msat } from '../../../../protocols/units.ts';
import { KEPT_MSAT, MAX_HOP_FEE_MSAT, type Load, type Outcome, type Until } from '../load.ts';
import type { LdkNode } from './ldk-node.ts';
import { hex, unwrap } from './library.ts';
import { settle, step } from './network.ts';

/** Ticks make a payer forget what it has paid, which it would search for each new payment. */
const TICK_MS = 1_000;
/** The library's objects are freed only between two passes of the event loop. */
const YIELD_MS = 20;
const MAX_IDLE_STEPS = 1_000;

/** Pays from one end of the line to the other, and back when the money is there. */
export async function pay(
  nodes: readonly LdkNode[],
  { amountMsat, atOnce }: Load,
  { payments = Infinity, seconds = Infinity }: Until,
): Promise<Outcome> {
  const startsMs = new Map<string, number>();
  const latenciesMs: number[] = [];
  const failures: string[] = [];
  const fail = (id: string, reason: string): void => {
    if (startsMs.delete(id)) failures.push(reason);
  };
  let [payer, payee] = [endOf(nodes[0]), endOf(nodes.at(-1))];
  for (const [from, to] of [
    [payer, payee],
    [payee, payer],
  ] as const) {
    from.node.onFailed = (id, reason) => fail(id, ldk.PaymentFailureReason[reason]);
    from.node.onSent = (id) => {
      latenciesMs.push(performance.now() - (startsMs.get(id) ?? Number.NaN));
      startsMs.delete(id);
      to.spendableMsat += amountMsat;
    };
  }
  const beganMs = performance.now();
  await drive(nodes, () => {
    // The time is checked once for all free places, since a last batch that is cut short would lower the rate.
    if (performance.now() >= beganMs + seconds * 1_000) return startsMs.size > 0;
    for (let free = atOnce - startsMs.size; free > 0 && payments > 0; free--, payments--) {
      if (payer.spendableMsat < KEPT_MSAT + amountMsat) [payer, payee] = [payee, payer];
      payer.spendableMsat -= amountMsat + MAX_HOP_FEE_MSAT * BigInt(nodes.length - 2);
      const id = randomBytes(32);
      startsMs.set(hex(id), performance.now());
      if (!payInvoice(payer.node, makeInvoice(payee.node, amountMsat), id)) fail(hex(id), 'not sent');
    }
    return startsMs.size > 0 || payments > 0;
  });
  const outcome = { seconds: (performance.now() - beganMs) / 1_000, latenciesMs, failures };
  settle(nodes);
  return outcome;
}

function endOf(node: LdkNode | undefined): { readonly node: LdkNode; spendableMsat: Msat } {
  const channel = node?.manager.list_channels()[0];
  if (node === undefined || channel === undefined) throw new Error('expected a node with a channel');
  return { node, spendableMsat: channel.get_outbound_capacity_msat() };
}

/** Gives the nodes turns for as long as `refill`, which starts payments, returns true. */
async function drive(nodes: readonly LdkNode[], refill: () => boolean): Promise<void> {
  let tickedMs = performance.now();
  let yieldedMs = tickedMs;
  let idleSteps = 0;
  while (refill()) {
    idleSteps = step(nodes) ? 0 : idleSteps + 1;
    if (idleSteps > MAX_IDLE_STEPS) throw new Error('payments of LDK hang');
    if (idleSteps > 0) for (const node of nodes) node.hasWork = true;
    const nowMs = performance.now();
    if (nowMs - tickedMs > TICK_MS) {
      for (const { manager } of nodes) manager.timer_tick_occurred();
      tickedMs = nowMs;
    }
    if (nowMs - yieldedMs > YIELD_MS) {
      await setImmediate();
      yieldedMs = performance.now();
    }
  }
}

function makeInvoice({ manager }: LdkNode, amountMsat: Msat): string {
  const description = unwrap<ldk.Description>('a description', ldk.Description.constructor_new(''));
  const made = manager.create_bolt11_invoice(
    ldk.Option_u64Z.constructor_some(amountMsat),
    ldk.Bolt11InvoiceDescription.constructor_direct(description),
    ldk.Option_u32Z.constructor_some(3_600),
    ldk.Option_u16Z.constructor_none(),
    ldk.Option_ThirtyTwoBytesZ.constructor_none(),
  );
  return unwrap<ldk.Bolt11Invoice>('to make an invoice', made).to_str();
}

function payInvoice(payer: LdkNode, text: string, id: Uint8Array): boolean {
  const invoice = unwrap<ldk.Bolt11Invoice>('an invoice', ldk.Bolt11Invoice.constructor_from_str(text));
  const terms = unwrap<ldk.ThreeTuple_ThirtyTwoBytesRecipientOnionFieldsRouteParametersZ>(
    'the terms of an invoice',
    ldk.UtilMethods.constructor_payment_parameters_from_invoice(invoice),
  );
  payer.hasWork = true;
  return payer.manager
    .send_payment(terms.get_a(), terms.get_b(), id, terms.get_c(), ldk.Retry.constructor_attempts(0))
    .is_ok();
}
