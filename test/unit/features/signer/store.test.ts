import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { policyOf, readSignerSettings } from '../../../../src/daemon/signer/settings.ts';
import { Ledger } from '../../../../src/features/signer/ledger.ts';
import { defaultSignerPolicy } from '../../../../src/features/signer/rules.ts';
import { signerMigrations } from '../../../../src/features/signer/schema.ts';
import { SignerStore } from '../../../../src/features/signer/store.ts';
import { UNKNOWN_USAGE } from '../../../../src/features/signer/usage.ts';
import { ChannelStore } from '../../../../src/lightning/channels/channel-store.ts';
import { fake } from '../../../harness/fakes.ts';

const PERIOD_MS = 600_000;

it('opens the folder of a signer of ab9225173, with its channel and what its limits had counted', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-old-signer-'));
  execFileSync('tar', ['-xzf', 'test/released/ab9225173-signer.tar.gz', '-C', folder]);
  const database = openDatabase({ path: join(folder, 'signer.db') });
  onTestFinished(() => {
    database.close();
    rmSync(folder, { recursive: true });
  });
  const { period } = database.get<{ period: number }>('SELECT MAX(period) AS period FROM signer_usage')!;
  const store = new SignerStore(database, () => period * PERIOD_MS);

  const used = (['payments', 'fees', 'channels'] as const).map((kind) => store.usage.used(kind));
  expect(used).toEqual([5_042_345_000n, 610_000n, 1n]);
  expect([store.custody, store.channel(0)]).toMatchObject(['serving', { isOpened: true, isAdmitted: true }]);
  expect(new ChannelStore(database).load(0)?.data.toLocalMsat).toBe(4_961_655_000n);
  // The report shows the policy, and must not show the login for bitcoind.
  expect(Object.keys(policyOf(readSignerSettings(folder))).sort()).toEqual(Object.keys(defaultSignerPolicy).sort());
});

it('counts a payment once that was in flight during the upgrade, and keeps a forward covered', () => {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('signer', signerMigrations.slice(0, 1));
  database.run('INSERT INTO signer VALUES (0, 0)');
  database.run("INSERT INTO signer_usage VALUES ('payments', 7, 50000)");
  database.run('INSERT INTO signer_offers VALUES (0, 0, 20000, NULL, NULL, 7), (0, 1, 900000, 1, 0, NULL)');
  const store = new SignerStore(database, () => 7 * PERIOD_MS);

  expect(store.usage.used('payments')).toBe(30_000n);
  expect([...store.offers()].map(({ backing }) => backing)).toEqual(['limit', 'cover']);
});

it('keeps the latest 100,000 entries of each kind in the log', () => {
  const database = openDatabase({ path: ':memory:' });
  SignerStore.create(database, 0);
  database.run("INSERT INTO signer_log VALUES (1, 'withdrawal', 1, 0, NULL, NULL, 'kept')");
  database.run("INSERT INTO signer_log VALUES (2, 'payment', 1, 0, NULL, NULL, 'oldest')");
  database.run("INSERT INTO signer_log VALUES (3, 'payment', 100000, 0, NULL, NULL, 'older')");
  const store = new SignerStore(database, () => 0);
  store.log.add('payment', 'new');
  store.persist();

  const entries = store.log.list({ kind: undefined, beforeId: undefined, limit: 10 });
  expect(entries.map(({ text }) => text)).toEqual(['new', 'older', 'kept']);
});

it.each([
  ["'payments', 7, -77", UNKNOWN_USAGE],
  ["'nonsense', 7, 50000", UNKNOWN_USAGE],
  ["'payments', -77, 50000", 50_000n],
])('does not raise a limit for a damaged charge, and forgets the charge after a day: %s', (values, usedMsat) => {
  const database = openDatabase({ path: ':memory:' });
  SignerStore.create(database, 0);
  database.run(`INSERT INTO signer_usage VALUES (${values})`);
  const usedAt = (period: number): bigint => {
    const store = new SignerStore(database, () => period * PERIOD_MS);
    const used = store.usage.used('payments');
    store.persist();
    return used;
  };
  expect([usedAt(100), usedAt(300)]).toEqual([usedMsat, 0n]);
});

it('counts a damaged HTLC in flight against the spending limit', () => {
  const database = openDatabase({ path: ':memory:' });
  SignerStore.create(database, 0);
  database.run(
    "INSERT INTO signer_offers VALUES (0, 0, 20000, NULL, NULL, 'nonsense'), (0, 1, -77, NULL, NULL, 'limit')",
  );
  const store = new SignerStore(database, () => 0);
  const rules = { check: (_rule: string, holds: boolean, text: () => string) => holds || expect.fail(text()) };
  const ledger = new Ledger(fake({ store, rules, policy: { ...defaultSignerPolicy, dailyLimitSat: 1_000n } }));

  expect([...store.offers()].map(({ backing }) => backing)).toEqual(['limit', 'limit']);
  expect(() => ledger.expectRoom('payments', 1n, 'the payment')).toThrow(/damaged.*24 hours/);
  ledger.charge('payments', -77n);
  expect(store.usage.used('payments')).toBe(UNKNOWN_USAGE);
});
