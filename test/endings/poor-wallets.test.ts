/** A node with no coin, one coin, or only unconfirmed change takes no risk that it cannot enforce. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { expiryOf } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, quiet, settled, tell } from '../harness/endings/endings.ts';
import { forceClose, line, openLine, withCoins, withFewCoins } from '../harness/endings/forwarding-line.ts';
import { drain, mineAbove, mineUntil, statuses } from '../harness/mesh/adversity.ts';

/** For some time miners take 16 sat/vB. The estimate is 20 sat/vB for 12 blocks, and 6 sat/vB for a day. */
function congest(...nodes: MeshNode[]): void {
  for (const { node } of nodes)
    node.options.chain.feeratePerKw = (blocks) => Promise.resolve(blocks <= 36 ? 5_000 : 1_500);
}

const mineCongested = (mesh: Mesh, height: number) =>
  mineUntil(
    mesh,
    'it has expired',
    () => mesh.chain.height >= height,
    () => mineAbove(mesh, 4_000),
  );

const channelIdOf = (node: MeshNode, peer: MeshNode) => hexOf(channelOf(node, peer).data.channelId!);
const addressOf = ({ node }: MeshNode) => node.wallet.newAddress().address;

describe('a forwarder', () => {
  it('without coins does not lose a forward when its upstream peer is merely offline', async () => {
    const { mesh, payer, forwarder, payee, holder, alarms } = await openLine('no coins', withFewCoins());
    const hash = await mesh.outcome(mesh.pay(payer, payee, 400_000_000n));
    await mesh.runFor(120_000);
    mesh.cut(payer, forwarder);
    expect(holder.holds(hash)).toBe(false);
    expect(statuses(payer)).toEqual(['400000000 failed']);
    await mesh.mine(200);
    expect(alarms()).not.toContain('money_lost');
  });

  it('without coins forwards dust, which no node claims on chain', async () => {
    const { mesh, payer, payee, holder } = await openLine('dust', withCoins());
    const hash = await mesh.outcome(mesh.pay(payer, payee, 300_000n));
    await mesh.until('the HTLC stands', () => holder.holds(hash));
    await holder.answer(mesh, hash);
    expect(statuses(payer)).toEqual(['300000 succeeded']);
  });

  it('forwards as many HTLCs as its coins could claim, and keeps those coins', async () => {
    const { mesh, payer, forwarder, payee, other, holder } = await openLine('many', withFewCoins(60_000n));
    expect(forwarder.node.wallet.feeReserve().neededSat).toBe(30_000n);
    const paying = Array.from({ length: 20 }, () => mesh.pay(payer, payee, 20_000_000n));
    const hashes = await mesh.outcome(Promise.all(paying));
    await mesh.runFor(120_000);
    // At 10 sat/vB each channel needs 5,600 sat, and each forward 4,390.
    expect(hashes.filter((hash) => holder.holds(hash)).length).toBeGreaterThanOrEqual(9);
    const { neededSat, availableSat } = forwarder.node.wallet.feeReserve();
    expect(neededSat).toBeGreaterThan(50_000n);
    expect(neededSat).toBeLessThanOrEqual(availableSat);
    const withdrawal = nodeApi(forwarder.node).withdraw({ address: addressOf(other), amountSat: 20_000n });
    await expect(mesh.outcome(withdrawal)).rejects.toMatchObject({ code: 'fee_reserve' });
  });

  it('wants more coins when the estimate rises, and counts none that is worth less than its fee', async () => {
    const { mesh, payer, forwarder, payee } = await openLine('spike', withFewCoins(60_000n, 10_000n));
    expect(forwarder.node.wallet.feeReserve().availableSat).toBe(70_000n);
    await mesh.chain.setFees({ estimate: 25_000 });
    await mineAbove(mesh);
    expect(forwarder.node.wallet.feeReserve().availableSat).toBe(60_000n);
    await mesh.outcome(mesh.pay(payer, payee, 400_000_000n));
    await mesh.runFor(120_000);
    expect(statuses(payer)).toEqual(['400000000 failed']);
  });

  it.each([
    ['no other close', false],
    ['a close without a deadline', true],
  ])('with one large coin gets its HTLC in time beside %s', async (_name, closesOther) => {
    const held = await line('one coin', 400_000_000n, withCoins(2_000_000n));
    const { mesh, payer, forwarder, other, holder, hash, alarms, upstreamExpiry } = held;
    await mineUntil(mesh, 'the deadline nears', () => mesh.chain.height >= expiryOf(forwarder, holder.node) - 25);
    mesh.cut(payer, forwarder);
    await holder.answer(mesh, hash);
    await mineUntil(mesh, 'the deadline nears', () => mesh.chain.height >= upstreamExpiry - 20);
    congest(payer, forwarder);
    await mineAbove(mesh, 4_000);
    mesh.cut(other, forwarder);
    if (closesOther) await tell(mesh, forwarder, other, forceClose);
    await quiet(mesh);
    await mineCongested(mesh, upstreamExpiry + 10);
    expect(alarms()).not.toContain('money_lost');
    expect(statuses(payer)).toEqual(['400000000 succeeded']);
  });

  it('with one coin gets the HTLCs of two channels that are due together, through a crash', async () => {
    const held = await line('two at once', 200_000_000n, withCoins(2_000_000n));
    const { mesh, payer, forwarder, payee, other, holder, hash, alarms, upstreamExpiry } = held;
    const second = await mesh.outcome(mesh.pay(other, payee, 200_000_000n));
    await mesh.until('the HTLC stands', () => holder.holds(second));
    await settled(mesh, forwarder, payee);
    for (const node of [payer, other]) mesh.cut(node, forwarder);
    for (const each of [hash, second]) await holder.answer(mesh, each);
    await mineUntil(mesh, 'the deadline nears', () => mesh.chain.height >= upstreamExpiry - 20);
    await mesh.chain.setFees({ estimate: 5_000 });
    await mineCongested(mesh, upstreamExpiry - 18);
    forwarder.crash();
    forwarder.start();
    await mesh.runFor(31_000);
    await mineCongested(mesh, upstreamExpiry - 10);
    expect([...statuses(payer), ...statuses(other)]).toEqual(['200000000 succeeded', '200000000 succeeded']);
    expect(alarms()).not.toContain('money_lost');
    expect(walletSat(forwarder)).toBeGreaterThan(1_950_000n);
  });

  it('keeps coins for the HTLC transaction while a spike holds up the commitment', async () => {
    const held = await line('spike first', 400_000_000n, withFewCoins(60_000n));
    const { mesh, payer, forwarder, holder, hash, upstreamExpiry } = held;
    mesh.cut(payer, forwarder);
    await holder.answer(mesh, hash);
    const hasPassed = (height: number) => () => mesh.chain.height >= height;
    await mineUntil(mesh, 'the deadline nears', hasPassed(upstreamExpiry - 19));
    await mineUntil(mesh, 'the spike ends', hasPassed(upstreamExpiry - 7), () => mineAbove(mesh, 100_000));
    await mineCongested(mesh, upstreamExpiry + 10);
    expect(statuses(payer)).toEqual(['400000000 succeeded']);
  });

  it('claims as many HTLCs as its coins pay for in a spike above its reserve', async () => {
    const { mesh, payer, forwarder, payee, holder } = await openLine('above the reserve', withFewCoins(60_000n));
    const hashes = await mesh.outcome(
      Promise.all(Array.from({ length: 8 }, () => mesh.pay(payer, payee, 50_000_000n))),
    );
    await mesh.until('the HTLCs stand', () => hashes.every((hash) => holder.holds(hash)));
    await settled(mesh, forwarder, payee);
    const expiry = expiryOf(payer, forwarder);
    mesh.cut(payer, forwarder);
    for (const hash of hashes) await holder.answer(mesh, hash);
    await mesh.mine(expiry - 22 - mesh.chain.height);
    await mesh.chain.setFees({ estimate: 8_000 });
    await mineUntil(
      mesh,
      'they have expired',
      () => mesh.chain.height >= expiry + 10,
      () => mineAbove(mesh, 7_500),
    );
    expect(statuses(payer).filter((status) => status.endsWith('succeeded')).length).toBeGreaterThanOrEqual(4);
  });

  it('warns its owner who spends its only coin, and gets the change confirmed when an HTLC needs it', async () => {
    const held = await line('only change', 400_000_000n, withCoins(2_000_000n));
    const { mesh, payer, forwarder, other, holder, hash, alarms, upstreamExpiry } = held;
    const api = nodeApi(forwarder.node);
    mesh.cut(payer, forwarder);
    await holder.answer(mesh, hash);
    await mineUntil(mesh, 'the deadline nears', () => mesh.chain.height >= upstreamExpiry - 25);
    const withdrawal = { address: addressOf(other), amountSat: 500_000n, feeratePerKw: 300 };
    const risk =
      /this spends the fee reserve: the wallet has 0 sat of the 215\u202f060 sat.*could steal HTLCs of 400\u202f000 sat$/;
    const estimate = await mesh.outcome(api.estimatefee({ action: 'withdraw', ...withdrawal }));
    expect(estimate.reserveWarning).toMatch(risk);
    const { txid, reserveWarning } = await mesh.outcome(api.withdraw(withdrawal));
    expect(reserveWarning).toBe(
      `${estimate.reserveWarning}. Unconfirmed funds of 1\u202f499\u202f756 sat, such as change, restore the reserve when they confirm`,
    );
    congest(payer, forwarder);
    await mineCongested(mesh, upstreamExpiry + 10);
    expect(alarms()).not.toContain('money_lost');
    expect(statuses(payer)).toEqual(['400000000 succeeded']);
    expect(mesh.chain.transactions.map(({ transaction }) => transaction.getId())).toContain(txid);
  });
});

