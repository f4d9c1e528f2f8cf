// @module-tag long
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { LndMessage } from '../../protocols/watchtower/lnd-messages.ts';
import { encodeOwnMessage } from '../../protocols/watchtower/own-messages.ts';
import type { TowerAddress } from '../../protocols/watchtower/tower-address.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { MAX_SESSIONS } from '../../src/features/tower/guests/accounts.ts';
import { BLOBS_ERASED_AT_ONCE } from '../../src/features/tower/guests/blob-eraser.ts';
import { GUEST_SILENCE_MS, MAX_PIPELINED } from '../../src/features/tower/guests/guest-connection.ts';
import { MAX_GUEST_CONNECTIONS } from '../../src/features/tower/guests/guest-door.ts';
import { REGTEST_CHAIN_HASH } from '../harness/channel/pair.ts';
import {
  codesOf,
  createSession,
  INIT,
  randomStates,
  ScriptedGuest,
  update,
  type State,
} from '../harness/towers/scripted-guest.ts';

let mesh: Mesh;
let attic: MeshTower;
let address: TowerAddress;
let guest: ScriptedGuest;
let [a, b, c] = [] as unknown as [State, State, State];

beforeEach(async () => {
  mesh = await Mesh.create({ seed: 'guest sessions', nodes: ['bob'] });
  attic = await MeshTower.create(mesh, 'attic');
  address = await attic.invite('carol');
  guest = new ScriptedGuest(mesh, address);
  [a, b, c] = randomStates(mesh, 3) as [State, State, State];
  return () => expect(mesh.problems).toEqual([]);
});

const numberOf = (sql: string): number => attic.database.get<{ value: number }>(sql)!.value;
const blobs = (): number => numberOf('SELECT count(*) AS value FROM guest_blobs');
const sessionStates = (): string[] =>
  attic.database.all<{ state: string }>('SELECT state FROM guest_sessions').map(({ state }) => state);

