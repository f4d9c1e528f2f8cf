/** Runnel and a foreign node pay each other and through each other here; some payments are held at their payee. */
import { expect } from 'vitest';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { LdkNode } from '../ldk/node.ts';
import type { ForeignPayment } from './foreign-node.ts';
import { otherSide, type ForeignWorld, type Side } from './foreign-world.ts';
import { hashOf } from './invoice-hash.ts';

const WAIT_MS = 150_000;

/** A payment that waits at an LDK node, having passed the channel between Runnel and the foreign node. */
export interface HeldPayment {
  readonly from: Side;
  readonly amountMsat: bigint;
  readonly hash: string;
}

/** Runnel pays the foreign node itself. */
export async function runnelPays({ runnel, foreign }: ForeignWorld, amountMsat: bigint): Promise<void> {
  const paid = await runnel.client.pay({ invoice: await foreign.invoice(amountMsat) });
  expect(paid).toMatchObject({ status: 'succeeded', amountMsat, feeMsat: 0n });
}

/** The foreign node pays Runnel itself. */
export async function foreignPays(world: ForeignWorld, amountMsat: bigint): Promise<void> {
  const { invoice = '', paymentHash } = await world.runnel.client.invoice({ amountMsat, description: 'from afar' });
  expect(await foreignPaysInvoice(world, invoice)).toMatchObject({ status: 'succeeded', feeMsat: 0n });
  const { invoices } = await world.runnel.client.invoices({ paymentHash });
  expect(invoices).toMatchObject([{ status: 'paid', receivedMsat: amountMsat }]);
}

/** Resolves with what has become of the payment. */
export async function foreignPaysInvoice(world: ForeignWorld, invoice: string): Promise<ForeignPayment> {
  await world.foreign.pay(invoice);
  return foreignOutcome(world, hashOf(invoice));
}

/** Resolves once the foreign node knows what has become of its payment. */
export async function foreignOutcome({ foreign }: ForeignWorld, hash: string): Promise<ForeignPayment> {
  let payment: ForeignPayment | undefined;
  await waitUntil('the payment has ended', WAIT_MS, async () => {
    payment = await foreign.payment(hash);
    return payment.status === 'inFlight' ? 'it is in flight' : undefined;
  });
  return payment!;
}

/** The LDK node beyond the other side holds what the payer sends through it. */
function holderOf(world: ForeignWorld, from: Side): LdkNode {
  return world.beyond(otherSide(from));
}

/** Sends a payment through the other one, and resolves when it waits at its payee. */
export async function hold(world: ForeignWorld, from: Side, amountMsat: bigint): Promise<HeldPayment> {
  const holder = holderOf(world, from);
  holder.holdPayments();
  const invoice = await holder.invoice({ amountMsat });
  const hash = hashOf(invoice);
  // Answers after that second that the payment is in flight.
  if (from === 'runnel') await world.runnel.client.pay({ invoice, timeoutSeconds: 1 });
  else await world.foreign.pay(invoice);
  const held = { from, amountMsat, hash };
  await waitUntil('the payment waits at its payee', WAIT_MS, async () => {
    if (holder.claimable.some((each) => each.hash === hash)) return undefined;
    const outcome = await outcomeOf(world, held);
    if (outcome !== 'inFlight') throw new Error(`the payment of ${from} has ${outcome} before it came to its payee`);
    return 'it is under way';
  });
  return held;
}

export function claim(world: ForeignWorld, { from, hash }: HeldPayment): void {
  holderOf(world, from).claim(hash);
}

/** Has the payee give the payment back. */
export function refuse(world: ForeignWorld, { from, hash }: HeldPayment): void {
  holderOf(world, from).failHtlc(hash);
}

/** Resolves with how the payment has ended for its payer. */
export async function outcomeOf(
  world: ForeignWorld,
  { from, hash }: HeldPayment,
): Promise<'succeeded' | 'failed' | 'inFlight'> {
  if (from === 'foreign') return (await world.foreign.payment(hash)).status;
  return (await world.runnel.client.payment({ paymentHash: hash })).status;
}
