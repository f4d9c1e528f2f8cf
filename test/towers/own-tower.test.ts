import { describe, expect, it } from 'vitest';
import { towerApi } from '../../src/daemon/tower-api.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../src/devnet/testing/simulated/mesh.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { walletSat } from '../harness/endings/books.ts';
import { isClosed, mine, mineUntil, quiet } from '../harness/endings/endings.ts';
import { Guarded, stolenSat, TO_SELF_DELAY } from '../harness/towers/guarded.ts';

const states = ({ attic }: Guarded): string[] => attic.tower.own.breaches().map(({ state }) => state);

describe('a tower of the owner', () => {
  it('punishes a cheater while its victim is dead, and the victim finds the money in its wallet', async () => {
    const guarded = await Guarded.watched('dead victim');
    const { mesh, bob, mallory, attic } = guarded;
    const kept = await guarded.keepAndPay();
    bob.crash();
    await guarded.cheat(kept);
    expect(states(guarded)).toEqual(['punishing']);
    await mine(mesh);
    expect(states(guarded)).toEqual(['punished']);
    expect(attic.alarms).toEqual(['breach_found']);
    const penalty = guarded.penaltyOf(kept)!.transaction;
    expect([...attic.broadcasts]).toEqual([penalty.getId()]);

    bob.start();
    await mesh.everybodySees();
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    const sweeps = mesh.chain.transactions.slice(2).map(({ transaction }) => mesh.chain.feeSat(transaction));
    expect(walletSat(bob) - COIN_SAT * BigInt(COINS_PER_NODE)).toBe(
      stolenSat(kept) + 100_000n - sweeps[0]! - sweeps[1]!,
    );
    expect(attic.tower.own.nodes()).toMatchObject([{ alias: 'bob', channels: 0, isConnected: true }]);
    expect(attic.alarms).toEqual([]);
    expect(guarded.problems).toEqual([]);
  });

  it('has the last revocation of a node that stops right after a payment', async () => {
    const guarded = await Guarded.watched('stop at once');
    const { mesh, bob, mallory } = guarded;
    await guarded.pay();
    const kept = guarded.keep();
    const { remoteRevocations } = guarded.channel.data;
    await mesh.outcome(mesh.keysend(mallory, bob, 1_000n));
    await mesh.until('mallory revokes', () => guarded.channel.data.remoteRevocations > remoteRevocations);
    await mesh.outcome(bob.stop());
    await guarded.cheat(kept);
    expect(states(guarded)).toEqual(['punishing']);
  });

  it('withdraws the invitation only by force while it punishes', async () => {
    const guarded = await Guarded.watched('withdrawn');
    const kept = await guarded.keepAndPay();
    guarded.bob.crash();
    await guarded.cheat(kept);
    const api = towerApi({ tower: guarded.attic.tower, announce: undefined, alarms: { list: () => [] } });
    await expect(api.toweruninvite({ name: 'own' })).rejects.toMatchObject({ code: 'invitation_has_breach' });
    expect(states(guarded)).toEqual(['punishing']);
    await api.toweruninvite({ name: 'own', force: true });
    expect(states(guarded)).toEqual([]);
  });

  it('punishes a breach that happened while the tower was down', async () => {
    const guarded = await Guarded.watched('tower down');
    const { mesh, bob, attic } = guarded;
    const kept = await guarded.keepAndPay();
    bob.crash();
    attic.crash();
    await guarded.cheat(kept);
    await mesh.mine(10);
    attic.start();
    await mesh.everybodySees();
    await quiet(mesh);
    await mine(mesh);
    expect(states(guarded)).toEqual(['punished']);
    expect(guarded.problems).toEqual([]);
  });

  it('punishes when the secret comes after the commitment', async () => {
    const guarded = await Guarded.watched('late secret', 100);
    const { mesh, bob } = guarded;
    await guarded.pay(1_000n);
    mesh.world.towers.silent.add('attic:9911');
    const kept = await guarded.keepAndPay();
    bob.isChainAway = true;
    await guarded.cheat(kept);
    expect(states(guarded)).toEqual([]);
    mesh.world.towers.silent.clear();
    await mesh.until('the tower punishes', () => mesh.chain.hasUnconfirmed);
    await mine(mesh);
    expect(states(guarded)).toEqual(['punished']);
  });

  it('follows the penalty through reorgs and a restart, also where another revoked state takes the place', async () => {
    const guarded = await Guarded.watched('reorgs', 100);
    const { mesh, bob, attic } = guarded;
    const first = await guarded.keepAndPay();
    const second = await guarded.keepAndPay();
    bob.crash();
    await guarded.cheat(first);
    await mine(mesh);

    await mesh.reorg(1);
    expect(states(guarded)).toEqual(['punishing']);
    await mine(mesh);
    expect(states(guarded)).toEqual(['punished']);

    await mesh.reorg(4, [second.commitment]);
    await quiet(mesh);
    expect(attic.tower.own.breaches()).toMatchObject([{ state: 'punishing', txid: second.commitment.getId() }]);
    await mine(mesh);
    expect(guarded.penaltyOf(first)).toBeUndefined();
    const { height } = guarded.penaltyOf(second)!;

    await mesh.mine(20);
    await mesh.reorg(mesh.chain.height - height + 1);
    await attic.stop();
    attic.start();
    await mesh.runFor(100);
    expect(states(guarded)).toEqual(['punishing']);
    await mine(mesh);
    expect(states(guarded)).toEqual(['punished']);
    expect(guarded.problems).toEqual([]);
  });

  it('keeps the channel until the last of its outputs has 100 confirmations', async () => {
    const guarded = await Guarded.watched('depth', 100);
    const { mesh, bob, attic } = guarded;
    const kept = await guarded.keepAndPay();
    await guarded.cheat(kept);
    await mine(mesh);
    expect(mesh.chain.hasUnconfirmed).toBe(false);
    bob.crash();
    await mesh.mine(98);
    expect(states(guarded)).toEqual(['punished']);
    await mesh.mine(1);
    expect(attic.tower.own.nodes()).toMatchObject([{ channels: 0 }]);
  });

  it('gets the penalty into a block in time when fees rise tenfold and its estimates do not know', async () => {
    const guarded = await Guarded.watched('fees');
    const { mesh, bob } = guarded;
    const kept = await guarded.keepAndPay();
    bob.crash();
    await mesh.chain.setFees({ estimate: 2_500 });
    await guarded.cheat(kept);
    const deadline = mesh.chain.height + TO_SELF_DELAY;
    while (guarded.penaltyOf(kept) === undefined && mesh.chain.height < deadline) {
      mesh.chain.mineAbove(25_000);
      await mesh.everybodySees();
      await quiet(mesh);
    }
    const { transaction, height } = guarded.penaltyOf(kept)!;
    expect(height).toBeLessThan(deadline);
    expect(mesh.chain.feeSat(transaction)).toBeGreaterThan(12_000n);
    expect(mesh.chain.feeSat(transaction)).toBeLessThan(20_000n);
    expect(guarded.problems).toEqual([]);
  });

  it('does not bid against the node or a second tower: all pay one address, and nobody raises an alarm for it', async () => {
    const guarded = await Guarded.watched('allies');
    const { mesh, bob, attic } = guarded;
    const cellar = await MeshTower.create(mesh, 'cellar');
    await cellar.watchFor(bob);
    const kept = await guarded.keepAndPay();
    const { localShutdownScript } = guarded.channel.data;
    // Each of the three asks for its estimate at another time, and gets a lower one.
    const late = [cellar, bob];
    for (const each of late) each.isChainAway = true;
    await mesh.chain.setFees({ estimate: 2_200 });
    await guarded.cheat(kept);
    for (const [index, each] of late.entries()) {
      await mesh.chain.setFees({ estimate: 2_100 - 100 * index });
      each.isChainAway = false;
      await mesh.runFor(40_000);
    }
    for (let blocks = 0; blocks < 12; blocks++) {
      mesh.chain.mineOnly([]);
      await mesh.everybodySees();
      await quiet(mesh);
    }
    await mine(mesh);
    const { transaction } = guarded.penaltyOf(kept)!;
    expect([...attic.broadcasts]).toEqual([transaction.getId()]);
    expect(cellar.broadcasts.size).toBe(1);
    expect(transaction.outs.map(({ script }) => Uint8Array.from(script))).toEqual([localShutdownScript]);
    expect(bob.node.wallet.listTransactions().map(({ txid }) => txid)).toContain(transaction.getId());
    expect([attic.alarms, cellar.alarms]).toEqual([['breach_found'], ['breach_found']]);
    expect(guarded.problems.filter((problem) => !problem.includes('chain_away'))).toEqual([]);
  });

  it('leaves honest closes alone, and forgets their channels', async () => {
    const guarded = await Guarded.watched('honest');
    const { mesh, bob, attic } = guarded;
    await guarded.pay();
    bob.crash();
    await guarded.cheat(guarded.keep());
    await mesh.mine(3);
    expect(attic.broadcasts.size).toBe(0);
    expect(attic.tower.own.nodes()).toMatchObject([{ channels: 0, isConnected: false }]);
    expect(mesh.problems).toEqual([]);
  });
});
