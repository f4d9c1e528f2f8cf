// @module-tag long
import { describe, expect, it } from 'vitest';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { hasFeature } from '../../protocols/wire/features.ts';
import { faultsOf } from '../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { channelOf, mineUntil, quiet } from '../harness/endings/endings.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { apiOf, balanceOf, paid } from '../harness/offers/offer-mesh.ts';
import { signerLine, STRANGER } from '../harness/signer/line.ts';

let mesh: Mesh;

async function line(...given: Parameters<typeof signerLine>) {
  const made = await signerLine(...given);
  ({ mesh } = made);
  return made;
}

describe('a node with a validating signer', () => {
  it('counts payments and withdrawals, but no forward that has been settled', async () => {
    const { alice, bob, carol, signer, pay, alarms } = await line({ dailyLimitSat: 10_000n });
    const api = apiOf(mesh, bob);
    for (const sat of [200_000n, 9_000n, 9_000n]) expect((await pay(alice, carol, sat)).status).toBe('succeeded');
    expect((await pay(bob, carol, 6_000n)).status).toBe('succeeded');
    expect((await api.getinfo({})).signer).toMatchObject({ state: 'signing', remainingSat: 4_000n });
    await expect(pay(bob, carol, 4_001n)).rejects.toThrow(/leaves 4.000 sat \(rule spending_limit\)/);
    await expect(api.withdraw({ address: STRANGER, amountSat: 4_001n })).rejects.toThrow(/rule spending_limit/);
    expect(signer.signer.alarms.list()).toEqual([]);
    expect((await alarms()).map(({ code }) => code)).toContain('signer_refused');
    await api.withdraw({ address: STRANGER, amountSat: 4_000n });
    signer.crash();
    signer.start();
    await mesh.runFor(5_000);
    await expect(pay(bob, carol, 1n)).rejects.toThrow(/spending_limit/);
    signer.clockSkewMs = 25 * 3_600_000;
    await mesh.runFor(6_000);
    expect((await pay(bob, carol, 10_000n)).status).toBe('succeeded');
  });

  it('fails a forward beyond max_forwards_sat, without a refusal by the signer', async () => {
    const { alice, carol, signer, pay } = await line({ dailyLimitSat: 0n, maxForwardsSat: 100_000n });
    expect((await pay(alice, carol, 100_000n)).status).toBe('succeeded');
    const { invoice } = await apiOf(mesh, carol).invoice({ amountMsat: 100_001_000n, description: 'too large' });
    expect((await paid(mesh, alice, { invoice, maxParts: 1 })).status).toBe('failed');
    expect(signer.signer.alarms.list()).toEqual([]);
  });

  it('pays an offer, and is paid by one', async () => {
    const { alice, bob } = await line();
    for (const [payer, payee] of [
      [alice, bob],
      [bob, alice],
    ] as const) {
      const { offer } = await apiOf(mesh, payee).offer({ amountMsat: 50_000_000n, description: 'coffee' });
      expect((await paid(mesh, payer, { invoice: offer })).status).toBe('succeeded');
    }
    await mesh.settle();
    expect(faultsOf(mesh)).toEqual([]);
  });

  it('holds its messages while the signer is down, and goes on when it is back', async () => {
    const { alice, bob, carol, signer, pay, alarms } = await line();
    signer.crash();
    const paymentHash = hexOf(await mesh.outcome(mesh.pay(alice, bob, 30_000_000n)));
    await mesh.runFor(11_000);
    await expect(pay(bob, carol, 1_000n)).rejects.toMatchObject({ code: 'signer_unreachable' });
    const withdrawal = apiOf(mesh, bob).withdraw({ address: STRANGER, amountSat: 1_000n });
    await expect(withdrawal).rejects.toMatchObject({ code: 'signer_unreachable' });
    expect(await alarms()).toMatchObject([{ code: 'signer_unreachable' }]);
    expect((await apiOf(mesh, alice).payment({ paymentHash })).status).toBe('inFlight');
    await mesh.settle();
    expect((await apiOf(mesh, alice).payment({ paymentHash })).status).toBe('succeeded');
    expect(await alarms()).toEqual([]);
    expect(faultsOf(mesh)).toEqual([]);
  });

  it.each(['node', 'signer'])('loses nothing if the %s is killed at any effect of a forward', async (which) => {
    const { alice, bob, carol, signer } = await line();
    const victim = which === 'node' ? bob : signer;
    let effect = 0;
    do {
      await mesh.settle();
      victim.crashAfter(++effect);
      await mesh.outcome(mesh.pay(alice, carol, 16_000_000n));
      await mesh.runFor(2_000);
    } while (!victim.isUp);
    await mesh.settle();
    expect(effect).toBeGreaterThan(10);
    expect(faultsOf(mesh)).toEqual([]);
    expect(signer.signer.context.ledger.remainingCoverMsat).toBe(signer.policy.maxForwardsSat * 1_000n);
  });

  it.each([false, true])('closes to the descriptor, whoever asks (legacy: %s)', async (legacyClose) => {
    const { alice, bob, carol, pay, ownerSat, swept } = await line({}, { legacyClose });
    await pay(alice, carol, 100_000n);
    const balanceSat = balanceOf(bob) / 1_000n;
    await mesh.outcome(mesh.close(alice, channelOf(alice, bob).index));
    await mesh.outcome(mesh.close(bob, channelOf(bob, carol).index));
    await swept();
    await mesh.settle();
    expect(balanceSat - ownerSat()).toBeLessThan(2_000n);
    expect(faultsOf(mesh)).toEqual([]);
  });

  it('has a signer that punishes a breach while the node is down', async () => {
    const { alice, bob, pay, ownerSat, signer } = await line();
    const { commitment } = copyCommitment(channelOf(alice, bob), alice.keys, () => undefined);
    await pay(alice, bob, 500_000n);
    for (const node of [alice, bob]) node.crash();
    mesh.chain.mineOnly([commitment]);
    await mineUntil(mesh, 'the channel is resolved', () => [...signer.signer.context.channels.all()].length === 1);
    const { confirmedSat } = signer.signer.context.wallet.balance();
    expect(ownerSat() + confirmedSat - 11_000_000n).toBeGreaterThan(990_000n);
  });

  it('has a signer that claims a forward on chain while the node is down', async () => {
    const { alice, bob, carol, ownerSat, swept } = await line();
    const hash = await mesh.outcome(mesh.pay(alice, carol, 200_000_000n, { blocks: 30 }));
    await mesh.runFor(2_000);
    for (const node of [alice, bob]) node.crash();
    await apiOf(mesh, carol).settleinvoice({ paymentHash: hexOf(hash) });
    await swept();
    expect(ownerSat()).toBeGreaterThan(1_390_000n);
    bob.start();
    await mesh.runFor(10_000);
    expect(bob.node.channels.size).toBe(0);
    expect(mesh.story()).not.toContain('has lost');
  });

  it.each(['lost', 'stale'])('gets its balances back if its own data is %s', async (fate) => {
    const { alice, bob, carol, pay, ownerSat, swept } = await line();
    const [backup, database] = [bob.backup!, bob.copyDatabase()];
    await pay(alice, bob, 100_000n);
    await pay(bob, carol, 50_000n);
    bob.crash();
    bob.loseData();
    if (fate === 'lost') bob.recovery = { backup };
    else bob.database = database;
    bob.start();
    await mesh.runFor(60_000);
    await swept();
    expect(ownerSat()).toBeGreaterThan(1_445_000n);
    await mesh.outcome(mesh.openChannel(bob, carol, 500_000n));
  });

  it('gets its balances back if the signer is restored from its words, and opens channels with new keys', async () => {
    const { alice, bob, carol, signer, pay, ownerSat, swept } = await line();
    await pay(alice, bob, 100_000n);
    const { confirmedSat } = signer.signer.context.wallet.balance();
    signer.crash();
    signer.restore({ backup: bob.backup, scanFromHeight: 0 });
    signer.start();
    await mesh.runFor(60_000);
    expect(signer.signer.context.wallet.balance().confirmedSat).toBe(confirmedSat);
    await swept();
    expect(ownerSat()).toBeGreaterThan(1_495_000n);
    bob.crash();
    bob.start();
    await mesh.runFor(10_000);
    await mesh.outcome(mesh.openChannel(bob, carol, 500_000n));
    await quiet(mesh);
    await mesh.mine(1);
    await quiet(mesh);
    expect(channelOf(bob, carol).index).toBeGreaterThan(100_000_000);
    expect((await pay(bob, carol, 1_000n)).status).toBe('succeeded');
  });

  it('does not offer what the signer cannot validate, and refuses it with the reason', async () => {
    const { alice, bob } = await line();
    const api = apiOf(mesh, bob);
    const features = bytesOf((await apiOf(mesh, alice).peers({})).peers[0]!.features!);
    for (const name of ['option_splice', 'option_quiesce', 'option_dual_fund', 'option_zeroconf'] as const)
      expect(hasFeature(features, name), name).toBe(false);
    const channel = hexOf(channelOf(bob, alice).data.channelId!);
    await expect(api.spliceIn({ channel, amountSat: 100_000n })).rejects.toThrow('does not support splices');
    const channels = [{ nodeId: alice.nodeId, amountSat: 100_000n }];
    await expect(api.psbtOpen({ channels, psbt: '' })).rejects.toThrow('funds by a PSBT');
    await expect(api.close({ channel, address: STRANGER })).rejects.toThrow('rule close_destination');
    await expect(api.open({ nodeId: alice.nodeId, amountSat: 100_000n, zeroConf: true })).rejects.toThrow('zero-conf');
  });
});
