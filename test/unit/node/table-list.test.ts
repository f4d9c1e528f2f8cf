/** Each table must say what protects it from a flipped bit, so that a new table cannot be forgotten. */
import { expect, it } from 'vitest';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { tablesOf } from '../../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { RECORDS } from '../../../src/devnet/testing/hostile/faults/records.ts';
import { NODE_CHECKSUMS, NODE_MIGRATIONS } from '../../../src/features/all/node.ts';
import { SIGNER_CHECKSUMS, signerMigrations } from '../../../src/features/signer/schema.ts';

/** These are too large or too busy for a row in `row_checksums`. */
const CHECKED_OTHERWISE = {
  journal: 'each entry has the hash of the one before',
  last_commit: 'the sum is computed again from the channels',
  past_htlcs: 'its own checksum, which corrects one bit',
  revoked_states: 'its own checksum, which corrects one bit',
  held_states: 'its own checksum, which corrects one bit',
};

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
  expect(tablesAfter(NODE_MIGRATIONS).filter((table) => !isListed(table))).toEqual([]);
});

it('lists no table that a node lacks', () => {
  const tables = tablesAfter(NODE_MIGRATIONS);
  const listed = Object.keys({ ...NODE_CHECKSUMS, ...CHECKED_OTHERWISE, ...RECORDS });
  // Only a node with a validating signer has these.
  expect(listed.filter((table) => !tables.includes(table))).toEqual(['signer_requests', 'signer_points']);
});

it('has a checksum for each table of a validating signer, apart from its log', () => {
  const tables = tablesAfter({ signer: signerMigrations });
  expect(tables.filter((table) => !(table in SIGNER_CHECKSUMS))).toEqual(['signer_log']);
});
