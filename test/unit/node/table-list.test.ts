/** Each table must say what protects it from a flipped bit, so that a new table cannot be forgotten. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { lightChainMigrations } from '../../../src/bitcoin/light/schema.ts';
import { tablesOf } from '../../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { RECORDS } from '../../../src/devnet/testing/hostile/faults/records.ts';
import { NODE_CHECKSUMS, NODE_MIGRATIONS } from '../../../src/features/all/node.ts';
import { SIGNER_CHECKSUMS, signerMigrations } from '../../../src/features/signer/schema.ts';

/** These are too large or too busy for a row in `row_checksums`. */
const CHECKED_OTHERWISE = {
  headers: 'the start verifies their hashes',
  made_seeds: 'a damaged row only makes the node scan the chain for an older wallet',
  journal: 'each entry has the hash of the one before',
  last_commit: 'the sum is computed again from the channels',
  past_htlcs: 'its own checksum, which corrects one bit',
  revoked_states: 'its own checksum, which corrects one bit',
  held_states: 'its own checksum, which corrects one bit',
};

const MIGRATIONS = { ...NODE_MIGRATIONS, light: lightChainMigrations };
/** The tables of these files are not the node's, or are the checksums themselves. */
const OTHER_STORES = /^(adapters\/postgres|sdk\/paywall|features\/(tower|failover|signer)|common\/storage|devnet)\//;

function tablesAfter(migrations: typeof NODE_MIGRATIONS): string[] {
  const database = openDatabase({ path: ':memory:' });
  for (const [component, list] of Object.entries(migrations)) database.migrate(component, list);
  const tables = tablesOf(database);
  database.close();
  return tables;
}

it('has a checksum, another check, or no funds that depend on it, for each table of a node', () => {
  const isOnlyRecords = (table: string) => Object.keys(RECORDS[table] ?? { none: 0 }).length === 0;
  const isListed = (table: string) => table in NODE_CHECKSUMS || table in CHECKED_OTHERWISE || isOnlyRecords(table);
  // A table that only some nodes have is in no list of migrations, so the source is searched too.
  const created = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !OTHER_STORES.test(path))
    .flatMap((path) => [...readFileSync(`src/${path}`, 'utf8').matchAll(/CREATE TABLE (\w+) \(/g)])
    .map(([, table]) => table!);
  const unlisted = [...new Set([...tablesAfter(MIGRATIONS), ...created])].filter((table) => !isListed(table));
  // A migration has dropped this one.
  expect(unlisted).toEqual(['frozen_at']);
});

it('lists no table that a node lacks', () => {
  const tables = tablesAfter(MIGRATIONS);
  const listed = Object.keys({ ...NODE_CHECKSUMS, ...CHECKED_OTHERWISE, ...RECORDS });
  // Only a node with a validating signer has the first three, and only a daemon the last.
  expect(listed.filter((table) => !tables.includes(table))).toEqual([
    'signer_requests',
    'signer_points',
    'signer_taproot',
    'made_seeds',
  ]);
});

it('has a checksum for each table of a validating signer, apart from its log', () => {
  const tables = tablesAfter({ signer: signerMigrations });
  expect(tables.filter((table) => !(table in SIGNER_CHECKSUMS))).toEqual(['signer_log']);
});
