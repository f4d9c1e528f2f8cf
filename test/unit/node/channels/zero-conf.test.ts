// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { faultsOf, journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { COIN_SAT, COINS_PER_NODE, Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { MeshTower } from '../../../../src/devnet/testing/simulated/tower.ts';
import { signedCommitment } from '../../../../src/lightning/channels/channel-wire.ts';
import { sampled } from '../../../harness/effort.ts';
import { mineOnly } from '../../../harness/mesh/adversity.ts';
import {
  alarmsOf,
  apiOf,
  channelWith,
  endOfPayment,
  gatherTrio,
  openToBob,
  pays,
  type Trio,
} from '../../../harness/opening/trio.ts';

async function opened(seed: string, announce = true): Promise<Trio> {
  const trio = await gatherTrio(seed);
  await openToBob(trio, { isZeroConf: true, announce });
  return trio;
}

const fundingOf = ({ alice, bob }: Trio): Transaction =>
  Transaction.fromBuffer(channelWith(alice, bob).data.fundingTransaction!);

/** Makes what another program with Alice's seed could make: a transaction that spends the coins of her funding. */
function doubleSpend(trio: Trio): Transaction {
  const { wallet } = trio.alice.node;
  const funding = fundingOf(trio);
  return wallet.dryRun(() => {
    wallet.abandonTransaction(funding.getId());
    const other = new Transaction();
    for (const { hash, index } of funding.ins) other.addInput(hash, index);
    other.addOutput(wallet.payoutScript(), COIN_SAT - 5_000n);
    wallet.signInputs(other);
    return other;
  });
}