describe('the fee reserve', () => {
  it('does not consist of the tiny coins that a stranger sends', async () => {
    const { mesh, forwarder, other } = await openLine('tiny coins', withCoins(1_000_000n));
    const { script } = forwarder.node.wallet.newAddress();
    mesh.chain.fund(Array.from({ length: 60 }, () => ({ script, amountSat: 700n })));
    await mesh.everybodySees();
    const withdrawal = nodeApi(forwarder.node).withdraw({ address: addressOf(other), amountSat: 999_000n });
    await expect(mesh.outcome(withdrawal)).rejects.toMatchObject({ code: 'fee_reserve' });
    expect(forwarder.node.wallet.feeReserve().availableSat).toBeLessThan(1_005_000n);
  });

  it('is confirmed after a withdrawal of everything, although an earlier one has left the mempool', async () => {
    const { mesh, forwarder, other } = await openLine('stuck change', withCoins(2_000_000n, 1_000_000n));
    const api = nodeApi(forwarder.node);
    await mesh.outcome(api.withdraw({ address: addressOf(other), amountSat: 100_000n, feeratePerKw: 253 }));
    await mesh.chain.setFees({ mempoolMinimum: 5_000, estimate: 12_500 });
    await mineAbove(mesh, 12_000);
    expect(mesh.chain.embedded.mempool.size).toBe(0);
    await mesh.outcome(api.withdraw({ address: addressOf(other), all: true }));
    await mineAbove(mesh, 12_000);
    const { confirmedSat, reservedForFeesSat } = (await api.balance({})).onchain;
    expect([confirmedSat, reservedForFeesSat]).toEqual([30_000n, 30_000n]);
  });

  it('comes to lie in several coins, and stays confirmed through the next withdrawal', async () => {
    const { mesh, forwarder, other } = await openLine('several', withCoins(2_000_000n));
    const api = nodeApi(forwarder.node);
    const withdraw = (amountSat?: bigint) =>
      mesh
        .outcome(api.withdraw({ address: addressOf(other), ...(amountSat ? { amountSat } : { all: true }) }))
        .finally(() => quiet(mesh));
    const coins = () => forwarder.node.wallet.listUnspent().map(({ amountSat }) => amountSat);
    expect((await withdraw(100_000n)).reserveWarning).toMatch(/^this spends the fee reserve/);
    await mineAbove(mesh);
    expect(coins().filter((amountSat) => amountSat === 50_000n)).toHaveLength(2);
    for (const _ of [1, 2, 3]) expect((await withdraw(40_000n)).reserveWarning).toBeUndefined();
    await mineAbove(mesh);
    await withdraw();
    await mineAbove(mesh);
    expect(coins()).toEqual([10_000n, 10_000n, 10_000n]);
  });
});

