// @module-tag long
import { Psbt, type Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { SIGNING_BLOCKS } from '../../../../machines/batch/batch.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { bookFaults, netsOf, summaryOf } from '../../../harness/books/books.ts';
import { draftOf, finished, outsideCoin, signed } from '../../../harness/cold/cold-wallet.ts';
import { walletSat } from '../../../harness/endings/books.ts';
import { mineUntil } from '../../../harness/endings/endings.ts';
import { alarmsOf, apiOf, pays } from '../../../harness/opening/trio.ts';

/** Alice has a draft for channels to Bob and Carol. */
async function setUp(seed: string, feeSat?: bigint, isLight = false) {
  const mesh = await Mesh.create({
    seed,
    nodes: ['alice', 'bob', 'carol'],
    policyOf: () => ({ toSelfDelay: 10 }),
    ...(isLight && { chainBackend: 'p2p' }),
  });
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  const coin = await outsideCoin(mesh);
  const channels = [
    { nodeId: bob.nodeId, amountSat: 1_000_000n },
    { nodeId: carol.nodeId, amountSat: 600_000n },
  ];
  const payments = channels.map(({ amountSat }) => ({ amountSat, script: alice.node.wallet.newAddress().script }));
  const draft = draftOf(coin, payments.toReversed(), feeSat).toBase64();
  const broadcast = (transaction: Transaction) => mesh.chain.rpc.call('sendrawtransaction', [transaction.toHex()]);
  return {
    mesh,
    alice,
    bob,
    carol,
    coin,
    draft,
    broadcast,
    open: () => mesh.outcome(apiOf(alice).psbtOpen({ psbt: draft, channels })),
    send: (psbt: string) => mesh.outcome(apiOf(alice).psbtSend({ psbt })),
    cancel: (txid: string) => mesh.outcome(apiOf(alice).psbtCancel({ txid })),
    list: async () => (await mesh.outcome(apiOf(alice).psbtList({}))).openings,
    states: () => [...alice.node.channels.all()].map(({ lifecycle }) => lifecycle),
  };
}

async function restart(mesh: Mesh, node: MeshNode): Promise<void> {
  node.crash();
  node.start();
  await mesh.everybodySees();
  await mesh.runFor(20_000);
}

async function mine(mesh: Mesh, blocks: number): Promise<void> {
  await mesh.mine(blocks);
  await mesh.runFor(2_000);
}

describe('an opening by PSBT', () => {
  it('waits for the owner through a restart and an hour, and then opens all channels without the wallet', async () => {
    const { mesh, alice, bob, carol, open, send, list, states } = await setUp('psbt batch');
    const beforeSat = walletSat(alice);
    const { psbt, fundingTxid, channels } = await open();
    expect(channels.map(({ fundingOutpoint }) => fundingOutpoint)).toEqual([`${fundingTxid}:2`, `${fundingTxid}:1`]);
    await restart(mesh, alice);
    await mesh.runFor(3_600_000);
    expect([states(), mesh.chain.hasUnconfirmed]).toEqual([['confirming', 'confirming'], false]);
    expect((await mesh.outcome(apiOf(alice).psbtShow({ txid: fundingTxid.slice(0, 6) }))).psbt).toBe(psbt);
    expect(await send(signed(psbt).toHex())).toMatchObject({ state: 'published', fundingTxid });
    await expect(mesh.outcome(apiOf(alice).bumpfee({ txid: fundingTxid }))).rejects.toThrow(/external wallet/);
    await mine(mesh, 6);
    expect([await pays(mesh, alice, bob), await pays(mesh, alice, carol)]).toEqual(['succeeded', 'succeeded']);
    expect([await list(), walletSat(alice)]).toEqual([[], beforeSat]);
    expect(netsOf(await summaryOf(mesh, alice)).deposit).toBe((beforeSat + 1_600_000n) * 1_000n);
    expect([mesh.problems, journalFaults(mesh), await bookFaults(mesh, 1)]).toEqual([[], [], []]);
  });

  it("notices that the owner's wallet has broadcast, and can then no longer be cancelled", async () => {
    const { mesh, open, broadcast, cancel, states } = await setUp('psbt by wallet');
    const { psbt, fundingTxid } = await open();
    await broadcast(finished(psbt));
    await mesh.runFor(1_000);
    if (mesh.world.bitcoinPeers !== undefined) await mine(mesh, 1);
    await expect(cancel(fundingTxid)).rejects.toMatchObject({ code: 'psbt_published' });
    await mine(mesh, 1);
    expect([states(), mesh.problems]).toEqual([['normal', 'normal'], []]);
  });

  it('is cancelled on a light node by a block that pays nothing to the node, but spends the coins', async () => {
    const { mesh, coin, open, broadcast, list, states } = await setUp('psbt light', undefined, true);
    await open();
    await broadcast(finished(draftOf(coin, []).toBase64()));
    await mine(mesh, 1);
    expect(await list()).toMatchObject([{ state: 'cancelled' }]);
    await mine(mesh, 2);
    expect([await list(), states()]).toEqual([[], []]);
  });

  it('offers the transaction again after a restart if the chain was away', async () => {
    const { mesh, alice, open, send, states } = await setUp('psbt chain away');
    const { psbt } = await open();
    alice.isChainAway = true;
    await send(finished(psbt).toHex());
    alice.crash();
    alice.isChainAway = false;
    expect(mesh.chain.hasUnconfirmed).toBe(false);
    await restart(mesh, alice);
    await mine(mesh, 1);
    expect(states()).toEqual(['normal', 'normal']);
  });

  it('gives out nothing to sign unless all peers have signed, and may then be tried again', async () => {
    const { mesh, alice, carol, open, list, states } = await setUp('psbt silent peer');
    carol.loses = (type) => type === 'funding_signed';
    await expect(open()).rejects.toMatchObject({ code: 'open_failed' });
    expect([await list(), states()]).toEqual([[], []]);
    void open().catch(() => {});
    await mesh.until('the batch is written', () => alice.node.features.cold.outsideStore.all().length > 0);
    await restart(mesh, alice);
    expect([alice.node.features.cold.outsideStore.all(), states()]).toEqual([[], []]);
    carol.loses = () => false;
    expect(await open()).toMatchObject({ state: 'awaitingOwner' });
  });

  it('refuses a second opening with the same coin, and a fee that would not be relayed', async () => {
    const { open } = await setUp('psbt twice');
    await open();
    await expect(open()).rejects.toThrow(/another channel open spends an input/);
    await expect((await setUp('psbt cheap', 173n)).open()).rejects.toThrow(/expected a fee of at least 19\d sat/);
  });

  it('refuses any other transaction, and broadcasts nothing', async () => {
    const { mesh, coin, draft, open, send, list } = await setUp('psbt differs');
    const { psbt } = await open();
    const outputs = Psbt.fromBase64(psbt)
      .txOutputs.slice(1)
      .map(({ script, value }) => ({ script, amountSat: value }));
    await expect(send(psbt)).rejects.toThrow(/lacks a signature/);
    await expect(send(signed(draft).toBase64())).rejects.toThrow(/may be the draft/);
    await expect(send(signed(draftOf(coin, outputs, 5_000n).toBase64()).toBase64())).rejects.toThrow(
      /Do not broadcast/,
    );
    expect([mesh.chain.hasUnconfirmed, await list()]).toMatchObject([false, [{ state: 'awaitingOwner' }]]);
  });

  it('loses nothing if the draft is broadcast, and forgets the channels once that is final', async () => {
    const { mesh, alice, draft, open, broadcast, list, states } = await setUp('psbt draft');
    const beforeSat = walletSat(alice);
    await open();
    await broadcast(finished(draft));
    await mine(mesh, 1);
    expect(await list()).toMatchObject([
      { state: 'cancelled', reason: expect.stringContaining('has double-spent its inputs') },
    ]);
    await mine(mesh, 2);
    expect([await list(), states(), walletSat(alice), alarmsOf(alice)]).toEqual([[], [], beforeSat + 1_600_000n, []]);
  });

  it('raises an alarm if the owner replaces the funding', async () => {
    const { mesh, alice, coin, open, send, broadcast, list } = await setUp('psbt replaced');
    const { psbt } = await open();
    await send(signed(psbt).toBase64());
    const outputs = Psbt.fromBase64(psbt)
      .txOutputs.slice(1)
      .map(({ script, value }) => ({ script, amountSat: value }));
    const replacement = finished(draftOf(coin, outputs, 5_000n).toBase64());
    await broadcast(replacement);
    await mine(mesh, 1);
    expect(await list()).toMatchObject([{ state: 'cancelled' }]);
    expect(alice.node.alarms.list()).toMatchObject([
      { code: 'funding_lost', message: expect.stringContaining(replacement.getId()) },
    ]);
  });

  it('gets the money back if the funding confirms after the owner gave up', async () => {
    const { mesh, alice, bob, carol, open, send, cancel, broadcast, list, states } = await setUp('psbt late');
    const beforeSat = walletSat(alice);
    const { psbt, fundingTxid } = await open();
    expect(await cancel(fundingTxid)).toMatchObject({ state: 'cancelled' });
    await expect(send(signed(psbt).toBase64())).rejects.toMatchObject({ code: 'psbt_cancelled' });
    for (const peer of [bob, carol]) peer.crash();
    await mine(mesh, 150);
    await restart(mesh, alice);
    await broadcast(finished(psbt));
    await mineUntil(mesh, 'the channels are closed', () => states().length === 0);
    expect(walletSat(alice) - beforeSat).toBeGreaterThan(1_590_000n);
    expect(await list()).toEqual([]);
  });

  it('offers the funding again after a reorg, also one that the node saw only in a block', async () => {
    const { mesh, alice, bob, open, list } = await setUp('psbt reorg');
    const funding = finished((await open()).psbt);
    mesh.chain.mineOnly([funding]);
    await mesh.everybodySees();
    await mesh.runFor(2_000);
    mesh.chain.reorg(1);
    const { mempool } = mesh.chain.embedded;
    mempool.removeWithDescendants([mempool.get(funding.getId())!]);
    await mesh.everybodySees();
    expect(await list()).toMatchObject([{ state: 'published', confirmations: 0 }]);
    for (let block = 0; block < 4; block++) await mine(mesh, 1);
    expect([await list(), await pays(mesh, alice, bob)]).toEqual([[], 'succeeded']);
    expect([mesh.problems, journalFaults(mesh), await bookFaults(mesh, 1)]).toEqual([[], [], []]);
  });

  it('forgets open channels once a reorg has put the draft in place of their funding for good', async () => {
    const { mesh, alice, draft, open, send, list, states } = await setUp('psbt reorg to draft');
    const beforeSat = walletSat(alice);
    await send(signed((await open()).psbt).toBase64());
    await mine(mesh, 1);
    expect(states()).toEqual(['normal', 'normal']);
    mesh.chain.reorg(1, [finished(draft)]);
    await mesh.everybodySees();
    expect(await list()).toMatchObject([{ state: 'cancelled' }]);
    await mine(mesh, 1);
    expect([await list(), states(), walletSat(alice), alarmsOf(alice)]).toEqual([[], [], beforeSat + 1_600_000n, []]);
    expect(netsOf(await summaryOf(mesh, alice)).deposit).toBe(walletSat(alice) * 1_000n);
    expect([journalFaults(mesh), await bookFaults(mesh, 1)]).toEqual([[], []]);
  });

  it('gets the money back if a reorg puts the funding in place of the draft', async () => {
    const { mesh, alice, draft, open, broadcast, list, states } = await setUp('psbt reorg to funding');
    const beforeSat = walletSat(alice);
    const { psbt } = await open();
    await broadcast(finished(draft));
    await mine(mesh, 1);
    expect(states()).toEqual(['failed', 'failed']);
    mesh.chain.reorg(1, [finished(psbt)]);
    await mineUntil(mesh, 'the channels are closed', () => states().length === 0);
    expect(walletSat(alice) - beforeSat).toBeGreaterThan(1_590_000n);
    expect([await list(), await bookFaults(mesh, 1)]).toEqual([[], []]);
  });

  it('is cancelled as a whole if one peer ends its channel', async () => {
    const { mesh, carol, open, list, states } = await setUp('psbt peer leaves');
    const { channels } = await open();
    await mesh.outcome(apiOf(carol).close({ channel: channels[1]!.channelId, force: true }));
    await mesh.runFor(2_000);
    expect(states()).toEqual(['failed', 'failed']);
    expect(await list()).toMatchObject([{ state: 'cancelled', reason: expect.stringContaining(carol.nodeId) }]);
  });

  it('is cancelled after a week', async () => {
    const { mesh, bob, carol, open, list } = await setUp('psbt expires');
    await open();
    for (const peer of [bob, carol]) peer.crash();
    await mine(mesh, SIGNING_BLOCKS - 1);
    expect(await list()).toMatchObject([{ state: 'awaitingOwner', expiresAtHeight: mesh.chain.height + 1 }]);
    await mine(mesh, 1);
    expect(await list()).toMatchObject([{ state: 'cancelled', reason: expect.stringContaining('within 1008 blocks') }]);
  });
});
