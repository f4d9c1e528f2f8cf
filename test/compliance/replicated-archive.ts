/** What the machines of a node may expect of the archive that they share through PostgreSQL. */
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import pg from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { archiveFilesIn } from '../../src/adapters/files/archive-files.ts';
import { PostgresArchive } from '../../src/adapters/postgres/postgres-archive.ts';
import { systemClock } from '../../src/common/runtime/clock.ts';
import { ReplicatedArchive } from '../../src/daemon/failover/replicated-archive.ts';
import { signerOf } from '../../src/devnet/testing/simulated/signers.ts';

const { signal } = new AbortController();
const MONTH = '2026-03';
const ignore = (): void => {};

/** `createDatabase` returns the URL of an empty database on a server without a replica. */
export function replicatedArchiveCompliance(createDatabase: () => Promise<string>): void {
  let database: Promise<string> | undefined;

  async function site() {
    const [url, node] = [await (database ??= createDatabase()), randomUUID()];
    function machine({ replicatedStorage = true } = {}) {
      const dataDir = mkdtempSync(join(tmpdir(), 'runnel-archive-'));
      const [files, store] = [archiveFilesIn(dataDir), new PostgresArchive({ url, node, replicatedStorage })];
      onTestFinished(() => {
        store.close();
        rmSync(dataDir, { recursive: true });
      });
      const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
      const host = { cipher: signerOf('alice').log, randomBytes, clock: systemClock, logger };
      const archive = new ReplicatedArchive(files, store, host);
      const path = files.fileOf(MONTH);
      return {
        files,
        path,
        sync: () => archive.sync(signal),
        text: () => gunzipSync(readFileSync(path)).toString(),
        async lead(text: string) {
          files.append(MONTH, text);
          await archive.replicate(MONTH, text);
        },
      };
    }
    async function query(sql: string): Promise<Record<string, unknown>[]> {
      const client = new pg.Client(url);
      await client.connect();
      return (await client.query(sql, [node]).finally(() => client.end())).rows;
    }
    return { machine, query };
  }

  describe('as the replica of an archive', () => {
    it('gives every machine each part once: old files, new portions, and a portion that is repeated', async () => {
      const { machine, query } = await site();
      const [first, second, late] = [machine(), machine(), machine()];
      await late.sync();
      expect(existsSync(late.files.path)).toBe(false);
      const large = `${'secret '.repeat(100)}\n`.repeat(2_000);
      first.files.append(MONTH, 'old of first\n');
      second.files.append(MONTH, 'old of second\n');
      await first.sync();
      for (const leader of [first, second]) await leader.lead(large);
      for (const each of [second, first, late, second, first, late]) await each.sync();
      for (const each of [first, second, late])
        expect([each.text().length, each.text().match(/old.*/g)?.sort()]).toEqual([
          large.length + 27,
          ['old of first', 'old of second'],
        ]);
      const parts = await query('SELECT part FROM runnel_archive WHERE node = $1');
      expect(parts).toHaveLength(4);
      for (const { part } of parts) expect(() => gunzipSync(part as Buffer)).toThrow('incorrect header check');
    });

    it('refills a server that has lost parts, and a file that has, but not a file that was moved away', async () => {
      const { machine, query } = await site();
      const [first, second] = [machine(), machine()];
      for (const text of ['one\n', 'two\n']) await first.lead(text);
      await first.sync();
      await query('DELETE FROM runnel_archive WHERE node = $1');
      for (const each of [first, first, second]) await each.sync();
      writeFileSync(second.path, readFileSync(second.path).subarray(3));
      await second.sync();
      expect(second.text()).toBe('two\none\n');
      rmSync(first.path);
      await first.sync();
      expect(existsSync(first.path)).toBe(false);
    });

    it('names an altered part, and delivers the others', async () => {
      const { machine, query } = await site();
      const [first, second] = [machine(), machine()];
      await first.lead('one\n');
      await query("UPDATE runnel_archive SET part = part || 'x' WHERE node = $1");
      await first.lead('two\n');
      await query("INSERT INTO runnel_archive VALUES ($1, '../seed', 'id', now(), 'x')");
      await expect(second.sync()).rejects.toThrow('expected a month');
      await query("DELETE FROM runnel_archive WHERE node = $1 AND id = 'id'");
      await expect(second.sync()).rejects.toThrow(/archive of 2026-03 is damaged in PostgreSQL/);
      expect(second.text()).toBe('two\n');
    });

    it('does not rely on a server that could lose the part', async () => {
      const { machine } = await site();
      await expect(machine({ replicatedStorage: false }).lead('one\n')).rejects.toMatchObject({
        code: 'postgres_unsafe',
      });
    });
  });
}
