// @module-tag long
/** Tries the controls' stored data across restarts, snapshots and the archive. Run it with RUNNEL_REPLAY=1 too. */
import { describe, expect, it } from 'vitest';
import type { TestNode } from '../../src/devnet/testing/testing.ts';
import { archiveFaults, MemoryArchive } from '../harness/books/archive.ts';
import { hostedMesh } from '../harness/mesh/test-meshes.ts';

const HALVED = { capacitySat: 1_000_000n, pushMsat: 500_000_000n };
const amountMsat = 7_000_000n;
const LARGE_MSAT = 600_000_000n;
const codeOf = (work: Promise<{ status: string }>): Promise<string> =>
  work.then(
    ({ status }) => status,
    (error: { code: string }) => error.code,
  );

async function diamond() {
  const pairs = ['alice bob', 'alice carol', 'bob dave', 'carol dave'].map((pair) => pair.split(' '));
  const { mesh, host } = await hostedMesh('stored', {
    channels: pairs.map(([from, to]) => ({ from: from!, to: to!, ...HALVED })),
  });
  const [alice, bob, carol, dave] = ['alice', 'bob', 'carol', 'dave'].map((name) => mesh.node(name)) as [
    TestNode,
    TestNode,
    TestNode,
    TestNode,
  ];
  const archive = async ({ name }: TestNode): Promise<MemoryArchive> => {
    await mesh.wait(2_000);
    const files = new MemoryArchive();
    const { simulation } = host;
    expect(await archiveFaults(simulation, host.simulated(name), files, simulation.clock.now())).toEqual([]);
    return files;
  };
  const interrupt = async (how: string, ...nodes: TestNode[]): Promise<void> => {
    if (how === 'revert') await mesh.revert(await mesh.snapshot());
    else
      for (const node of nodes) {
        await (how === 'crash' ? mesh.kill(node) : mesh.shutDown(node));
        await mesh.restart(node);
      }
    await mesh.wait(5_000);
  };
  return { mesh, alice, bob, carol, dave, archive, interrupt };
}

describe.each(['crash', 'stop', 'revert'])('after a %s', (how) => {
  it('frozen UTXOs and policies are kept', async () => {
    const { mesh, alice, bob, interrupt } = await diamond();
    const { txid } = await mesh.faucet(bob, 77_000n);
    const { outpoint } = (await bob.utxos()).utxos.find((each) => each.outpoint.startsWith(txid))!;
    await bob.freezeutxo({ utxos: [outpoint] });
    const choice = { forwarding: 'off', inboundFeeBaseMsat: -(2n ** 31n), htlcMinimumMsat: 9n } as const;
    await bob.setpolicy({ ...choice, inboundFeeProportionalMillionths: -1_000_000 });
    await interrupt(how, alice, bob);
    await mesh.reorg(1);
    await mesh.wait(300_000);
    expect((await bob.utxos()).utxos.filter(({ frozen }) => frozen)).toMatchObject([{ outpoint }]);
    expect((await bob.channel({ channel: 'dave' })).policies.local).toMatchObject(choice);
    const { policies } = await alice.channel({ channel: 'bob' });
    expect(policies.remote).toMatchObject({ disabled: true, inboundFeeBaseMsat: -(2n ** 31n) });
    expect((await bob.books({})).isBalanced).toBe(true);
  });

  it('a payment over given routes takes its second part, and no third', async () => {
    const { mesh, alice, dave, interrupt } = await diamond();
    const { invoice: target, paymentHash } = await dave.invoice({ amountMsat: 2n * amountMsat });
    const part = (via: string) => ({ target, via: [via], amountMsat, timeoutSeconds: 1, idempotencyKey: via });
    await alice.sendroute(part('bob'));
    await interrupt(how, alice, dave);
    expect(await alice.sendroute(part('bob'))).toMatchObject({ attempt: 0, status: 'inFlight' });
    await alice.sendroute(part('carol'));
    await mesh.settle();
    await interrupt(how, alice);
    expect(await alice.sendroute(part('carol'))).toMatchObject({ attempt: 1, status: 'succeeded' });
    expect((await dave.invoices({ paymentHash })).invoices[0]?.htlcs).toHaveLength(2);
    expect(await mesh.faults()).toEqual([]);
  });

  it('a circle over given routes is completed, and is a transfer', async () => {
    const { mesh, alice, interrupt, archive } = await diamond();
    const { invoice: target, paymentHash } = await alice.invoice({ amountMsat: 2n * amountMsat });
    const part = { target, via: ['bob', 'dave', 'carol'], amountMsat, timeoutSeconds: 1 };
    await alice.sendroute(part);
    await interrupt(how, alice);
    await alice.sendroute(part);
    await mesh.settle();
    expect(await alice.payment({ paymentHash })).toMatchObject({ status: 'succeeded', transfer: true });
    expect((await alice.invoices({ paymentHash })).invoices).toMatchObject([{ transferredMsat: 2n * amountMsat }]);
    await archive(alice);
  });

  it('an AMP payment with one part at its payee is completed', async () => {
    const { mesh, alice, carol, dave, interrupt, archive } = await diamond();
    const { invoice, paymentHash: ofInvoice } = await dave.invoice({ amountMsat: LARGE_MSAT, amp: true });
    await mesh.link(carol, dave, { latencyMs: 3_000 });
    const { paymentHash } = await alice.pay({ invoice, amp: true, timeoutSeconds: 3 });
    expect((await dave.invoices({ status: 'accepted' })).invoices).toMatchObject([{ ampInvoice: ofInvoice }]);
    await interrupt(how, alice, dave);
    await mesh.wait(120_000);
    await mesh.settle();
    expect((await alice.payment({ paymentHash })).status).toBe('succeeded');
    expect((await dave.invoices({ status: 'paid' })).total).toBe(1);
    expect(await mesh.faults()).toEqual([]);
    await archive(alice);
    await archive(dave);
  });
});

