import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openDatabase, openRewindable } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { OUTPUT_TABLES, WalletStore } from '../../../../src/bitcoin/wallet/store.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { onDamagedRow } from '../../../../src/common/storage/damaged-rows.ts';
import { dryRun, type Database } from '../../../../src/common/storage/database.ts';
import { ChecksummedDatabase } from '../../../../src/common/storage/row-checksums/checksummed-database.ts';
import { runAgain } from '../../../../src/common/storage/statements.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { NODE_CHECKSUMS } from '../../../../src/features/all/node.ts';
import { overriding } from '../../../../src/node/gate/overriding.ts';
import { foreignScript, foreignTransaction, newWallet, scriptOf, TestChain } from '../../../harness/wallet/fixtures.ts';

const request = { outputs: [{ script: foreignScript, amountSat: 15_000n }], feeratePerKw: 253, reference: 'a' };
const RAISE = 'UPDATE wallet_outputs SET amount_sat = amount_sat + 1';

function funded(database: Database = openRewindable()) {
  const [wallet, chain] = [newWallet(database), new TestChain()];
  const outputs = Array.from({ length: 30 }, () => ({ script: scriptOf(0, 0), amountSat: 10_000n }));
  wallet.handleChainEvent(chain.mine([foreignTransaction(outputs)]));
  const [kept, uncached] = [
    new WalletStore(database),
    new WalletStore(overriding(database, { revisionOf: () => undefined })),
  ];
  const check = (): void => expect(kept.utxos()).toEqual(uncached.utxos());
  check();
  return { database, wallet, chain, kept, check };
}

describe('the UTXOs that the wallet keeps in memory', () => {
  it('are not read again after a new address, a dry run, a reservation or a freeze', () => {
    const { wallet, database, kept } = funded();
    wallet.balance();
    const queries = vi.spyOn(database, 'all');
    wallet.newAddress();
    wallet.dryRun(() => wallet.fundTransaction(request));
    wallet.reserveUtxos(kept.utxos().slice(0, 1), 'b');
    wallet.freeze(kept.utxos().slice(1, 3));
    expect(wallet.balance()).toMatchObject({ confirmedSat: 270_000n, reservedSat: 10_000n });
    expect(queries.mock.calls.filter(([sql]) => /FROM wallet_coins ORDER/.test(sql))).toEqual([]);
  });

  it('follow random calls, within and after transactions that commit or roll back', () => {
    const { database, wallet, chain, kept, check } = funded();
    const random = new Seeded('kept UTXOs');
    const free = () => random.pick(kept.utxos().filter(({ reference }) => reference === undefined));
    const small = (reference: string) => ({
      ...request,
      outputs: [{ script: foreignScript, amountSat: 500n }],
      reference,
    });
    const moves: ((name: string) => unknown)[] = [
      (name) => wallet.recordTransaction(wallet.fundTransaction(small(name)).transaction),
      () => wallet.unconfirmedTransactions().forEach((each) => wallet.abandonTransaction(each.getId())),
      (name) => wallet.reserveUtxos([free()], name),
      () => wallet.reservations().forEach((name) => wallet.release(name)),
      () => wallet.freeze([free()]),
      () => wallet.unfreeze(kept.utxos().filter(({ isFrozen }) => isFrozen)),
      () => database.execute(RAISE),
      () => database.all(`${RAISE} RETURNING txid`),
      // A standby applies the leader's log in this way.
      () => runAgain(database, [{ sql: RAISE, parameters: [], outcome: 0 }]),
    ];
    for (let step = 0; step < 200; step++) {
      const work = (): void => {
        random.pick(moves)(`step ${step}`);
        if (random.below(2) === 0) check();
      };
      if (step % 50 === 49) wallet.handleChainEvent(chain.mine(wallet.unconfirmedTransactions()));
      else random.pick([work, () => database.transaction(work), () => dryRun(database, work)])();
      if (random.below(3) !== 0) check();
    }
  });

  it('follow a rewind', () => {
    const database = openRewindable();
    const { wallet, check } = funded(database);
    database.mark();
    wallet.fundTransaction(request);
    check();
    database.rewind();
    check();
  });

  it("follow another connection's write", () => {
    const folder = mkdtempSync(join(tmpdir(), 'runnel-utxos-'));
    const path = join(folder, 'wallet.db');
    const { database, check } = funded(openDatabase({ path }));
    const other = openDatabase({ path });
    onTestFinished(() => (other.close(), database.close(), rmSync(folder, { recursive: true })));
    other.run(RAISE);
    check();
  });

  it('follow a correction by the checksums', () => {
    const { database, kept } = funded();
    const checksummed = new ChecksummedDatabase(database, NODE_CHECKSUMS);
    checksummed.cover();
    database.execute(`${RAISE} WHERE output_index = 0; DELETE FROM changed_rows`);
    expect(kept.utxos()[0]?.amountSat).toBe(10_001n);
    atOnce(checksummed.check({ withLazy: true }));
    expect(kept.utxos()[0]?.amountSat).toBe(10_000n);
  });

  it('report a damaged row to each reader', () => {
    const { database, kept } = funded();
    database.run('UPDATE wallet_outputs SET chain = 7 WHERE output_index = 0');
    const listener = vi.fn();
    onDamagedRow(database, listener);
    expect([kept.utxos().length, kept.utxos().length, listener.mock.calls.length]).toEqual([29, 29, 2]);
  });

  it('depend on no table outside OUTPUT_TABLES, by a view, a trigger or a foreign key', () => {
    const { database } = funded();
    const schema = database.all<{ type: string; name: string; sql: string }>(
      'SELECT type, tbl_name AS name, sql FROM sqlite_schema WHERE sql NOT NULL',
    );
    const sources = schema.flatMap(({ type, name, sql }) => {
      if (type === 'trigger') return OUTPUT_TABLES.test(sql) ? name : [];
      const isUsed = name === 'wallet_coins' || OUTPUT_TABLES.test(name);
      return isUsed ? [...sql.matchAll(/(?:FROM|JOIN|REFERENCES) (\w+)/g)].map(([, table = '']) => table) : [];
    });
    expect(sources).toContain('wallet_inputs');
    // The view only adds a column from the reservations, and the store does not select that column.
    expect(sources.filter((name) => !OUTPUT_TABLES.test(name))).toEqual(['wallet_reservations']);
  });
});
