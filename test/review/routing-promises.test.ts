// @module-tag long
/** Tries what the guides promise about UTXOs, the terms of invoices and the errors of `setpolicy`. */
import { describe, expect, it } from 'vitest';
import type { TestNode } from '../../src/devnet/testing/testing.ts';
import { diamond } from '../harness/mesh/diamond.ts';
import { ADDRESS } from '../harness/storage/busy-node.ts';

const amountMsat = 1_000_000n;
const outpointsOf = async (node: TestNode): Promise<string[]> =>
  (await node.utxos()).utxos.map(({ outpoint }) => outpoint);

async function withDeposit(amountSat: bigint) {
  const world = await diamond();
  const { txid } = await world.mesh.faucet(world.alice, amountSat);
  const outpoint = (await outpointsOf(world.alice)).find((each) => each.startsWith(txid))!;
  return { ...world, outpoint };
}

describe('UTXOs', () => {
  it('that are frozen stay through consolidation, splices, withdrawals and a force close with an HTLC', async () => {
    const { mesh, alice, bob, outpoint } = await withDeposit(900_000n);
    await alice.freezeutxo({ utxos: [outpoint] });
    await mesh.faucet(alice, 30_000n);
    await alice.consolidate({}).catch(() => undefined);
    await mesh.mine(1);
    await alice.spliceIn({ channel: 'carol', all: true });
    await mesh.mine(7);
    await alice.withdraw({ address: ADDRESS, all: true }).catch(() => undefined);
    await mesh.mine(1);
    await alice.pay({ invoice: (await bob.holdinvoice({ amountMsat: 50_000_000n })).invoice, timeoutSeconds: 1 });
    await mesh.kill(bob);
    await alice.close({ channel: 'bob', force: true });
    await mesh.mine(200);
    expect(await outpointsOf(alice)).toContain(outpoint);
    expect((await alice.books({})).isBalanced).toBe(true);
  });

  it('that are unfrozen let a payment arrive at once', async () => {
    const { mesh, alice, bob, outpoint } = await withDeposit(900_000n);
    await alice.freezeutxo({ utxos: [outpoint] });
    await alice.withdraw({ address: ADDRESS, all: true });
    await mesh.mine(1);
    const pay = async () => (await bob.keysend({ nodeId: alice.nodeId, amountMsat: 400_000_000n })).status;
    await mesh.fees({ estimate: 20_000 });
    await mesh.mine(1);
    expect(await pay()).toBe('failed');
    await alice.unfreezeutxo({ utxos: [outpoint] });
    expect(await pay()).toBe('succeeded');
  });

  it('that are unfrozen pay for a force close in the next block', async () => {
    const { mesh, alice, bob, outpoint } = await withDeposit(900_000n);
    await alice.freezeutxo({ utxos: [outpoint] });
    await alice.withdraw({ address: ADDRESS, all: true });
    await mesh.mine(1);
    await alice.pay({ invoice: (await bob.holdinvoice({ amountMsat: 300_000_000n })).invoice, timeoutSeconds: 1 });
    await mesh.kill(bob);
    await mesh.fees({ estimate: 100_000, minimum: 50_000 });
    await alice.close({ channel: 'bob', force: true });
    await mesh.mine(2);
    const isStuck = async () => (await alice.getinfo()).alarms.some(({ code }) => code === 'no_fee_coins');
    expect(await isStuck()).toBe(true);
    await alice.unfreezeutxo({ utxos: [outpoint] });
    await mesh.mine(1);
    expect(await isStuck()).toBe(false);
  });

  it('give `open all` the amount that its estimate has shown', async () => {
    const { alice, dave } = await withDeposit(900_000n);
    const estimate = await alice.estimatefee({ action: 'open', all: true });
    expect((await alice.open({ nodeId: dave.nodeId, all: true })).amountSat).toBe(estimate.amountSat);
  });

  it('that were chosen are the only inputs after a restart and two fee bumps', async () => {
    const { mesh, alice, outpoint } = await withDeposit(100_000n);
    const first = await alice.withdraw({ address: ADDRESS, amountSat: 90_000n, utxos: [outpoint], feeratePerKw: 500 });
    await mesh.restart(alice);
    const { txid } = await alice.bumpfee({ txid: first.txid, feeratePerKw: 2_000 });
    await expect(alice.bumpfee({ txid, feeratePerKw: 30_000 })).rejects.toMatchObject({ code: 'needs_other_utxos' });
  });

  it('that were chosen for `open all` leave no alarm and a channel that opens', async () => {
    const { mesh, alice, dave, outpoint } = await withDeposit(300_000n);
    const others = (await outpointsOf(alice)).filter((each) => each !== outpoint);
    const { channelId } = await alice.open({ nodeId: dave.nodeId, all: true, utxos: [outpoint] });
    await mesh.mine(6);
    expect((await alice.channel({ channel: channelId })).state).toBe('normal');
    expect(await outpointsOf(alice)).toEqual(others);
  });
});

