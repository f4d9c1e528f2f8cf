import { expect, it, onTestFinished } from 'vitest';
import { readHeader, type Header } from '../../../../protocols/bitcoin/header.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { HeaderStore } from '../../../../src/bitcoin/light/header-store.ts';
import { BITCOIN_NETWORKS } from '../../../../src/bitcoin/light/networks.ts';
import { lightChainMigrations } from '../../../../src/bitcoin/light/schema.ts';

const { regtest } = BITCOIN_NETWORKS;

function headersAfter(first: string, count: number, salt = 0): Header[] {
  const headers: Header[] = [];
  for (let hash = first; headers.length < count; hash = headers.at(-1)!.hash) {
    const bytes = new Uint8Array(80).fill(salt);
    bytes.set(bytesOf(hash).toReversed(), 4);
    headers.push(readHeader(bytes));
  }
  return headers;
}

function reopened(count: number, sql: string): HeaderStore {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  database.migrate('light-chain', lightChainMigrations);
  const store = new HeaderStore(database, regtest);
  store.replaceAbove(0, headersAfter(store.tip.hash, count));
  database.execute(sql);
  return new HeaderStore(database, regtest);
}

it('keeps sound headers', () => {
  expect(reopened(2_100, 'SELECT 1')).toMatchObject({ wasDamaged: false, tip: { height: 2_100 } });
});

it.each([
  [2_100, 'height = 4196 WHERE height = 2100'],
  [5, 'height = -125 WHERE height = 3'],
  [5, 'height = 64 WHERE height = 0'],
  [5, "hash = 'x' || substr(hash, 2) WHERE height = 5"],
  [5, "hash = substr(hash, 1, 63) || 'x' WHERE height = 0"],
  [5, "bytes = unhex(substr(hex(bytes), 1, 158) || '80') WHERE height = 2"],
])('corrects one value among %i headers: %s', (count, change) => {
  const store = reopened(count, `UPDATE headers SET ${change}`);
  expect([store.wasDamaged, store.firstHeight]).toEqual([true, 0]);
  expect(store.hashes(0, count + 1)).toEqual(reopened(count, 'SELECT 1').hashes(0, count));
  expect(store.tip.height).toBe(count);
});

it.each([
  [0, 'UPDATE headers SET height = 1'],
  [5, "UPDATE headers SET bytes = x'00' WHERE height = 2"],
  [5, "UPDATE headers SET bytes = unhex(substr(hex(bytes), 1, 158) || '81') WHERE height = 2"],
  [5, 'DELETE FROM headers WHERE height = 3'],
])('begins at the checkpoint again, with %i headers and %s', (count, sql) => {
  expect(reopened(count, sql)).toMatchObject({ wasDamaged: true, firstHeight: 0, tip: { height: 0 } });
});

it('answers alike from memory and from disk, also after reorgs of any depth', () => {
  const store = reopened(600, 'SELECT 1');
  let chain = store.hashes(0, 600);
  for (const [height, count] of [
    [598, 3],
    [200, 5],
    [100, 400],
  ] as const) {
    const headers = headersAfter(chain[height]!, count, height);
    store.replaceAbove(height, headers);
    const stale = chain.at(-1)!;
    chain = [...chain.slice(0, height + 1), ...headers.map(({ hash }) => hash)];
    expect(store.hashes(0, 1_000)).toEqual(chain);
    expect(chain.map((hash) => store.at(store.heightOf(hash)!)!.hash)).toEqual(chain);
    expect([store.heightOf(stale), store.at(chain.length)]).toEqual([undefined, undefined]);
    expect(store.parentOfStale(stale)).toBeDefined();
  }
});
