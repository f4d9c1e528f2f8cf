import { describe, expect, it, vi } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { Purchases } from '../../../../../src/lightning/payments/http-records/purchases.ts';
import { tradeMigrations } from '../../../../../src/lightning/payments/http-records/schema.ts';

/** Opens a database that an earlier version has filled, which kept no totals. */
function upgraded() {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('trade', tradeMigrations.slice(0, 2));
  for (const [index, status] of ['succeeded', 'succeeded', 'failed', 'inFlight'].entries()) {
    database.run(
      `INSERT INTO purchases (payment_hash, host, url, status, amount_msat, charged_msat, created_ms, requests, left_msat)
       VALUES (?, 'a', 'b', ?, 1000, 1001, 0, 2, 0)`,
      Uint8Array.of(index),
      status,
    );
  }
  return { database, purchases: new Purchases(database) };
}

describe('the totals of purchases', () => {
  it('count those of earlier versions, and follow each change', () => {
    const { database, purchases } = upgraded();
    expect(purchases.total()).toEqual({ purchases: 2, requests: 4, chargedMsat: 2_002n });
    purchases.update(Uint8Array.of(0), { requests: 7, spentMsat: 0n, leftMsat: 0n }, undefined);
    database.run("UPDATE purchases SET status = 'succeeded', charged_msat = 1000 WHERE status = 'inFlight'");
    expect(purchases.total()).toEqual({ purchases: 3, requests: 11, chargedMsat: 3_002n });
    database.run('DELETE FROM purchases');
    expect(purchases.total()).toEqual({ purchases: 0, requests: 0, chargedMsat: 0n });
  });

  it('are read without a walk through the purchases', () => {
    const { database, purchases } = upgraded();
    const get = vi.spyOn(database, 'get');
    purchases.total();
    const plan = database.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${get.mock.calls[0]?.[0]}`);
    expect(plan.map(({ detail }) => detail)).toEqual(['SCAN purchase_totals']);
  });
});