describe("a guest's session", () => {
  it('is granted, used, filled and deleted', async () => {
    expect(await guest.create({ maxUpdates: 3 })).toBe(0);
    expect(sessionStates()).toEqual(['granted']);
    expect(await guest.say(update(1, a), update(2, b, { isComplete: true }))).toEqual([
      { type: 'state_update_reply', code: 0, lastApplied: 1 },
      { type: 'state_update_reply', code: 0, lastApplied: 2 },
    ]);
    expect(sessionStates()).toEqual(['used']);
    expect(await guest.say(createSession())).toMatchObject([{ code: 60, lastApplied: 2 }]);
    expect(codesOf(await guest.say(update(3, c, { lastApplied: 2 }), update(4, a, { lastApplied: 3 })))).toEqual([
      0, 71,
    ]);
    expect([sessionStates(), blobs()]).toEqual([['full'], 3]);
    expect([await guest.delete(), await guest.delete()]).toEqual([0, 80]);
    expect([sessionStates(), blobs()]).toEqual([[], 0]);
  });

  it.each([
    [{ blobType: 2 }, 0],
    [{ blobType: 3 }, 64],
    [{ blobType: 10 }, 64],
    [{ blobType: 26 }, 64],
    [{ maxUpdates: 0 }, 61],
    [{ rewardRate: 1 }, 62],
    [{ rewardBase: 1 }, 62],
    [{ feeratePerKw: 999 }, 63],
    [{ feeratePerKw: 1_000, maxUpdates: 65_535 }, 0],
  ])('with the terms %j gets the code %i', async (terms, code) => {
    expect(await guest.create(terms)).toBe(code);
    expect(sessionStates()).toHaveLength(code === 0 ? 1 : 0);
  });

  it("refuses updates with lnd's codes, and stores nothing that was sent behind a refused one", async () => {
    expect(await guest.upload(a)).toEqual([50]);
    await guest.create();
    await guest.upload(a);
    await guest.upload(b);
    const refusal = async (...updates: LndMessage[]) => codesOf(await guest.say(...updates));
    const known = { lastApplied: 1 };
    expect(await refusal(update(3, { ...c, blob: c.blob.subarray(1) }, known), update(3, c, known))).toEqual([40]);
    expect(await refusal(update(3, c, { lastApplied: 3 }))).toEqual([50]);
    expect(await refusal(update(3, c, { lastApplied: 0 }))).toEqual([70]);
    expect(await refusal(update(1_025, c, known))).toEqual([71]);
    expect(await refusal(update(4, c, known), update(3, c, known))).toEqual([72]);
    expect(blobs()).toBe(2);
  });

  it('takes its last update again after a lost reply, but no other state under that number', async () => {
    await guest.create({ maxUpdates: 1 });
    await guest.upload(a);
    expect(await guest.say(update(1, a, { isComplete: true }))).toMatchObject([{ code: 0, lastApplied: 1 }]);
    expect(codesOf(await guest.say(update(1, b)))).toEqual([72]);
    expect(blobs()).toBe(1);
  });

  it("takes a repetition only as a connection's first update", async () => {
    await guest.create();
    await guest.upload(a);
    expect(codesOf(await guest.say(update(1, a), update(1, a), update(1, a)))).toEqual([0, 72]);
    expect(codesOf(await guest.say(update(1, a), update(2, b), update(2, b)))).toEqual([0, 0, 72]);
  });

  it('is one of at most 100,000, and is granted without reading the others', async () => {
    attic.database.run(
      `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
       INSERT INTO guest_sessions SELECT NULL, 1, CAST(i AS BLOB), 'granted', 6, 2500, 1, 0, 0, 0 FROM n`,
      MAX_SESSIONS - 1,
    );
    const reads = [vi.spyOn(attic.database, 'get'), vi.spyOn(attic.database, 'all')];
    expect([await guest.create(), await new ScriptedGuest(mesh, address).create()]).toEqual([0, 40]);
    const queries = reads.flatMap(({ mock }) => mock.calls.map(([sql]) => sql));
    const byKey: unknown = expect.stringContaining('client_key = ?');
    expect(queries.filter((sql) => sql.includes('guest_sessions'))).toEqual([byKey, byKey]);
  });

  it('has each update on disk that the tower has confirmed, wherever the tower is killed', async () => {
    for (let boundary = 1, isKilled = true; isKilled; boundary++) {
      const client = new ScriptedGuest(mesh, address);
      const before = blobs();
      attic.crashAfter(boundary);
      const isGranted = (await client.create()) === 0;
      const confirmed = isGranted && attic.isUp ? (await client.upload(a, b, c)).length : 0;
      isKilled = !attic.isUp;
      attic.spare();
      attic.start();
      await mesh.runFor(100);
      const stored = blobs() - before;
      expect(stored).toBeGreaterThanOrEqual(confirmed);
      expect(await client.say(createSession())).toMatchObject([{ code: stored > 0 ? 60 : 0, lastApplied: stored }]);
      expect(attic.accountOf('carol').grantedUpdates).toBe(boundary * 1_024);
    }
    expect(attic.mishaps.crashes).toBeGreaterThanOrEqual(8);
  });

  it('shares commits among pipelined updates, and takes under 400 bytes of disk a state', async () => {
    const bytes = (): number =>
      numberOf('SELECT page_count * page_size AS value FROM pragma_page_count, pragma_page_size');
    const guests = Array.from({ length: 4 }, () => new ScriptedGuest(mesh, address));
    const before = bytes();
    for (const each of guests) await each.create();
    const { commits } = attic.progress;
    for (let round = 0; round < 2; round++)
      for (const each of guests) await each.upload(...randomStates(mesh, 2 * MAX_PIPELINED));
    expect(blobs()).toBe(4_096);
    expect(attic.progress.commits - commits).toBe(4_096 / MAX_PIPELINED);
    expect((bytes() - before) / 4_096).toBeLessThan(400);
  });
});

