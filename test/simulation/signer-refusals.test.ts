// @module-tag long
/** Whatever a signer refuses an honest node, it costs that payment or that feerate, and never the channel. */
import { describe, expect, it, vi } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { OfferForecast } from '../../src/features/signer/node/offers.ts';
import { channelOf, mine, mineUntil, quiet, tell, usable } from '../harness/endings/endings.ts';
import { apiOf, paid } from '../harness/offers/offer-mesh.ts';
import { signerLine, STRANGER } from '../harness/signer/line.ts';

/** The node then offers every HTLC, as if its signer had changed its mind after each forecast. */
function blindForecast() {
  const spy = vi.spyOn(OfferForecast.prototype, 'refusalOf').mockReturnValue(undefined);
  return { [Symbol.dispose]: () => spy.mockRestore() };
}

describe('a refused HTLC', () => {
  it('fails its payment, if the owner has lowered the limit while the request waited', async () => {
    const { mesh, alice, bob, carol, signer, pay } = await signerLine();
    signer.crashAfter(1);
    const paymentHash = hexOf(await mesh.outcome(mesh.pay(bob, carol, 50_000_000n)));
    await mesh.until('the signer is killed', () => !signer.isUp);
    signer.policy = { ...signer.policy, dailyLimitSat: 10_000n };
    await mesh.settle();
    expect(signer.signer.alarms.list()).toMatchObject([{ key: 'spending_limit' }]);
    expect((await apiOf(mesh, bob).payment({ paymentHash })).status).toBe('failed');
    await usable(mesh);
    expect((await pay(bob, carol, 9_000n)).status).toBe('succeeded');
    expect((await pay(alice, carol, 100_000n)).status).toBe('succeeded');
  });

  it.each([1, 2, 3, 4])('spares the updates that share its commitment (seed %i)', async (seed) => {
    const policy = { dailyLimitSat: 0n, maxForwardsSat: 0n };
    const options = { seed: `refusals ${seed}`, isStrict: false };
    const { mesh, alice, bob, carol, signer, pay } = await signerLine(policy, options);
    await pay(alice, bob, 1n);
    const forecast = blindForecast();
    bob.diskDelayMs = seed % 2 === 0 ? 30 : 0;
    signer.diskDelayMs = 40;
    const hashes: string[] = [];
    for (let round = 0; round < 4; round++) {
      await usable(mesh);
      for (let count = 0; count < 10; count++) {
        hashes.push(hexOf(await mesh.outcome(mesh.pay(alice, bob, 2_000_000n))));
        if (count > 2) await mesh.outcome(mesh.pay(bob, alice, 1_000_000n)).catch(() => {});
        await mesh.runFor(mesh.random.between(0, 120));
      }
      await mesh.outcome(mesh.pay(alice, carol, 30_000_000n)).catch(() => {});
      await mesh.runFor(20_000);
    }
    forecast[Symbol.dispose]();
    await mesh.settle();
    expect(mesh.story()).toContain('spending_limit');
    // A payment that meets the short disconnect fails too.
    let numPaid = 0n;
    for (const paymentHash of hashes)
      if ((await apiOf(mesh, alice).payment({ paymentHash })).status === 'succeeded') numPaid += 1n;
    expect(numPaid).toBeGreaterThan(8n);
    expect(channelOf(bob, alice).data.toLocalMsat).toBe(400_001_000n + numPaid * 2_000_000n);
    expect([...bob.node.channels.all()].map(({ lifecycle, htlcs }) => [lifecycle, htlcs.size])).toEqual([
      ['normal', 0],
      ['normal', 0],
    ]);
  });

  it('costs no channel if the node is killed at any effect of taking it back', async () => {
    const { mesh, alice, bob, carol, pay } = await signerLine({ dailyLimitSat: 0n }, { isStrict: false });
    const forecast = blindForecast();
    for (let effect = 1; effect <= 14; effect++) {
      await usable(mesh);
      await mesh.outcome(mesh.pay(alice, bob, 1_000_000n));
      bob.crashAfter(effect);
      await mesh.outcome(bob.whileUp(mesh.pay(bob, alice, 1_000_000n).then(() => {}))).catch(() => {});
      await mesh.runFor(3_000);
      await mesh.settle();
    }
    forecast[Symbol.dispose]();
    expect(bob.mishaps.crashes).toBeGreaterThan(8);
    expect(channelOf(bob, alice).data.toLocalMsat).toBe(414_000_000n);
    expect((await pay(alice, carol, 100_000n)).status).toBe('succeeded');
  });
});

