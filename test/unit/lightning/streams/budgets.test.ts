// @module-tag long
import { expect, it } from 'vitest';
import { parsePurse } from '../../../../protocols/stream/purse.ts';
import { toMsat, type Sat } from '../../../../protocols/units.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import type { Budget } from '../../../../src/lightning/payments/budgets/budget.ts';
import { streamMigrations, StreamStore } from '../../../../src/lightning/streams/stream-store.ts';
import { PeerPair } from '../../../harness/streams/peer-pair.ts';
import { StreamPair, walletSat } from '../../../harness/streams/stream-pair.ts';

const HOUR_MS = 3_600_000;

async function withBudget(amountSat: Sat, per: Budget['per']) {
  const pair = await StreamPair.create('budget');
  const { mesh, payer } = pair;
  const beforeSat = walletSat(payer);
  const budget = { amountMsat: toMsat(amountSat), per };
  const { token } = payer.node.tokens.create({ name: 'agent', can: ['pay'], budget, expiresAtMs: undefined });
  const fund = async (blocks: number) => {
    const request = { ...(await pair.request(20_000n, blocks)), feeratePerKw: 253 };
    return parsePurse((await mesh.outcome(nodeApi(payer.node).fundstream(request, token))).purse);
  };
  const mine = async (blocks: number): Promise<void> => {
    for (let block = 0; block < blocks; block++) await mesh.mine(1).then(() => mesh.runFor(1_000));
  };
  return { pair, mesh, payer, beforeSat, token, fund, mine, spentMsat: () => payer.node.payments.spentMsat(token) };
}

// After the first refund, 21,000 sat no longer suffice for another channel of 20,000.
it.each([
  [21_000n, 4],
  [32_000n, 0],
])('the budget of a token counts the fee of a refund: %s sat, %s refusals', async (budgetSat, refusals) => {
  const { mesh, payer, beforeSat, token, fund, mine } = await withBudget(budgetSat, 'total');
  await mesh.chain.setFees({ estimate: 5_000 });
  const codes: unknown[] = [];
  for (let round = 0; round < 5; round++) {
    await fund(1).catch(({ code }: { code: string }) => codes.push(code));
    await mine(3);
  }
  expect(payer.node.payments.spentMsat(token)).toBe(toMsat(beforeSat - walletSat(payer)));
  expect(codes).toEqual(Array.from({ length: refusals }, () => 'budget_exceeded'));
});

it('locked coins count until the channel ends, and what it cost for one period more', async () => {
  const { pair, mesh, payer, beforeSat, fund, mine, spentMsat } = await withBudget(21_000n, 'hour');
  const purse = await fund(70);
  await mine(1);
  await mesh.runFor(HOUR_MS + 1_000);
  await expect(fund(70)).rejects.toMatchObject({ code: 'budget_exceeded' });
  await pair.offer(purse, 0n);
  await pair.report(purse, 12_000_000n, true);
  await mesh.runFor(1_000);
  for (let blocks = 0; blocks < 8; blocks++) {
    await mine(1);
    expect(spentMsat()).toBeGreaterThanOrEqual(toMsat(beforeSat - walletSat(payer)));
  }
  expect(await pair.shown(payer, purse)).toMatchObject({ state: 'returned' });
  expect(spentMsat()).toBe(toMsat(beforeSat - walletSat(payer)));
  await mesh.runFor(HOUR_MS);
  expect(spentMsat()).toBe(0n);
});

it('channels that share a sweep share its fee', async () => {
  const { pair, mesh, payer, beforeSat, fund, mine, spentMsat } = await withBudget(50_000n, 'total');
  const purses = [await fund(70), await fund(70)];
  await mine(1);
  for (const purse of purses) await pair.offer(purse, 5_000_000n);
  for (const purse of purses) await pair.report(purse, 5_000_000n, true);
  await mesh.runFor(1_000);
  await mine(3);
  expect(mesh.chain.transactions.at(-1)?.transaction.ins).toHaveLength(2);
  // Each share is rounded up.
  expect([0n, 1_000n]).toContain(spentMsat() - toMsat(beforeSat - walletSat(payer)));
});

it('what a channel of an earlier version has cost still counts', () => {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('streams', streamMigrations.slice(0, 1));
  database.run("INSERT INTO streams VALUES (0, 'payer', 'ab:0', 1, '{}', 7, 5000, 100)");
  const store = new StreamStore(database);
  expect([store.chargedSince(7, 100), store.chargedSince(7, 101)]).toEqual([5_000n, 0n]);
});

it('high fees cost the payer the fees of funding and refund, and never more than half of the channel', async () => {
  const { pair, mesh, payer, beforeSat, fund, mine } = await withBudget(21_000n, 'total');
  await mesh.chain.setFees({ estimate: 200_000 });
  const purse = await fund(2);
  await mine(4);
  expect(await pair.shown(payer, purse)).toMatchObject({ state: 'refunding', postponed: true });
  await mesh.chain.setFees({ estimate: 15_000 });
  await mine(3);
  expect(beforeSat - walletSat(payer)).toBe(mesh.chain.feesSat);
  expect(mesh.chain.feesSat).toBeLessThan(10_000n);
});

it('a token pays through no channel of another', async () => {
  const pair = await PeerPair.create('of another');
  await pair.open();
  const budget = { amountMsat: 100_000_000n, per: 'day' } as const;
  const { node } = pair.payer;
  const { token } = node.tokens.create({ name: 'agent', can: ['pay'], budget, expiresAtMs: undefined });
  const paid = pair.mesh.outcome(nodeApi(node).paystream(pair.payment(1_000n), token));
  await expect(paid).rejects.toMatchObject({ code: 'stream_of_another' });
  expect(await pair.totals()).toEqual([0n, 0n]);
});
