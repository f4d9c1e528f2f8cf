// @module-tag long
import { describe, expect, it } from 'vitest';
import { penaltyFeerate } from '../../machines/tower/revoked-state.ts';
import { hexOf } from '../../protocols/hex.ts';
import { decodeLndMessage } from '../../protocols/watchtower/lnd-messages.ts';
import { towerAddressText } from '../../protocols/watchtower/tower-address.ts';
import { towersApi } from '../../src/api/answers/towers-api.ts';
import { renderAdded, renderChecks, renderTowers } from '../../src/cli/render/towers.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../src/devnet/testing/simulated/mesh.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { SESSION_UPDATES } from '../../src/lightning/towers/lnd/session-store.ts';
import { walletSat } from '../harness/endings/books.ts';
import { isClosed, mine, mineUntil, openBetween, settled } from '../harness/endings/endings.ts';
import { stolenSat } from '../harness/towers/guarded.ts';
import { Hosted, sessionsAt } from '../harness/towers/hosted.ts';

const MINUTE_MS = 60_000;

describe("somebody else's tower", () => {
  it('punishes a cheater while its victim is dead, without a key, and the victim finds the money', async () => {
    const { guarded } = await Hosted.watched('dead guest');
    const { mesh, bob, mallory } = guarded;
    const secret = hexOf(bob.node.options.signer.channel(guarded.channel.index).revocationBasepointSecret());
    const kept = await guarded.keepAndPay();
    await mesh.outcome(bob.stop());
    await guarded.cheat(kept);
    await mine(mesh);
    const penalty = guarded.penaltyOf(kept)!.transaction;
    expect(mesh.chain.feeSat(penalty)).toBe(12_175n);
    expect(mesh.world.towers.sent.filter((message) => hexOf(message).includes(secret))).toEqual([]);

    bob.start();
    await mesh.everybodySees();
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    const fees = mesh.chain.transactions.slice(2).map(({ transaction }) => mesh.chain.feeSat(transaction));
    expect(walletSat(bob) - COIN_SAT * BigInt(COINS_PER_NODE)).toBe(stolenSat(kept) + 100_000n - fees[0]! - fees[1]!);
    expect(guarded.problems).toEqual([]);
  });

  it('has the last revocation of a node that stops right after it', async () => {
    const hosted = await Hosted.watched('guest stops');
    const { mesh, bob, mallory } = hosted.guarded;
    await mesh.outcome(mesh.keysend(mallory, bob, 1_000n));
    await mesh.until('mallory revokes', () => hosted.guarded.channel.data.remoteRevocations > 0);
    await mesh.outcome(bob.stop());
    expect(hosted.feerates()[0]).toBe(25_000);
  });

  it.each([
    [1_510n, undefined],
    [1_511n, 2_500],
    [36_519n, 2_500],
    [36_520n, 7_500],
    [121_749n, 7_500],
    [121_750n, 25_000],
  ])('gets the penalty for %d sat at the feerate %s', (amountSat, feeratePerKw) => {
    expect(penaltyFeerate(amountSat)).toBe(feeratePerKw);
  });

  it('gets each state once, in a session of its feerate that is made when first needed', async () => {
    const hosted = await Hosted.watched('feerates');
    const { attic } = hosted.guarded;
    await hosted.pay(800_000_000n);
    expect(sessionsAt(attic)).toEqual([1, 1]);
    await hosted.pay(70_000_000n);
    await hosted.pay();
    expect(hosted.feerates()).toEqual([25_000, 7_500, 7_500, 2_500, 2_500, 2_500]);
    expect(sessionsAt(attic)).toEqual([1, 2, 3]);
    expect(hosted.rows('revoked_states')).toBe(0);
  });

  it('costs nothing before it is added, and the owner is told what it comes too late for', async () => {
    const hosted = await Hosted.open('too late');
    const { mesh, bob, attic } = hosted.guarded;
    await hosted.pay();
    expect(hosted.rows("sqlite_sequence WHERE name = 'revoked_states'")).toBe(0);
    const api = towersApi(bob.node);
    const address = towerAddressText(await attic.invite('bob'));
    const added = await mesh.outcome(api.addtower({ address, name: 'friend' }));
    expect(renderAdded(added as never)).toContain(
      'cannot cover 2 states of 1 channel, revoked before the tower was added',
    );
    await hosted.pay();
    expect(hosted.lacking()).toEqual([0, 1]);
    const listed = await api.towers({});
    expect(listed.cover.covered).toBe(false);
    expect(renderTowers(listed as never)).toMatch(/never covers +2 states of 1 channel/);
    expect(renderChecks((await mesh.outcome(api.checktowers({}))) as never)).toBe(
      'friend: passed: it remembers the sessions with states of 1 channel. That does not prove that it keeps the penalties',
    );
  });

  it('is said to cover only while that is true, and is checked each day', async () => {
    const hosted = await Hosted.watched('status');
    const { guarded } = hosted;
    const { mesh, attic } = guarded;
    await hosted.pay();
    expect(mesh.clock.now() - hosted.standing.coveredAtMs!).toBeLessThan(700);
    expect(hosted.standing.covers(guarded.channel)).toBe(true);

    attic.crash();
    await mesh.runFor(MINUTE_MS + 1_000);
    expect(hosted.standing).toMatchObject({ state: 'away', problem: 'nothing answers at attic:9911' });
    const { coveredAtMs } = hosted.standing;
    await hosted.pay();
    expect(hosted.standing.covers(guarded.channel)).toBe(false);
    await mesh.runFor(6 * MINUTE_MS);
    expect(hosted.alarms).toEqual(['tower_away']);
    expect(hosted.standing.coveredAtMs).toBe(coveredAtMs);

    attic.start();
    await hosted.caughtUp();
    expect(hosted.alarms).toEqual([]);
    expect(hosted.lacking()).toEqual([]);
    await mesh.runFor(60 * MINUTE_MS);
    expect(hosted.standing.lastCheck).toMatchObject({ channels: 1, failure: undefined });
  });

  it('gets a long backlog in portions and in several sessions, and a start reads none of it', async () => {
    const hosted = await Hosted.watched('backlog');
    const { mesh, bob, attic } = hosted.guarded;
    attic.crash();
    await hosted.pay();
    const columns = 'channel_index, commitment_number, txid, output_index, amount_sat, feerate_per_kw, due_at_ms';
    const madeUp = columns.replace('txid', 'randomblob(32)');
    while (hosted.rows('revoked_states') < SESSION_UPDATES)
      bob.database.run(`INSERT INTO revoked_states (${columns}) SELECT ${madeUp} FROM revoked_states`);
    await hosted.pay();
    let mostRows = 0;
    const all = bob.database.all.bind(bob.database);
    bob.database.all = <Row extends object>(sql: string, ...parameters: never[]): Row[] => {
      const rows = all<Row>(sql, ...parameters);
      if (sql.includes('revoked_states')) mostRows = Math.max(mostRows, rows.length);
      return rows;
    };
    await hosted.restart();
    await mesh.runFor(MINUTE_MS);
    attic.start();
    await mesh.until('the tower is reached', () => hosted.standing.state === 'covering');
    expect(hosted.standing.lag).toMatch(/^it lacks states of the last \d+ s$/);
    await hosted.caughtUp();
    expect(mostRows).toBe(32);
    expect(sessionsAt(attic)).toEqual([SESSION_UPDATES, 2]);
    expect(hosted.standing.lag).toBeUndefined();
    expect(hosted.lacking()).toEqual([]);

    attic.database.run('DELETE FROM guest_sessions WHERE last_applied = ?', SESSION_UPDATES);
    const { failure } = await mesh.outcome(bob.node.towers.check(hosted.standing.id));
    expect(failure).toContain('it lacks states of 1 of the open channels');
  });

  it('is not added if it grants no session, is for own nodes, or watches another network', async () => {
    const hosted = await Hosted.open('refusals');
    const { mesh, bob, attic } = hosted.guarded;
    const add = (address: typeof attic.ownAddress) => mesh.outcome(bob.node.towers.add({ address, isOwn: false }));
    const address = await attic.invite('bob', { updates: SESSION_UPDATES - 1, days: 1 });
    await expect(add(address)).rejects.toThrow(/refuses this node: .*quota is used up or unpaid.*\(code 40\)/);
    await expect(add(attic.ownAddress)).rejects.toThrow(/refuses this node: .*--own/);
    hosted.meddle((message) => (message.type === 'init' ? { ...message, chainHash: new Uint8Array(32) } : message));
    await expect(add(address)).rejects.toThrow('it watches a different network than this node');
    expect([hosted.rows('towers'), hosted.rows('tower_sessions'), hosted.rows('tower_cursors')]).toEqual([0, 0, 0]);
  });

  it('refuses when the quota is used up, and gets what it missed after a renewal', async () => {
    const hosted = await Hosted.watched('quota', SESSION_UPDATES);
    const { mesh, attic } = hosted.guarded;
    await hosted.pay(800_000_000n);
    expect(hosted.standing.state).toBe('refused');
    expect(hosted.alarms).toEqual(['tower_refused']);
    await mesh.outcome(attic.tower.guests.renew('bob', { updates: SESSION_UPDATES, days: 0 }));
    await hosted.caughtUp();
    expect(hosted.lacking()).toEqual([]);
    expect(hosted.alarms).toEqual([]);
  });

  it('shares the rows with a second one: they go when both have them, or the one that lacks them is removed', async () => {
    const hosted = await Hosted.watched('two hosts');
    const { mesh, bob } = hosted.guarded;
    const cellar = await MeshTower.create(mesh, 'cellar');
    const { id } = await hosted.add(cellar);
    await hosted.pay();
    expect([hosted.lacking(), hosted.lacking(cellar), hosted.rows('revoked_states')]).toEqual([[], [], 0]);
    cellar.crash();
    await hosted.pay();
    expect([hosted.lacking(), hosted.rows('revoked_states')]).toEqual([[], 2]);
    expect(await mesh.outcome(bob.node.towers.remove(id))).toBe(false);
    await hosted.caughtUp();
    expect(await mesh.outcome(bob.node.towers.remove(hosted.standing.id))).toBe(true);
    expect([sessionsAt(hosted.guarded.attic), hosted.rows('tower_sessions')]).toEqual([[], 0]);
  });

  it('is told to delete a session when all its channels have ended, and unsent states go too', async () => {
    const hosted = await Hosted.watched('ended');
    const { mesh, bob, mallory, attic } = hosted.guarded;
    const cellar = await MeshTower.create(mesh, 'cellar');
    await hosted.add(cellar);
    cellar.crash();
    await hosted.pay();
    await mesh.outcome(mesh.close(bob, hosted.guarded.channel.index));
    await mine(mesh);
    expect([sessionsAt(attic), hosted.rows('revoked_states')]).toEqual([[2], 2]);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    await mesh.runFor(2_000);
    expect([sessionsAt(attic), hosted.rows('revoked_states')]).toEqual([[0], 0]);

    await openBetween(mesh, mallory, bob, 500_000n, 0n);
    await hosted.pay();
    expect(sessionsAt(attic)).toEqual([2]);
  });

  it('gets a state only once it would give the peer tower.min_gain_sat more than it has', async () => {
    const hosted = await Hosted.watched('gain');
    const { mesh, bob, mallory } = hosted.guarded;
    const sent = (): number[] => hosted.feerates().flatMap((feerate, number) => (feerate ? number : []));
    bob.towerMinGainSat = 10_000n;
    await hosted.restart();
    await hosted.pay(6_000_000n);
    expect(sent()).toEqual([]);
    // State 1 has the HTLC, which the peer could let time out. So it is worth as much as state 0.
    await hosted.pay(4_000_000n);
    expect(sent()).toEqual([0, 1]);
    await mesh.outcome(mesh.keysend(bob, mallory, 20_000_000n));
    await mesh.until('mallory is paid', () => hosted.guarded.channel.data.toLocalMsat === 90_000_000n);
    await settled(mesh, mallory, bob);
    await mesh.runFor(500);
    // State 5 has bob's HTLC. It was valid until mallory had that money for good, so it gives her nothing.
    expect([sent(), hosted.rows('held_states')]).toEqual([[0, 1], 4]);

    bob.towerMinGainSat = 0n;
    await hosted.restart();
    await mesh.runFor(1_000);
    expect([hosted.lacking(), hosted.rows('held_states')]).toEqual([[], 0]);
    const updates = mesh.world.towers.sent.filter((bytes) => decodeLndMessage(bytes).type === 'state_update');
    expect(updates).toHaveLength(6);
  });

  it('is not said to cover while held states are overdue, or more than a portion of them waits', async () => {
    const hosted = await Hosted.watched('overdue');
    const { guarded } = hosted;
    const { mesh, bob, mallory } = guarded;
    const view = () => [hosted.standing.lag, hosted.standing.covers(guarded.channel), hosted.line.split(' ')[0]];
    bob.towerMinGainSat = 10_000n;
    await hosted.restart();
    await hosted.pay();
    expect(view()).toEqual([undefined, true, 'Watched']);
    // The copies have no checksum, like the rows of earlier versions.
    const columns =
      'channel_index, worth_sat, commitment_number, randomblob(32), output_index, amount_sat, feerate_per_kw, NULL';
    while (hosted.rows('held_states') < 64)
      bob.database.run(`INSERT INTO held_states SELECT ${columns} FROM held_states`);

    void mesh.keysend(mallory, bob, 50_000_000n);
    await mesh.until('the states are overdue', () => hosted.standing.lag !== undefined);
    expect([hosted.rows('revoked_states'), ...view()]).toEqual([0, 'it lacks states that were held back', false, 'No']);
    await mesh.until('they are queued', () => hosted.rows('revoked_states') > 0);
    expect(view()).toEqual(['it lacks more than 32 states', false, 'No']);
    await hosted.caughtUp();
    expect(view()).toEqual([undefined, true, 'Watched']);
  });

  it.each(['refused', 'away'])('is no longer %s for a session whose only channel has closed', async (state) => {
    const hosted = await Hosted.watched('needless', SESSION_UPDATES);
    const { mesh, bob, mallory } = hosted.guarded;
    if (state === 'away')
      hosted.meddle((message) =>
        message.type === 'create_session_reply' && message.code === 40 ? undefined : message,
      );
    await hosted.pay(800_000_000n);
    await mesh.until('the second session fails', () => hosted.standing.state === state);
    await mesh.outcome(mesh.close(bob, hosted.guarded.channel.index));
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    await mesh.runFor(MINUTE_MS);
    expect(hosted.rows('tower_sessions WHERE is_open = 1 AND feerate_per_kw < 25000')).toBe(0);
    expect([hosted.standing.state, hosted.alarms]).toEqual(['covering', []]);
  });

  it('is said to cover all but HTLCs, unless a tower of the owner watches too', async () => {
    const hosted = await Hosted.watched('line');
    const { mesh, bob } = hosted.guarded;
    expect(hosted.line).toContain('except HTLCs');
    await hosted.pay();
    expect(hosted.line).toMatch(/^Watched by attic \(except HTLCs\), updated [\d.]+ s ago; not checked yet$/);
    const cellar = await MeshTower.create(mesh, 'cellar');
    await mesh.outcome(bob.node.towers.add({ address: cellar.ownAddress, isOwn: true, name: 'cellar' }));
    await mesh.runFor(1_000);
    expect(hosted.line).toMatch(/^Watched by attic and cellar, updated [\d.]+ s ago; /);
  });
});