describe('a node whose signer has its own limits', () => {
  it('negotiates max_htlcs, and lets further payments wait for a slot', async () => {
    const { mesh, alice, bob, carol, signer } = await signerLine({ maxHtlcs: 3 });
    for (const peer of [alice, carol])
      expect(channelOf(bob, peer).data).toMatchObject({
        local: { maxAcceptedHtlcs: 3 },
        remote: { maxAcceptedHtlcs: 3 },
      });
    const hashes: string[] = [];
    for (let count = 0; count < 20; count++) hashes.push(hexOf(await mesh.outcome(mesh.pay(bob, carol, 2_000_000n))));
    await mesh.settle();
    const payments = [];
    for (const paymentHash of hashes) payments.push(await apiOf(mesh, bob).payment({ paymentHash }));
    expect(new Set(payments.map(({ status }) => status))).toEqual(new Set(['succeeded']));
    expect(signer.signer.alarms.list()).toEqual([]);
  });

  it("keeps its own and its peer's feerates below the signer's cap, and goes on", async () => {
    const { mesh, alice, bob, carol, signer, pay } = await signerLine({}, { isStrict: false });
    // Only the nodes' mempools are full, so both openers want 50 sat/vB.
    vi.spyOn(signer.signer.context.feerates, 'update').mockResolvedValue();
    await mesh.chain.setFees({ mempoolMinimum: 10_000 });
    mesh.chain.estimator = () => 10_000;
    for (let blocks = 0; blocks < 3; blocks++) await mine(mesh).then(() => mesh.runFor(10_000));
    await usable(mesh);
    expect(channelOf(bob, carol).data.feeratePerKw).toBe(5_000);
    expect(channelOf(alice, bob).data.refusedFeeratePerKw).toBeGreaterThan(5_000);
    expect((await pay(alice, carol, 100_000n)).status).toBe('succeeded');
    const opening = apiOf(mesh, alice).open({ nodeId: bob.nodeId, amountSat: 1_000_000n });
    await expect(opening).rejects.toThrow(/at most 5000 sat.kw/);
    expect(signer.signer.alarms.list()).toEqual([]);
  });

  it('proposes a feerate only once, if the signer refuses it', async () => {
    const { mesh, bob, carol, pay } = await signerLine({ maxCommitmentFeeSat: 3_000n }, { isStrict: false });
    await tell(mesh, bob, carol, { type: 'setFeerate', feeratePerKw: 4_000 });
    await usable(mesh);
    await mesh.runFor(10_000);
    expect(channelOf(bob, carol).data).toMatchObject({ refusedFeeratePerKw: 4_000, feeUpdates: [] });
    expect((await pay(bob, carol, 1_000n)).status).toBe('succeeded');
  });

  it('neither withdraws nor opens while the signer is far behind, and raises no suspicion', async () => {
    const { mesh, alice, bob, signer } = await signerLine({}, { isStrict: false });
    Object.assign(signer, { blocksBehind: 30, blockDelayMs: Infinity });
    await mesh.mine(30);
    await quiet(mesh);
    const api = apiOf(mesh, bob);
    await expect(api.open({ nodeId: alice.nodeId, amountSat: 500_000n })).rejects.toThrow('30 blocks behind');
    await expect(api.withdraw({ address: STRANGER, amountSat: 5_000n })).rejects.toThrow('30 blocks behind');
    expect(signer.signer.alarms.list()).toEqual([]);
    expect(mesh.chain.hasUnconfirmed).toBe(false);
  });

  it('fails a forward that has timed out on chain when its signer has seen that too, without an urgent alarm', async () => {
    const { mesh, alice, bob, carol, signer, alarms } = await signerLine();
    const { invoice, paymentHash } = await apiOf(mesh, carol).holdinvoice({ amountMsat: 200_000_000n });
    await apiOf(mesh, alice).pay({ invoice });
    await mesh.runFor(5_000);
    Object.assign(signer, { blocksBehind: 2, blockDelayMs: Infinity });
    await tell(mesh, carol, bob, { type: 'forceClose' });
    await mineUntil(mesh, 'the signer refuses', () => signer.signer.alarms.list().length > 0);
    expect(signer.signer.alarms.list()).toMatchObject([{ key: 'signer_behind', isMild: true }]);
    expect(bob.node.alarms.list()).toMatchObject([{ code: 'signer_refused', isMild: true }]);

    await mine(mesh);
    await mesh.runFor(6_000);
    expect((await apiOf(mesh, alice).payment({ paymentHash })).status).toBe('failed');
    expect(channelOf(bob, alice).lifecycle).toBe('normal');
    expect(await alarms()).toEqual([]);
  });

  it('forwards and pays at the defaults with a poor wallet', async () => {
    const { mesh, alice, bob, carol, signer, pay } = await signerLine({ dailyLimitSat: 100_000n });
    const { wallet } = bob.node;
    const address = wallet.addressOf(signer.ownerScripts(1)[0]!);
    await apiOf(mesh, bob).withdraw({ address, amountSat: wallet.balance().confirmedSat - 40_000n });
    await quiet(mesh);
    await mine(mesh);
    expect((await pay(alice, carol, 200_000n)).status).toBe('succeeded');
    signer.estimateFactor = 30;
    await mine(mesh);
    await mesh.runFor(6_000);
    const { invoice } = await apiOf(mesh, carol).invoice({ amountMsat: 200_000_000n, description: 'unbacked' });
    expect((await paid(mesh, alice, { invoice, maxParts: 1 })).status).toBe('failed');
    expect(signer.signer.alarms.list().filter(({ code }) => code === 'signer_refused')).toEqual([]);
    await usable(mesh);
  });
});