describe('the archive', () => {
  it('takes AMP receipts with their HTLCs, and no invoice is paid twice', async () => {
    const { mesh, alice, dave, archive } = await diamond();
    const { invoice, paymentHash } = await dave.invoice({ amountMsat, amp: true, label: 'coffee' });
    const first = await alice.pay({ invoice, amp: true });
    await dave.close({ channel: 'bob' });
    await mesh.mine(120);
    const files = await archive(dave);
    await archive(alice);
    expect(files.of('invoice')).toMatchObject([{ ampInvoice: paymentHash, htlcs: [{ status: 'settled' }] }]);
    await expect(dave.invoices({ setId: first.paymentHash })).rejects.toThrow('archive');
    expect(await codeOf(alice.pay({ invoice, amp: true }))).toBe('payment_archived');
    expect(await codeOf(alice.pay({ invoice, amp: true, again: true }))).toBe('succeeded');
    expect((await dave.invoices({ paymentHash })).invoices).toMatchObject([{ status: 'open' }, { status: 'paid' }]);
  });

  it('keeps the preimages of invoices, keysends, payments and rebalances from new invoices', async () => {
    const { alice, bob, archive } = await diamond();
    const bill = await alice.invoice({ amountMsat, blind: true });
    const paid = [
      await bob.pay({ invoice: bill.invoice }),
      await bob.keysend({ nodeId: alice.nodeId, amountMsat }),
      await alice.keysend({ nodeId: bob.nodeId, amountMsat }),
      await alice.rebalance({ amountMsat, from: 'bob' }),
      await bob.pay({ invoice: (await alice.offer({ amountMsat, description: 'bun' })).offer }),
    ];
    for (const isArchived of [false, true]) {
      if (isArchived) await archive(alice);
      for (const { preimage } of paid)
        await expect(alice.invoice({ amountMsat, preimage: preimage! })).rejects.toThrow();
    }
  });

  it('answers the repeated key of a rebalance or a given route without paying', async () => {
    const { alice, dave, archive } = await diamond();
    const { invoice: target } = await dave.invoice({ amountMsat });
    const calls = [
      () => alice.rebalance({ amountMsat, from: 'bob', idempotencyKey: 'a' }),
      () => alice.sendroute({ target, via: ['bob'], idempotencyKey: 'b' }),
    ];
    for (const call of calls) await call();
    await archive(alice);
    for (const call of calls) expect(await codeOf(call())).toBe('payment_archived');
  });

  it('does not change the totals by failed rebalances and failed circles', async () => {
    const { mesh, alice, bob, archive } = await diamond();
    await bob.setpolicy({ forwarding: 'off', channel: 'dave' });
    await codeOf(alice.rebalance({ amountMsat, from: 'bob' }));
    const { invoice } = await alice.invoice({ amountMsat });
    await codeOf(alice.pay({ invoice, circular: true, firstChannels: ['bob'] }));
    await bob.pay({ invoice });
    await mesh.wait(2 * 3_600_000);
    await archive(alice);
  });
});
