// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import type { LndMessage } from '../../protocols/watchtower/lnd-messages.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { isThorough } from '../harness/effort.ts';
import { Hosted, sessionsAt } from '../harness/towers/hosted.ts';

const MINUTE_MS = 60_000;

/** bob gets so many closed sessions with two states each, and an open one after them. */
async function withClosedSessions(seed: string, count: number): Promise<Hosted> {
  const hosted = await Hosted.watched(seed);
  await hosted.pay();
  hosted.meddle((message) =>
    message.type === 'state_update' && message.lastApplied > 0 ? { ...message, sequenceNumber: 9 } : message,
  );
  for (let closed = 0; closed < count; closed++) {
    await hosted.pay();
    await hosted.caughtUp();
  }
  hosted.meddle();
  expect(sessionsAt(hosted.guarded.attic)).toEqual(Array.from({ length: count + 1 }, () => 2));
  return hosted;
}

describe("a guest at somebody else's tower", () => {
  it('is killed at each write and send of payments, and the tower still gets every state exactly once', async () => {
    let kills = 0;
    // The payment moves the peer's balance to another feerate, so that a session is made on the way.
    for (let boundary = 1; ; boundary += isThorough ? 1 : 3) {
      const hosted = await Hosted.watched('kills');
      const { mesh, bob, mallory, attic } = hosted.guarded;
      bob.crashAfter(boundary);
      await mesh.outcome(mesh.keysend(mallory, bob, 800_000_000n));
      await mesh.runFor(2_000);
      if (bob.isUp) break;
      kills += 1;
      await hosted.restart();
      await hosted.caughtUp();
      expect(hosted.revoked.length, `boundary ${boundary}`).toBeGreaterThanOrEqual(2);
      expect(hosted.lacking(), `boundary ${boundary}`).toEqual([]);
      expect(sessionsAt(attic).reduce((sum, updates) => sum + updates)).toBe(hosted.revoked.length);
      expect(hosted.guarded.problems).toEqual([]);
    }
    expect(kills).toBeGreaterThanOrEqual(isThorough ? 15 : 5);
  });

  it.each(Array.from({ length: isThorough ? 20 : 2 }, (_, seed) => seed))(
    'has every state at the tower after crossing payments, crashes of both and lost messages (seed %d)',
    async (seed) => {
      const hosted = await Hosted.watched(`storm ${seed}`);
      const { mesh, bob, mallory, attic } = hosted.guarded;
      const random = mesh.random.fork('storm');
      hosted.meddle((message) => (random.next() < 0.05 ? undefined : message));
      for (let round = 0; round < 8; round++) {
        (random.next() < 0.5 ? bob : attic).crashAfter(random.between(1, 30));
        for (let payment = 0; payment < 4 && bob.isUp; payment++) {
          const [payer, payee] = random.next() < 0.6 ? [mallory, bob] : [bob, mallory];
          mesh.keysend(payer, payee, BigInt(random.between(1_000, 90_000_000))).catch(() => {});
          await mesh.runFor(random.between(0, 40));
        }
        await mesh.runFor(random.between(0, 3_000));
        for (const each of [bob, attic]) each.spare();
        attic.start();
        if (!bob.isUp) await hosted.restart();
      }
      hosted.meddle();
      await mesh.settle();
      await hosted.caughtUp();
      expect(hosted.revoked.length).toBe(hosted.guarded.channel.data.remoteRevocations);
      expect(hosted.revoked.length).toBeGreaterThan(15);
      expect(hosted.lacking()).toEqual([]);
      expect(hosted.standing.gaps?.lostChannels).toBe(0);
    },
  );

  it('goes on after each of its writes has failed once', async () => {
    const hosted = await Hosted.watched('failed writes');
    const { mesh, bob, attic } = hosted.guarded;
    for (const commit of [1, 2]) {
      attic.crash();
      await hosted.pay();
      bob.failCommit(commit, 'storage_constraint');
      attic.start();
      await mesh.runFor(MINUTE_MS);
    }
    expect(bob.mishaps.failedCommits).toBe(2);
    expect([hosted.lacking(), sessionsAt(attic), hosted.standing.state]).toEqual([[], [4], 'covering']);
  });

  it.each(['init', 'create_session', 'create_session_reply', 'state_update', 'state_update_reply'])(
    'loses every %s for a while, and resumes without a gap',
    async (lost) => {
      const hosted = await Hosted.watched('lost messages');
      const { mesh, attic } = hosted.guarded;
      hosted.meddle((message) => (message.type === lost ? undefined : message));
      await hosted.pay(800_000_000n);
      await hosted.pay();
      await mesh.runFor(15_000);
      hosted.meddle();
      await hosted.caughtUp();
      expect([hosted.lacking(), sessionsAt(attic)]).toEqual([[], [1, 3]]);
    },
  );

  it.each([40, 50, 70, 71, 72])('takes a new session when updates get the code %d', async (code) => {
    const hosted = await Hosted.watched('codes');
    const { attic } = hosted.guarded;
    await hosted.pay();
    // The old session has two updates, and refuses all that follow.
    hosted.meddle((message) => {
      if (message.type === 'state_update' && message.lastApplied === 2) return { ...message, sequenceNumber: 9 };
      return message.type === 'state_update_reply' && message.code !== 0 ? { ...message, code } : message;
    });
    await hosted.pay();
    await hosted.caughtUp();
    expect([hosted.lacking(), sessionsAt(attic), hosted.standing.state]).toEqual([[], [2, 2], 'covering']);
  });

  it('takes a new session when the tower never answers the updates of one', async () => {
    const hosted = await Hosted.watched('deaf session');
    await hosted.pay();
    hosted.meddle((message) => (message.type === 'state_update' && message.lastApplied === 2 ? undefined : message));
    await hosted.pay();
    await hosted.caughtUp();
    expect([hosted.lacking(), sessionsAt(hosted.guarded.attic)]).toEqual([[], [2, 2]]);
  });

  it.each([
    ['has forgotten the session', 'DELETE FROM guest_sessions', [0, 1]],
    ['is back at an old database', 'UPDATE guest_sessions SET last_applied = 1', []],
  ])('goes on in a new session when the tower %s, and says that states are lost', async (_, sql, lacking) => {
    const hosted = await Hosted.watched('forgetful');
    const { guarded } = hosted;
    await hosted.pay();
    guarded.attic.database.run(sql);
    await hosted.pay();
    await hosted.caughtUp();
    expect(hosted.lacking()).toEqual(lacking);
    expect(hosted.standing).toMatchObject({ state: 'covering', gaps: { lostChannels: 1 } });
    expect(hosted.standing.covers(guarded.channel)).toBe(false);
    expect(hosted.alarms).toEqual(['tower_check_failed']);
  });

  it('sends a tower that forgot what it still keeps for another', async () => {
    const hosted = await Hosted.watched('kept');
    const { mesh, attic } = hosted.guarded;
    const cellar = await MeshTower.create(mesh, 'cellar');
    await hosted.add(cellar);
    cellar.crash();
    await hosted.pay();
    attic.database.run('DELETE FROM guest_sessions');
    await mesh.runFor(2 * MINUTE_MS);
    expect(hosted.lacking()).toEqual([]);
    expect(hosted.standing).toMatchObject({ state: 'covering', gaps: { lostChannels: 0 } });
  });

  it('takes a new session when its own database is an old copy, and leaves the old one at the tower', async () => {
    const hosted = await Hosted.watched('old guest');
    const { mesh, bob, attic } = hosted.guarded;
    await hosted.pay();
    bob.crash();
    // An old copy has its own checksums.
    bob.database.run('DELETE FROM row_checksums');
    bob.database.run('UPDATE tower_sessions SET applied = 0');
    bob.database.run('DELETE FROM tower_session_channels');
    await hosted.restart();
    await hosted.pay();
    await hosted.caughtUp();
    await mesh.outcome(bob.node.towers.check(hosted.standing.id));
    expect([hosted.lacking(), sessionsAt(attic)]).toEqual([[], [2, 2]]);
  });

  const lies: Record<string, (message: LndMessage) => LndMessage> = {
    'confirms updates that it never got': (message) =>
      message.type === 'state_update'
        ? { ...message, sequenceNumber: 9 }
        : message.type === 'state_update_reply'
          ? { ...message, code: 0, lastApplied: 1_000 }
          : message,
    'claims to know every session': (message) =>
      message.type === 'create_session_reply' ? { ...message, code: 60, lastApplied: 500 } : message,
    'answers with other messages': (message) =>
      message.type.endsWith('_reply') ? { type: 'delete_session_reply', code: 0 } : message,
    'sends errors': (message) =>
      message.type.endsWith('_reply') ? { type: 'error', code: 999, data: Uint8Array.of(27) } : message,
  };

  it.each(Object.keys(lies))('keeps its states, warns, and does not spin when the tower %s', async (lie) => {
    const hosted = await Hosted.watched('liar');
    const { guarded } = hosted;
    const { mesh } = guarded;
    hosted.meddle(lies[lie]);
    await mesh.runFor(MINUTE_MS + 1_000);
    await hosted.pay();
    await mesh.runFor(6 * MINUTE_MS);
    expect(hosted.rows('revoked_states')).toBe(2);
    expect(hosted.standing.covers(guarded.channel)).toBe(false);
    expect(hosted.alarms).toEqual([expect.stringMatching(/^tower_(away|refused)$/)]);
    expect(mesh.world.towers.sent.length).toBeLessThan(300);
    hosted.meddle();
    await hosted.caughtUp();
    await mesh.outcome(guarded.bob.node.towers.check(hosted.standing.id));
    expect([hosted.lacking(), hosted.alarms, hosted.rows('tower_sessions')]).toEqual([[], [], 1]);
    expect(guarded.problems.filter((problem) => !problem.includes('"alarm":"tower_'))).toEqual([]);
  });

  it('does not rely on a tower after a crash in the middle of its removal', async () => {
    const hosted = await Hosted.watched('half removed');
    const { mesh, bob } = hosted.guarded;
    await hosted.pay(800_000_000n);
    void bob.node.towers.remove(hosted.standing.id).catch(() => {});
    await mesh.until('a session is deleted', () => hosted.rows('tower_sessions') === 1);
    await hosted.restart();
    await mesh.runFor(2_000);
    expect([hosted.lacking(), hosted.standing.state]).toEqual([[0], 'covering']);
    expect(hosted.line).toMatch(/^No tower is known to watch 1 channel/);
  });

  it.each([
    ['grants the open one', 'id < 3'],
    ['refuses the open one too', '1'],
  ])('stores the loss of closed sessions at a tower that answers 40 for them, and %s', async (_, lost) => {
    const hosted = await withClosedSessions('lost and refused', 2);
    const { mesh, bob, attic } = hosted.guarded;
    attic.database.run('UPDATE guest_allowances SET since_ms = since_ms - ?', 400 * 24 * 60 * MINUTE_MS);
    attic.database.run(`DELETE FROM guest_sessions WHERE ${lost}`);
    const { failure } = await mesh.outcome(bob.node.towers.check(hosted.standing.id));
    expect(failure).toContain('states of 1 of the open channels');
    expect(hosted.standing).toMatchObject({ lastCheck: { failure }, gaps: { lostChannels: 1 } });
    expect(hosted.alarms).toContain('tower_check_failed');
    expect(hosted.rows('tower_sessions WHERE is_open = 0')).toBe(0);
  });

  it('asks once for each closed session after a loss, and goes on with that after a crash', async () => {
    const hosted = await withClosedSessions('all lost', 20);
    const { mesh, attic } = hosted.guarded;
    const believed = (): number => hosted.rows('tower_sessions WHERE applied > 0');
    attic.database.run('DELETE FROM guest_sessions WHERE id <> 19');
    await mesh.until('the first are asked for', () => believed() === 18);
    await hosted.restart();
    let answers = 0;
    hosted.meddle((message) => {
      if (message.type === 'create_session_reply' && message.lastApplied === 2) answers += 1;
      return message;
    });
    await mesh.runFor(30_000);
    expect([believed(), answers, sessionsAt(attic)]).toEqual([1, 0, [2, 0]]);
  });

  it('goes on with a channel whose revoked state could not be stored, and no longer counts it as covered', async () => {
    const hosted = await Hosted.watched('faulty hook');
    const { guarded } = hosted;
    const { revoked } = guarded.bob.node.towers;
    const revoking = revoked.revoking.bind(revoked);
    vi.spyOn(revoked, 'revoking').mockImplementationOnce((channel) => {
      const htlcs = vi.spyOn(channel, 'htlcs', 'get').mockImplementation(() => {
        throw new Error('a fault');
      });
      revoking(channel);
      htlcs.mockRestore();
    });
    await hosted.pay();
    expect([guarded.channel.isUsable, hosted.lacking()]).toEqual([true, [0]]);
    expect(guarded.problems).toEqual([expect.stringContaining('a revoked state could not be stored')]);
    await hosted.restart();
    expect(hosted.standing.covers(guarded.channel)).toBe(false);
  });

  it('says so when the removal of the tower cuts a check short', async () => {
    const hosted = await Hosted.watched('cut short');
    const { mesh, bob } = hosted.guarded;
    const { id } = hosted.standing;
    const [check] = await mesh.outcome(Promise.all([bob.node.towers.check(id), bob.node.towers.remove(id)]));
    expect(check.failure).toBe('it is being removed');
  });
});