describe('a payee without coins', () => {
  it('takes up to 250,000 sat in flight, and says so when it makes a larger invoice', async () => {
    const { mesh, payer, forwarder: payee } = await openLine('allowance', withCoins());
    const api = nodeApi(payee.node);
    expect((await mesh.outcome(api.invoice({ amountMsat: 250_000_000n }))).reserveWarning).toBeUndefined();
    expect((await mesh.outcome(api.invoice({ amountMsat: 250_000_001n }))).reserveWarning).toMatch(
      /at most 250\u202f000 sat/,
    );
    for (const [amountMsat, hold] of [[250_000_001n], [250_000_000n], [200_000_000n, {}], [60_000_000n]] as const) {
      await mesh.outcome(mesh.pay(payer, payee, amountMsat, hold));
      await mesh.runFor(120_000);
    }
    expect(statuses(payer)).toEqual([
      '200000000 inFlight',
      '250000000 succeeded',
      '250000001 failed',
      '60000000 failed',
    ]);
  });

  it('is warned before a force close that it cannot pay for, and told why the HTLC was lost', async () => {
    const { mesh, payer, forwarder: payee, other } = await openLine('force close');
    const api = nodeApi(payee.node);
    const paymentHash = await mesh.outcome(mesh.pay(payer, payee, 200_000_000n, {}));
    await mesh.runFor(5_000);
    const close = { channel: channelIdOf(payee, payer), force: true };
    expect((await mesh.outcome(api.estimatefee({ action: 'close', ...close }))).reserveWarning).toBeUndefined();
    await drain(mesh, payee, other);
    const expiry = expiryOf(payer, payee);
    mesh.cut(payer, payee);
    await mesh.outcome(payee.node.payments.settleInvoice(paymentHash));
    const risk = `so the peer can take 200\u202f000 sat from block ${expiry} on`;
    expect((await mesh.outcome(api.estimatefee({ action: 'close', ...close }))).reserveWarning).toContain(risk);
    expect((await mesh.outcome(api.close(close))).reserveWarning).toContain(risk);
    await mineUntil(mesh, 'it has expired', () => mesh.chain.height >= expiry + 10);
    const lost = payee.node.alarms.list().find(({ code }) => code === 'money_lost');
    expect(lost?.message).toMatch(/an on-chain claim needs UTXOs for its fee, and the wallet has 0 sat of/);
  });
});