describe('the terms of an invoice', () => {
  it('may have the least and the largest final CLTV delta, plain, blinded, AMP and held', async () => {
    const { mesh, alice, dave } = await diamond();
    const seen: string[] = [];
    for (const finalCltvDelta of [24, 1_032]) {
      for (const terms of [{}, { blind: true }, { amp: true }]) {
        const { invoice } = await dave.invoice({ amountMsat, finalCltvDelta, ...terms });
        const payment = await alice.pay({ invoice, ...('amp' in terms && terms) });
        seen.push(payment.failure?.message ?? payment.status);
      }
      const { invoice, paymentHash } = await dave.holdinvoice({ amountMsat, finalCltvDelta });
      await alice.pay({ invoice, timeoutSeconds: 1 });
      await mesh.mine(1);
      await dave.settleinvoice({ paymentHash });
    }
    expect(new Set(seen)).toEqual(new Set(['succeeded']));
  });

  it('may have the most hints and the longest description', async () => {
    const { mesh, alice, bob, dave } = await diamond();
    const hop = (n: number) => `${bob.nodeId}:16777215x${n}x65535:4294967295:4294967295:65535`;
    const routeHints = Array.from({ length: 10 }, (_, at) => [0, 1, 2, 3, 4, 5].map((n) => hop(6 * at + n)).join('+'));
    const made = await dave.invoice({ amountMsat, routeHints, description: 'x'.repeat(639) });
    expect(made.unpayable).toBeUndefined();
    await mesh.restart(dave);
    await mesh.wait(10_000);
    expect((await dave.invoices({ paymentHash: made.paymentHash })).invoices[0]?.invoice).toBe(made.invoice);
    expect((await alice.pay({ invoice: made.invoice })).status).toBe('succeeded');
  });

  it('keep its HTLCs across a splice and a close, but out of events', async () => {
    const { mesh, alice, bob } = await diamond();
    const { invoice, paymentHash } = await bob.invoice({ amountMsat });
    await alice.pay({ invoice });
    const htlcs = async () => (await bob.invoices({ paymentHash })).invoices[0]?.htlcs;
    const [{ shortChannelId: _, ...before }] = (await htlcs()) as unknown as [{ shortChannelId?: string }];
    await alice.spliceOut({ channel: 'bob', amountSat: 50_000n });
    await mesh.mine(8);
    await alice.close({ channel: 'bob' });
    await mesh.mine(150);
    await mesh.restart(bob);
    expect(await htlcs()).toMatchObject([before]);
    expect((await bob.feed({ after: 0, types: ['invoice.paid'] })).events[0]?.data).not.toHaveProperty('htlcs');
  });
});

it('gives no hint about --min-ppm for a refused HTLC limit', async () => {
  const { bob } = await diamond();
  const error = await bob.setpolicy({ htlcMaximumMsat: 0n }).catch((thrown: { hint?: string }) => thrown);
  expect((error as { hint?: string }).hint ?? '').not.toContain('--min-ppm');
});
