/** Made by a model. Flips one bit in rows that the start does not compare, or that count as mere records. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { applyFlips } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { meshOf, type BusyMesh } from '../harness/storage/busy-node.ts';

async function flipWhileDown({ mesh, bob }: BusyMesh, table: string, column: string, value: string): Promise<void> {
  await mesh.outcome(bob.stop());
  expect(applyFlips(bob.database, [{ table, column, value, where: '1', name: '' }])).toBe(1);
  bob.start();
  await mesh.runFor(10_000);
}

const damageOf = ({ bob }: BusyMesh): string[] =>
  bob.node.alarms.list().flatMap(({ code, message }) => (code === 'rows_damaged' ? message : []));

describe('one flipped bit', { timeout: 120_000 }, () => {
  it.each([
    ['an hour after the start (control)', 3_700_000],
    ['right after the start', 0],
  ])('in an idempotency key does not pay twice, if the retry comes %s', async (_when, waitMs) => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const request = { nodeId: alice.nodeId, amountMsat: 100_000_000n, idempotencyKey: 'order-1' };
    const first = await busy.call(bob, 'keysend', request);
    await mesh.runFor(2_000);
    await flipWhileDown(busy, 'payment_keys', 'key', "'order-3'");
    await mesh.runFor(waitMs);
    const second = await busy.call(bob, 'keysend', request);
    expect(second.paymentHash, `alarms: ${damageOf(busy)}`).toEqual(first.paymentHash);
  });

  it.each([
    ['none (control)', 0],
    ['bit 25', 2 ** 25],
  ])("in the cost of a finished payment does not raise a token's budget unnoticed: %s", async (_bit, mask) => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const { id } = await busy.call(bob, 'createtoken', { name: 'a', can: ['pay'], budgetSat: 60_000n, per: 'day' });
    async function pay(): Promise<void> {
      const { invoice } = await busy.invoice(alice, { amountMsat: 40_000_000n });
      await mesh.outcome(nodeApi(bob.node).pay({ invoice: invoice! }, bob.node.tokens.get(id)));
      await mesh.runFor(1_000);
    }
    await pay();
    await flipWhileDown(busy, 'payments', 'charged_msat', `charged_msat & ~${mask}`);
    // The start leaves finished payments to a check that begins a minute later.
    await mesh.runFor(60_000);
    const isRefused = await pay().then(
      () => false,
      () => true,
    );
    expect(isRefused || damageOf(busy).length > 0).toBe(true);
  });

  it("in the cost of an HTTP purchase does not raise the payer's daily limit", async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    const purchase = { url: 'https://api.example/quote', challenge: 'L402 macaroon="AA"', perDayMsat: 60_000_000n };
    async function buy(): Promise<void> {
      const { invoice } = await busy.invoice(alice, { amountMsat: 40_000_000n });
      await mesh.outcome(nodeApi(bob.node).pay({ invoice: invoice!, purchase }));
      await mesh.runFor(1_000);
    }
    await buy();
    await flipWhileDown(busy, 'purchases', 'charged_msat', `charged_msat & ~${2 ** 25}`);
    await mesh.runFor(60_000);
    await expect(buy()).rejects.toThrow(/limit|budget/);
    expect(damageOf(busy)).toEqual([expect.stringMatching(/purchases.*corrected/)]);
  });

  it.each([
    ['a restart (control)', false],
    ['an upgrade with a migration', true],
  ])('in the amount of an open invoice is corrected after %s', async (_what, isUpgrade) => {
    const busy = await meshOf();
    const { bob } = busy;
    const { paymentHash } = await busy.invoice(bob, { amountMsat: 40_000_000n });
    await flipWhileDown(busy, 'invoices', 'amount_msat', `amount_msat & ~${2 ** 25}`);
    if (isUpgrade) bob.node.database.migrate('later', [{ name: 'a table', sql: 'CREATE TABLE later (a ANY) STRICT' }]);
    const { invoices } = await busy.call(bob, 'invoices', { paymentHash });
    expect(invoices).toMatchObject([{ amountMsat: 40_000_000n }]);
  });
});
