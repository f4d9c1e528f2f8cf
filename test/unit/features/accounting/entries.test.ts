// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sumOf, toMsat } from '../../../../protocols/units.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { channelsOf, LossyMesh } from '../../../harness/backup/lossy-mesh.ts';
import { bookFaults, entriesOf, netsOf, summaryOf } from '../../../harness/books/books.ts';
import { hostedMesh, LINE, PAIR, pay } from '../../../harness/mesh/test-meshes.ts';

const OUTSIDE = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const MINUTE_MS = 60_000;

describe('the books', () => {
  it('have payments, forwards, receipts and rebalancings to the msat, for a token that only reads', async () => {
    const { mesh, host } = await hostedMesh('books', { channels: [...LINE, ['carol', 'alice']] });
    const [alice, bob, carol] = [mesh.node('alice'), mesh.node('bob'), mesh.node('carol')];
    const toBob = (await alice.channels()).channels.find(({ nodeId }) => nodeId === bob.nodeId)!;
    const circle = await alice.rebalance({ from: toBob.channelId, amountMsat: 7_000_001n });
    await pay(alice, carol, 250_001n);
    const { token } = await alice.createtoken({ can: ['read'] });
    const books = await createClient({ url: alice.url, token }).books({});
    expect(books.isBalanced).toBe(true);
    expect(netsOf(books)).toMatchObject({ payment: -250_001n, rebalance: 0n, rebalanceFee: -circle.feeMsat });
    expect(netsOf(books)).not.toHaveProperty('receipt');
    const { localMsat } = (await alice.balance()).channels;
    expect(sumOf(books.accounts.slice(1).map(({ closingMsat }) => closingMsat))).toBe(localMsat);
    expect(netsOf(books.counterparties.find(({ alias }) => alias === 'carol')!)).toMatchObject({ payment: -250_001n });
    expect(netsOf(await bob.books({}))).toMatchObject({ forward: 0n, forwardFee: (await bob.forwards()).feeMsat });
    expect(netsOf(await carol.books({}))).toMatchObject({ receipt: 250_001n });
    expect(await bookFaults(host.simulation, 6)).toEqual([]);
  });

  it('divide the fee of a batch, and have pushes, a close to an address and a withdrawal', async () => {
    const { mesh, host } = await hostedMesh('batch', { nodes: ['alice', 'bob', 'carol'] });
    const [alice, bob, carol] = [mesh.node('alice'), mesh.node('bob'), mesh.node('carol')];
    for (const { nodeId } of [bob, carol]) await alice.connect({ nodeId });
    const { fundingTxid, channels } = await alice.openmany({
      channels: [
        { nodeId: bob.nodeId, amountSat: 300_000n, pushMsat: 20_000_500n },
        { nodeId: carol.nodeId, amountSat: 200_000n },
      ],
    });
    await mesh.mine(6);
    await alice.close({ channel: channels[0]!.channelId, address: OUTSIDE });
    const sent = await alice.withdraw({ address: OUTSIDE, amountSat: 50_000n });
    expect((await alice.books({})).accounts[0]!.notes).toEqual([expect.stringContaining('1 is still unconfirmed')]);
    await mesh.mine(1);
    const books = await alice.books({});
    const { feeSat } = (await alice.transactions()).transactions.find(({ txid }) => txid === fundingTxid)!;
    const [wallet, closed, open] = books.accounts.map(netsOf);
    expect(wallet).toMatchObject({ withdrawal: -50_000_000n, walletFee: -toMsat(sent.feeSat) });
    expect([closed!.openFee, open!.openFee]).toEqual([-toMsat((feeSat! + 1n) / 2n), -toMsat(feeSat! / 2n)]);
    expect(closed).toMatchObject({ push: -20_000_500n, dust: -500n, withdrawal: -279_999_000n - closed!.closeFee! });
    const paidOut = books.counterparties.filter((each) => 'withdrawal' in netsOf(each));
    expect(paidOut.map(({ counterparty }) => counterparty)).toEqual([undefined]);
    expect(netsOf(await bob.books({}))).toMatchObject({ push: 20_000_500n, dust: -500n, channelClose: 0n });
    expect(await bookFaults(host.simulation, 3)).toEqual([]);
  });

  it('count an HTLC for its payer until it is settled, and say so', async () => {
    const { mesh, host } = await hostedMesh('held', { channels: PAIR });
    const [alice, bob] = [mesh.node('alice'), mesh.node('bob')];
    const { invoice, paymentHash } = await bob.holdinvoice({ amountMsat: 5_000_123n, description: 'later' });
    const paying = alice.pay({ invoice });
    await expect.poll(async () => (await bob.invoices({ paymentHash })).invoices[0]?.status).toBe('accepted');
    const edgeMs = host.simulation.clock.now() + 1_000;
    await mesh.wait(2_000);
    await bob.settleinvoice({ paymentHash });
    await paying;
    const before = await alice.books({ until: edgeMs });
    expect([before.isBalanced, netsOf(before).payment]).toEqual([true, undefined]);
    expect(before.accounts[1]!.notes).toEqual(['The closing balance includes 5\u202f000.123 sat in outgoing HTLCs.']);
    const after = await alice.books({ since: edgeMs + 1 });
    expect([after.isBalanced, netsOf(after).payment]).toEqual([true, -5_000_123n]);
  });

  it('agree with the lists on the period in which a payment was made', async () => {
    const { mesh, host } = await hostedMesh('lists', { channels: LINE });
    const [alice, bob, carol] = [mesh.node('alice'), mesh.node('bob'), mesh.node('carol')];
    await carol.invoice({ amountMsat: 1_000n });
    const { invoice, paymentHash } = await carol.holdinvoice({ amountMsat: 70_000_000n });
    const paying = alice.pay({ invoice });
    await expect.poll(async () => (await carol.invoices({ paymentHash })).invoices[0]?.status).toBe('accepted');
    const edgeMs = host.simulation.clock.now() + 1_000;
    await mesh.wait(2_000);
    await carol.settleinvoice({ paymentHash });
    await paying;
    await mesh.wait(1_000);
    const totals = async (period: { paidSince?: number; paidUntil?: number; until?: number }) =>
      [await alice.payments(period), await bob.forwards(period), await carol.invoices(period)].map(
        ({ total }) => total,
      );
    expect(await totals({ until: edgeMs })).toEqual([1, 1, 2]);
    expect(await totals({ paidUntil: edgeMs })).toEqual([0, 0, 0]);
    expect(await totals({ paidSince: edgeMs })).toEqual([1, 1, 1]);
    const { forwardFee } = netsOf(await bob.books({ since: edgeMs }));
    expect(await bob.forwards({ paidSince: edgeMs })).toMatchObject({ limitedFeeMsat: forwardFee });
    expect(await bob.forwards({ paidUntil: edgeMs })).toMatchObject({ limitedFeeMsat: 0n });
  });

  it('show a remainder if the payments are not what the journal says', async () => {
    const { mesh, host } = await hostedMesh('remainder', { channels: PAIR });
    await pay(mesh.node('alice'), mesh.node('bob'), 250_001n);
    host.simulated('alice').database.run('DELETE FROM payment_parts');
    const books = await mesh.node('alice').books({});
    expect(books).toMatchObject({ isBalanced: false, remainderMsat: -250_001n });
    expect(books.accounts.map(({ remainderMsat }) => remainderMsat)).toEqual([0n, -250_001n]);
  });

  it('find the channels of a receipt in parts, also as earlier versions stored it', async () => {
    const { mesh, host } = await hostedMesh('parts', { channels: [...LINE, ['alice', 'carol']] });
    expect(await pay(mesh.node('alice'), mesh.node('carol'), 700_000_001n)).toBe('succeeded');
    const carol = host.simulated('carol');
    const receipts = async () => (await entriesOf(host.simulation, carol)).filter(({ kind }) => kind === 'receipt');
    const byAccount = async () => (await summaryOf(host.simulation, carol)).accounts;
    const stored = await byAccount();
    expect(new Set((await receipts()).map(({ account }) => account)).size).toBe(2);
    expect(await bookFaults(host.simulation, 4)).toEqual([]);

    carol.database.run('UPDATE invoices SET taken_parts = NULL');
    carol.database.run('UPDATE channels SET first_local_msat = NULL');
    expect(await byAccount()).toEqual(stored);

    carol.database.run('DELETE FROM journal WHERE sequence > 2');
    expect(await receipts()).toMatchObject([{ account: 'unassigned', amountMsat: 700_000_001n }]);
    expect(await summaryOf(host.simulation, carol)).toMatchObject({ isBalanced: false, remainderMsat: 0n });
  });

  it('find the channels of all receipts that earlier versions stored with one query', async () => {
    const { mesh, host } = await hostedMesh('old receipts', { channels: PAIR });
    for (const amountMsat of [1_000n, 2_000n, 3_000n]) await pay(mesh.node('alice'), mesh.node('bob'), amountMsat);
    const bob = host.simulated('bob');
    const stored = await entriesOf(host.simulation, bob);
    bob.database.run('UPDATE invoices SET taken_parts = NULL');
    bob.database.run(
      'INSERT INTO invoice_channels SELECT channel_index, i.created_ms, payment_hash FROM channels, invoices i',
    );
    bob.database.run('DELETE FROM journal WHERE sequence > 2');
    const queries = vi.spyOn(bob.database, 'all');
    expect(await entriesOf(host.simulation, bob)).toEqual(stored);
    expect(queries.mock.calls.filter(([sql]) => sql.includes('invoice_channels'))).toHaveLength(1);
    queries.mockRestore();
  });

  it('show what payments moved in a channel from a backup as its remainder', async () => {
    const lossy = await LossyMesh.create('books of a backup', ['alice', 'bob']);
    const bob = lossy.named('bob');
    await lossy.openAndPay(lossy.named('alice'), bob);
    const { toLocalMsat } = channelsOf(bob)[0]!.data;
    bob.recovery = { backup: bob.backup! };
    bob.crash();
    bob.loseData();
    bob.start();
    await lossy.mesh.until('the channel is back', () => bob.isReady && channelsOf(bob).length === 1);
    await lossy.mineUntil('all is resolved', () => channelsOf(bob).length === 0);
    expect((await summaryOf(lossy.mesh, bob)).accounts).toMatchObject([
      { remainderMsat: 0n },
      { remainderMsat: toLocalMsat - (toLocalMsat % 1_000n), notes: [expect.stringContaining('from a backup')] },
    ]);
  });

  it('count a balance back where the journal was pruned, and say that it is not checked', async () => {
    const { mesh, host } = await startInProcess(topologyOf({ channels: PAIR }), {
      seed: 'pruned',
      date: START_MS,
      adjust: (options) => ({ ...options, journalLimits: { checkpointEntries: 10, keepEntries: 10 } }),
    });
    onTestFinished(() => mesh.stop());
    const [alice, bob] = [mesh.node('alice'), mesh.node('bob')];
    await mesh.wait(10 * MINUTE_MS);
    await pay(alice, bob, 1_001n);
    const edgeMs = host.simulation.clock.now() + 1;
    const then = (await alice.books({})).accounts[1]!.closingMsat;
    await mesh.wait(MINUTE_MS);
    for (let count = 0; count < 6; count++) await pay(alice, bob, 2_002n);
    expect((await alice.books({ since: edgeMs })).accounts[1]).toMatchObject({
      openingMsat: then,
      isChecked: false,
      notes: [expect.stringContaining('no longer has the opening balance')],
    });
    expect((await alice.books({ until: edgeMs })).accounts[1]).toMatchObject({ closingMsat: then, remainderMsat: 0n });
    expect((await alice.books({})).accounts[1]).toMatchObject({ isChecked: true, remainderMsat: 0n, notes: [] });
    expect(await bookFaults(host.simulation, 4)).toEqual([]);
  });
});