describe('a zero-conf channel', () => {
  it('pays, receives and forwards before any block, and is announced under its real id after six', async () => {
    const trio = await opened('at once');
    const { mesh, alice, bob, carol } = trio;
    expect(channelWith(bob, alice).value).toMatchObject({ lifecycle: 'normal', announcement: 'trusted' });
    const { localAlias, shortChannelId } = channelWith(bob, alice).data;
    expect(shortChannelId).toBeUndefined();
    expect(await apiOf(bob).channel({ channel: formatScid(localAlias!) })).toMatchObject({ zeroConf: 'unconfirmed' });
    expect(bob.backup).toBeDefined();
    expect([await pays(mesh, alice, carol), await pays(mesh, carol, alice)]).toEqual(['succeeded', 'succeeded']);

    const { invoice } = await mesh.outcome(alice.node.payments.createInvoice({ amountMsat: 7_000n, description: '' }));
    await mesh.mine(6);
    await mesh.runFor(10_000);
    expect(channelWith(bob, alice).value.announcement).toBe('announced');
    expect(carol.node.graph.channel(channelWith(bob, alice).data.shortChannelId!)).toBeDefined();
    await mesh.outcome(carol.node.payments.pay({ invoice: invoice! }));
    await mesh.settle();
    expect(alice.node.payments.listInvoices({ limit: 9 }).invoices.map(({ status }) => status)).toEqual([
      'paid',
      'paid',
    ]);
    expect([...faultsOf(mesh), ...journalFaults(mesh)]).toEqual([]);
  });

  it('stays usable through a restart and through a reorg that moves its funding', async () => {
    const { mesh, alice, bob, carol } = await opened('reorg');
    await mesh.mine(1);
    const first = channelWith(bob, alice).data.shortChannelId;
    await mesh.reorg(1);
    for (const node of [alice, bob]) node.crash();
    mesh.mend();
    await mesh.runFor(60_000);
    expect(channelWith(bob, alice).value.announcement).toBe('trusted');
    expect(await pays(mesh, carol, alice)).toBe('succeeded');
    await mesh.settle();
    expect(channelWith(bob, alice).data.shortChannelId).not.toBe(first);
    expect(await pays(mesh, carol, alice)).toBe('succeeded');
    expect([...faultsOf(mesh), ...journalFaults(mesh)]).toEqual([]);
  });

  it.each([true, false])('ends blinded paths, before and after its first block (announced: %s)', async (announce) => {
    const { mesh, alice, carol } = await opened(`blinded ${announce}`, announce);
    for (const blocks of [0, 6]) {
      const terms = { amountMsat: 3_000_000n, description: '', blind: true, hiding: 'required' } as const;
      const { invoice } = await mesh.outcome(alice.node.payments.createInvoice(terms));
      if (blocks > 0) await mesh.mine(blocks);
      const begun = carol.node.payments.pay({ invoice: invoice! }).then(({ paymentHash }) => paymentHash);
      expect(await endOfPayment(mesh, carol, begun)).toMatchObject({ status: 'succeeded' });
    }
  });

  it('is watched by a tower from its first payment on', async () => {
    const { mesh, alice, bob } = await opened('tower');
    const attic = await MeshTower.create(mesh, 'attic', 100);
    await attic.watchFor(bob);
    const { data, htlcs, keys } = channelWith(alice, bob);
    const request = localCommitment(
      negotiated(data),
      htlcs,
      (number) => keys.channel.perCommitmentPoint(number),
      'latest',
    );
    const old = signedCommitment(request, data.localSignatures!.signature, keys, request.commitmentNumber);
    const funding = Transaction.fromBuffer(data.fundingTransaction!);
    expect(await pays(mesh, alice, bob)).toBe('succeeded');
    await mesh.runFor(5_000);
    for (const node of [alice, bob]) node.crash();
    await mineOnly(mesh, [funding, old]);
    await mesh.mine(1);
    await mesh.runFor(1_000);
    expect(attic.tower.own.breaches()).toMatchObject([{ txid: old.getId() }]);
    expect(attic.broadcasts.size).toBeGreaterThan(0);
  });

  it('is refused to a peer that is not trusted, with the reason', async () => {
    const { mesh, bob, carol } = await gatherTrio('stranger');
    await expect(mesh.outcome(mesh.openChannel(carol, bob, 100_000n, { isZeroConf: true }))).rejects.toThrow(
      /only from the peers in its setting channel.zero_conf_peers/,
    );
    expect([bob.node.channels.ofPeer(carol.nodeId).length, mesh.chain.hasUnconfirmed]).toEqual([1, false]);
  });

  it('is not what a trusted opener gets without asking', async () => {
    const trio = await gatherTrio('unasked');
    await openToBob(trio, {});
    const { mesh, alice, bob } = trio;
    expect([channelWith(alice, bob).lifecycle, channelWith(bob, alice).lifecycle]).toEqual([
      'confirming',
      'confirming',
    ]);
    await mesh.settle();
    expect([...faultsOf(mesh), ...journalFaults(mesh)]).toEqual([]);
  });

  it('keeps its funding when the fee is raised, and so does the withdrawal whose change it spends', async () => {
    const trio = await gatherTrio('bump');
    const { mesh, alice, bob, carol } = trio;
    const { address } = carol.node.wallet.newAddress();
    const sent = await mesh.outcome(apiOf(alice).withdraw({ address, amountSat: 10_000_000n }));
    const opening = mesh.openChannel(alice, bob, 1_000_000n, { isZeroConf: true });
    await mesh.until('the coins are reserved', () => alice.node.wallet.reservations().length > 0);
    expect(() => alice.node.wallet.bumpTransaction(sent.txid, 5_000)).toThrow(/is being spent/);
    await mesh.outcome(opening);
    await mesh.runFor(1_000);
    const funding = fundingOf(trio);
    expect(await mesh.outcome(apiOf(alice).bumpfee({ txid: funding.getId(), feeratePerKw: 5_000 }))).toMatchObject({
      kind: 'child',
    });
    await mesh.outcome(apiOf(alice).bumpfee({ txid: sent.txid, feeratePerKw: 9_000 }));
    await mesh.mine(1);
    expect(mesh.chain.has(funding.getHash())).toBe(true);
  });

  it.each([false, true])('can be closed before its funding confirms (by force: %s)', async (force) => {
    const trio = await opened(`close ${force}`);
    const { mesh, alice, bob } = trio;
    expect(await pays(mesh, alice, bob)).toBe('succeeded');
    await mesh.outcome(apiOf(alice).close({ channel: 'bob', force }));
    await mesh.runFor(1_000);
    await mesh.mine(1);
    await mesh.runFor(1_000);
    expect(channelWith(bob, alice).data.fundingSpend?.blockHeight).toBe(mesh.chain.height);
    expect((await apiOf(bob).channel({ channel: alice.nodeId })).localMsat).toBe(505_000_000n);
    expect(journalFaults(mesh)).toEqual([]);
  });

  it('whose funding is spent twice stops, raises alarms, and gives its HTLCs back', async () => {
    const trio = await opened('twice');
    const { mesh, alice, bob, carol } = trio;
    const { index } = channelWith(alice, bob);
    const hold = { paymentHash: new Uint8Array(32).fill(7) };
    await mesh.outcome(mesh.pay(alice, bob, 9_000_000n, hold));
    await mesh.runFor(1_000);
    await mineOnly(mesh, [doubleSpend(trio)]);
    expect([alarmsOf(alice), alarmsOf(bob)]).toEqual([['funding_missing'], []]);
    await mesh.mine(2);
    await mesh.runFor(5_000);

    // The mesh takes three blocks for final.
    expect(alice.node.channelStore.load(index)?.data.failure?.code).toBe('funding_double_spent');
    expect(alice.node.payments.listPayments({ limit: 1 }).payments[0]?.status).toBe('failed');
    expect(alice.node.wallet.balance().confirmedSat).toBe(COIN_SAT * BigInt(COINS_PER_NODE) - 5_000n);
    expect([alarmsOf(alice), alarmsOf(bob)]).toEqual([[], ['funding_missing']]);
    expect(channelWith(bob, alice).isUsable).toBe(false);
    expect(await pays(mesh, carol, bob)).toBe('succeeded');
    expect(journalFaults(mesh)).toEqual([]);
  });

  it('takes no payments while the mempool lacks its funding, and again when it is back', async () => {
    const trio = await gatherTrio('missing');
    const { mesh, alice, bob, carol } = trio;
    await mesh.chain.setFees({ mempoolMinimum: 1_100 });
    await openToBob(trio, { isZeroConf: true });
    for (let block = 0; block < 3; block++) await mineOnly(mesh);
    expect(await apiOf(bob).channel({ channel: alice.nodeId })).toMatchObject({ zeroConf: 'missing' });
    expect(alarmsOf(bob)).toContain('funding_missing');
    expect(await pays(mesh, carol, alice)).toBe('failed');
    await mesh.chain.setFees({ mempoolMinimum: 0 });
    for (let block = 0; block < 2; block++) await mineOnly(mesh);
    expect([alarmsOf(bob), await pays(mesh, carol, alice)]).toEqual([[], 'succeeded']);
    for (let block = 0; block < 31; block++) mesh.chain.mineOnly([]);
    await mineOnly(mesh);
    expect(alarmsOf(bob)).toEqual(['unconfirmed']);
    await mesh.mine(1);
    expect(alarmsOf(bob)).toEqual([]);
  });

  it('is opened with others in one transaction, though a channel_ready overtakes a funding_signed', async () => {
    const nodes = ['alice', 'bob', 'carol', 'dave'];
    const trusts = { bob: ['alice'], carol: ['alice'], dave: ['alice'] };
    const mesh = await Mesh.create({ seed: 'batch', nodes, trusts, maxDelayMs: 200 });
    const [alice, ...peers] = mesh.nodes as [MeshNode, ...MeshNode[]];
    for (const peer of peers) await mesh.outcome(mesh.connect(alice, peer));
    const channels = peers.map(({ nodeId }) => ({ nodeId, amountSat: 100_000n }));
    await mesh.outcome(apiOf(alice).openmany({ channels, zeroConf: true }));
    await mesh.runFor(2_000);
    expect([...alice.node.channels.all()].map(({ isUsable }) => isUsable)).toEqual([true, true, true]);
    expect(journalFaults(mesh)).toEqual([]);
  });

  const crashes = ['alice', 'bob'].flatMap((name) =>
    Array.from({ length: 12 }, (_, step) => [name, step + 1] as const),
  );
  it.each(sampled(crashes))('loses nothing if %s is killed at step %i of its opening', async (name, step) => {
    const mesh = await Mesh.create({ seed: `${name} ${step}`, nodes: ['alice', 'bob'], trusts: { bob: ['alice'] } });
    const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
    await mesh.outcome(mesh.connect(alice, bob));
    mesh.named(name).crashAfter(step);
    void mesh.openChannel(alice, bob, 500_000n, { isZeroConf: true, pushMsat: 1_000n }).catch(() => {});
    await mesh.runFor(5_000);
    mesh.mend();
    await mesh.runFor(60_000);
    const isFunded = mesh.chain.hasUnconfirmed;
    const usable = [alice, bob].map(({ node }) => [...node.channels.all()].some(({ isUsable }) => isUsable));
    expect(usable).toEqual([isFunded, isFunded]);
    await mesh.settle();
    expect([...faultsOf(mesh).filter((fault) => !fault.includes('sends error')), ...journalFaults(mesh)]).toEqual([]);
  });
});