describe('the blobs of a session that ends', () => {
  const MANY = 3 * BLOBS_ERASED_AT_ONCE + 1;

  beforeEach(async () => {
    await guest.create();
    await guest.upload(a);
    attic.database.run(
      `WITH RECURSIVE n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
       INSERT INTO guest_blobs SELECT NULL, 1, i, zeroblob(314) FROM n`,
      MANY,
    );
  });

  it.each([
    ['its client deletes it', () => guest.delete()],
    ['its invitation is withdrawn', () => attic.tower.withdraw('carol')],
  ])('are deleted in portions when %s', async (_, end) => {
    const { commits } = attic.progress;
    await end();
    await mesh.runFor(100);
    expect(blobs()).toBe(0);
    expect(attic.progress.commits - commits).toBeGreaterThanOrEqual(4);
  });

  it('are deleted after a restart, which spares those of a newer session', async () => {
    const other = new ScriptedGuest(mesh, await attic.invite('dave'));
    attic.tower.withdraw('carol');
    attic.crash();
    expect([sessionStates(), blobs()]).toEqual([[], MANY]);
    attic.start();
    await mesh.runFor(100);
    await other.create();
    await other.upload(b);
    expect(blobs()).toBe(1);
    await expect(guest.create()).rejects.toThrow(/not a tower with this key/);
  });
});

describe("a guest's connection", () => {
  it.each([
    ['another chain', { ...INIT, chainHash: new Uint8Array(32) }],
    ['an unknown feature', { ...INIT, features: Uint8Array.of(0x40) }],
    ['no init', createSession()],
    ['one byte', Uint8Array.of(2)],
    [
      "Runnel's own protocol",
      encodeOwnMessage({ type: 'hello', chainHash: REGTEST_CHAIN_HASH, alias: Uint8Array.of(65) }),
    ],
  ])("gets the tower's init and ends for %s", async (_, first) => {
    const line = await guest.dial(first, createSession());
    await mesh.runFor(100);
    expect(line).toMatchObject({ isGreeted: true, isHungUp: true, received: [] });
    expect(sessionStates()).toEqual([]);
  });

  it('makes a node that adds the address with --own say what is wrong', async () => {
    const added = mesh.named('bob').node.towers.add({ address, isOwn: true, name: 'attic' });
    await expect(mesh.outcome(added)).rejects.toThrow(/add it without --own/);
    expect(mesh.problems.splice(0)).toEqual([expect.stringContaining('tower_refused')]);
  });

  it('ends after an unexpected or unreadable message, once the updates before it have their replies', async () => {
    await guest.create();
    expect(codesOf(await guest.say(update(1, a), { type: 'delete_session' }, update(2, b)))).toEqual([0]);
    expect(codesOf(await guest.say(update(2, b), Uint8Array.of(2, 92, 0), update(3, c)))).toEqual([0]);
    expect(blobs()).toBe(2);
  });

  it('survives random bytes under the type of each message', async () => {
    await guest.create();
    for (let round = 0; round < 200; round++) {
      const body = mesh.random.bytes(mesh.random.between(0, 400));
      const line = await guest.dial(INIT, Uint8Array.of(2, 88 + (round % 6), ...body));
      await mesh.runFor(50);
      expect(line.isHungUp).toBe(true);
    }
    expect(await guest.upload(a)).toEqual([0]);
  });

  it('ends after 15 seconds of silence, and keeps out a second one of its session until then', async () => {
    await guest.create();
    const first = await guest.dial(INIT, update(1, a));
    expect(await guest.say(update(2, b))).toEqual([]);
    await mesh.runFor(GUEST_SILENCE_MS - 100);
    expect(first.isHungUp).toBe(false);
    await mesh.runFor(200);
    expect(first.isHungUp).toBe(true);
    expect(codesOf(await guest.say(update(2, b, { isComplete: true })))).toEqual([0]);
  });

  it('is one of at most 64 of its invitation, which leaves other invitations alone', async () => {
    const other = new ScriptedGuest(mesh, await attic.invite('dave'));
    for (let count = 0; count < MAX_GUEST_CONNECTIONS; count++) await new ScriptedGuest(mesh, address).dial(INIT);
    expect([await guest.create(), await other.create()]).toEqual([undefined, 0]);
  });

  it('ends when its invitation is withdrawn, which deletes the blobs of that invitation alone', async () => {
    const other = new ScriptedGuest(mesh, await attic.invite('dave'));
    for (const each of [guest, other]) await each.create();
    await other.upload(a);
    const line = await guest.dial(INIT, update(1, a), update(2, b));
    await mesh.until('the updates are stored', () => line.received.length === 2);
    attic.tower.withdraw('carol');
    await mesh.runFor(100);
    expect([line.isHungUp, blobs()]).toEqual([true, 1]);
    await expect(guest.create()).rejects.toThrow(/not a tower with this key/);
  });
});
