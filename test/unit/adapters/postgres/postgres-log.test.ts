// @module-tag long
import { randomUUID } from 'node:crypto';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PostgresLog } from '../../../../src/adapters/postgres/postgres-log.ts';
import { logStoreCompliance } from '../../../compliance/log-store.ts';
import { replicatedArchiveCompliance } from '../../../compliance/replicated-archive.ts';
import { MemoryLog } from '../../../harness/failover/memory-log.ts';
import { hasPgBouncer, hasPostgres, PostgresServer, startPgBouncer } from '../../../harness/postgres/postgres.ts';

describe("the simulation's model of PostgreSQL", () => {
  logStoreCompliance(async () => {
    const log = new MemoryLog();
    return [log, log];
  });
});

it.each([
  'postgres://user:pass#word@host/db',
  'postgres://user:12/word@host/db',
  'postgres://user:p@ss/word@host/db',
  'postgres://user:pass@one:1,two:2/db',
])('names the fault of %s without the password', (url) => {
  const open = () => new PostgresLog({ url, node: 'n', leaseMs: 5_000, replicatedStorage: false });
  expect(open).toThrow('postgres.url cannot be used: expected postgres://user:password@host');
  expect(open).not.toThrow('pass#');
});

describe.skipIf(!hasPostgres)('a log in PostgreSQL', () => {
  let server: PostgresServer;
  const opened: PostgresLog[] = [];
  const open = (url: string, { node = 'node', replicatedStorage = true, leaseMs = 20_000 } = {}): PostgresLog => {
    opened.push(new PostgresLog({ url, node, leaseMs, replicatedStorage }));
    return opened.at(-1)!;
  };
  const twice = (url: string, node = randomUUID()) => [open(url, { node }), open(url, { node })] as const;

  async function waitForTable(through = (url: string) => url): Promise<void> {
    const url = await server.createDatabase();
    const log = open(through(url), { leaseMs: 300 });
    await log.putChunk('s', 0, Uint8Array.of(1));
    const locker = new pg.Client(url);
    await locker.connect();
    try {
      await locker.query('BEGIN; LOCK runnel_heads');
      for (let attempt = 0; attempt < 3; attempt++) await expect(log.look()).rejects.toThrow('does not answer');
      await expect.poll(() => server.query('SELECT pid FROM pg_locks WHERE NOT granted')).toEqual([]);
    } finally {
      await locker.end();
    }
  }

  beforeAll(async () => {
    server = await PostgresServer.create();
  });
  afterAll(async () => {
    for (const log of opened) log.close();
    await server?.remove();
  });

  replicatedArchiveCompliance(() => server.createDatabase());

  describe('of a user who only owns the database', () => {
    let url: string;
    beforeAll(async () => {
      await server.query("CREATE USER plain PASSWORD 'plain'");
      await server.query('CREATE DATABASE plain OWNER plain');
      url = `postgres://plain:plain@127.0.0.1:${server.port}/plain`;
    });
    logStoreCompliance(async () => twice(url));
  });

  describe.skipIf(!hasPgBouncer)('through PgBouncer', () => {
    let bouncer: Awaited<ReturnType<typeof startPgBouncer>>;
    beforeAll(async () => {
      bouncer = await startPgBouncer(server);
    });
    afterAll(() => bouncer.stop());
    logStoreCompliance(async () => twice(bouncer.through(server.url())));

    it('leaves no session behind that waits for a table', () => waitForTable(bouncer.through));
  });

  it('lets several nodes make the tables at once', async () => {
    const url = await server.createDatabase();
    const logs = ['a', 'b', 'c', 'd'].map((node) => open(url, { node }));
    await Promise.all(logs.map((log, index) => log.putChunk('s', 0, Uint8Array.of(index))));
    expect((await Promise.all(logs.map((log) => log.chunk('s', 0)))).map((chunk) => chunk![0])).toEqual([0, 1, 2, 3]);
  });

  it('leaves no session behind that waits for a table', () => waitForTable());

  it("has the server's system identifier in its history, unless the user may not read that", async () => {
    const url = await server.createDatabase('identified');
    await open(url).putChunk('s', 0, Uint8Array.of(1));
    await server.query("CREATE USER reader PASSWORD 'reader' IN ROLE pg_read_all_data");
    const history = async () =>
      (await open(`postgres://reader:reader@127.0.0.1:${server.port}/identified`).look()).history;
    const [system] = await server.query<{ id: string }>('SELECT system_identifier AS id FROM pg_control_system()');
    const whole = await history();
    await server.query('REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC', 'identified');
    expect(whole).toBe(`${await history()} ${system!.id}`);
  });

  it('says what to do about a missing database, and about missing rights', async () => {
    await expect(open(server.url('nowhere')).look()).rejects.toMatchObject({
      code: 'postgres_refused',
      message: expect.stringContaining('create the database'),
    });
    await server.query("CREATE USER guest PASSWORD 'guest'");
    await server.createDatabase('closed');
    await server.query('REVOKE CREATE ON SCHEMA public FROM PUBLIC', 'closed');
    const guest = open(`postgres://guest:guest@127.0.0.1:${server.port}/closed`);
    await expect(guest.putChunk('s', 0, Uint8Array.of(1))).rejects.toThrow('let the user own the database');
  });

  it('names each setting that makes commits unsafe, writes nothing then, and piles up no connections without its replica', async () => {
    const url = await server.createDatabase('strict');
    const log = open(url, { replicatedStorage: false, leaseMs: 1_000 });
    const reason = async () => (await log.look()).unsafe;
    expect(await reason()).toContain('no synchronous replica');
    const replica = await server.addReplica();
    try {
      await expect.poll(reason).toBeUndefined();
      expect((await open(replica.url()).look()).unsafe).toContain('it is a replica');
      await log.putChunk('s', 0, Uint8Array.of(1));
      const snapshot = { id: 's', position: 1, hash: '00', digest: '', chunks: 1, bytes: 1 };
      await open(url).begin({ snapshot, writer: 'w', leader: 'a', isDoubted: false }, undefined);
      const { head, history } = await log.look();
      const { epoch, writer, tip } = head!;
      const beat = (store = log) =>
        store.append({
          epoch,
          writer,
          history,
          tip,
          after: tip,
          acknowledged: tip,
          records: [],
          lease: 'held',
          isDoubted: false,
        });
      for (const [name, wrong, named] of [
        ['fsync', 'off', 'fsync is off'],
        ['full_page_writes', 'off', 'full_page_writes is off'],
        ['synchronous_commit', 'off', 'synchronous_commit is off'],
        ['synchronous_commit', 'local', "replica's disk"],
        ['synchronous_commit', 'remote_write', "replica's disk"],
      ] as const) {
        await server.set(name, wrong);
        await expect.poll(reason).toContain(named);
        expect(await beat()).toBe(false);
        await server.set(name, 'on');
      }
      await replica.stop();
      for (let attempt = 0; attempt < 5; attempt++)
        await expect(beat()).rejects.toMatchObject({ code: 'postgres_unreachable' });
      const active = "SELECT pid FROM pg_stat_activity WHERE datname = 'strict' AND state = 'active'";
      await expect.poll(() => server.query(active)).toHaveLength(0);

      // PostgreSQL reports success, without a warning, for a commit that waits when the setting is emptied.
      const waiting = beat(open(url, { replicatedStorage: false })).catch((error: unknown) => error);
      await expect.poll(() => server.query(`${active} AND wait_event = 'SyncRep'`)).toHaveLength(1);
      await server.set('synchronous_standby_names', '');
      expect(await waiting).toMatchObject({ code: 'postgres_unsafe' });
    } finally {
      await replica.remove();
    }
  });

  it('does not take a logical subscriber for the replica that * asks for', async () => {
    await server.query("ALTER SYSTEM SET wal_level = 'logical'");
    await server.stop();
    await server.start();
    await server.query("CREATE USER watcher PASSWORD 'watcher'");
    await server.query("SELECT pg_create_logical_replication_slot('reports', 'pgoutput')");
    const subscriber = new pg.Client(`${server.url()}?replication=database`).on('error', () => {});
    await subscriber.connect();
    subscriber
      .query("START_REPLICATION SLOT reports LOGICAL 0/0 (proto_version '1', publication_names 'p')")
      .catch(() => {});
    try {
      await server.set('synchronous_standby_names', '*');
      const log = open(`postgres://watcher:watcher@127.0.0.1:${server.port}/template1`, { replicatedStorage: false });
      await expect.poll(async () => (await log.look()).unsafe).toContain('logical subscriber');
      await server.set('synchronous_standby_names', 'one');
      await expect.poll(async () => (await log.look()).unsafe).toBeUndefined();
    } finally {
      await subscriber.end();
    }
  });
});
