/**
 * RUNNEL_REPLAY=1: the database of each simulated node is a leader's, and its records are replayed into a second one.
 * After each test both must have the same tables. So every scenario shows that a standby would know what the leader knew.
 */
import { isDeepStrictEqual } from 'node:util';
import { afterEach, expect } from 'vitest';
import { imageOf } from '../../../src/adapters/sqlite/database-image.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { DatabaseLoans } from '../../../src/devnet/testing/simulated/databases.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import type { Mark } from '../../../src/features/failover/log-store.ts';
import { LoggedDatabase } from '../../../src/features/failover/logged-database.ts';
import { openRecord, replay, type SealedRecord } from '../../../src/features/failover/record.ts';
import type { WorkingCopy } from '../../../src/features/failover/working-copy.ts';

const secrets = { cipher: signerOf('replay').log, randomBytes: (size: number) => new Uint8Array(size) };
const START: Mark = { position: 0, hash: '' };

/** Files share their modules, so this one may run again with the class changed already. */
const loans = DatabaseLoans.prototype as DatabaseLoans & { checks?: Map<DatabaseLoans, (() => void)[]> };
const isFirst = loans.checks === undefined;
const checks = (loans.checks ??= new Map());
const faults: string[] = ((loans as { faults?: string[] }).faults ??= []);

/** Lent databases may list their definitions in different orders. */
function contentOf(database: Database) {
  const { schema, tables } = imageOf(database);
  return { schema: schema.toSorted(), ...Object.fromEntries(tables.map((table) => [`table ${table.name}`, table])) };
}

if (isFirst) {
  const { take, giveBack } = loans;
  loans.take = function (image) {
    const [database, standby] = [take.call(this, image), take.call(this, image)];
    const waiting: SealedRecord[] = [];
    let tip = START;
    const check = (): void => {
      if (waiting.length === 0) return;
      try {
        for (const record of waiting.splice(0)) {
          standby.transaction(() => replay(standby, openRecord(secrets, record.bytes, tip)!));
          tip = record;
        }
        if (!isDeepStrictEqual(contentOf(standby), contentOf(database))) faults.push('the replay gives other tables');
      } catch (error) {
        faults.push(String(error));
      }
    };
    checks.set(this, [...(checks.get(this) ?? []), check]);
    const copy = { database, tip: START, wrote() {} } as unknown as WorkingCopy;
    return new LoggedDatabase(copy, secrets, { acknowledged: START, add: (record) => waiting.push(record) });
  };
  loans.giveBack = function () {
    for (const check of checks.get(this) ?? []) check();
    checks.delete(this);
    giveBack.call(this);
  };
}

afterEach(() => {
  for (const check of [...checks.values()].flat()) check();
  checks.clear();
  expect(faults.splice(0)).toEqual([]);
});
