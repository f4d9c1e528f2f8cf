/** What a person confirms is the most that leaves, and it leaves once. */
// @module-tag long
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { withSpendingKeys } from '../../../../src/api/answers/spend-once.ts';
import { walletMigrations } from '../../../../src/bitcoin/wallet/schema.ts';
import { SpendingKeys } from '../../../../src/bitcoin/wallet/spending-keys.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';

const address = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const start = () =>
  startMesh({
    seed: 'confirmed',
    channels: [
      ['alice', 'bob', 1_000_000n],
      ['bob', 'carol', 1_000_000n],
    ],
  });
let mesh: Awaited<ReturnType<typeof start>>;
beforeAll(async () => void (mesh = await start()));
afterAll(() => mesh.stop());

describe('estimatepayment', () => {
  it.each([
    ['an invoice', async () => (await mesh.carol.invoice({ amountMsat: 2_000_000n })).invoice],
    ['an offer', async () => (await mesh.carol.offer({ amountMsat: 2_000_000n, description: 'tea' })).offer],
  ])('names the fee that %s then costs, and sends nothing', async (_, code) => {
    const { total } = await mesh.alice.payments();
    const { invoice, amountMsat, feeMsat, maxFeeMsat } = await mesh.alice.estimatepayment({ invoice: await code() });
    expect([amountMsat, maxFeeMsat, (await mesh.alice.payments()).total]).toEqual([2_000_000n, 20_000n, total]);
    expect(await mesh.alice.pay({ invoice, amountMsat, maxFeeMsat })).toMatchObject({ status: 'succeeded', feeMsat });
    await expect(mesh.alice.estimatepayment({ invoice })).rejects.toMatchObject({ code: 'already_paid' });
  });

  it('refuses a fee limit that no route meets, and an invoice that is being paid', async () => {
    const { invoice, paymentHash } = await mesh.carol.holdinvoice({ amountMsat: 2_000_000n });
    await expect(mesh.alice.estimatepayment({ invoice, maxFeeMsat: 1n })).rejects.toMatchObject({ code: 'no_route' });
    const paying = mesh.alice.pay({ invoice });
    await expect.poll(async () => (await mesh.carol.invoices({ paymentHash })).invoices[0]?.status).toBe('accepted');
    await expect(mesh.alice.estimatepayment({ invoice })).rejects.toMatchObject({ code: 'payment_in_flight' });
    await mesh.carol.cancelinvoice({ paymentHash });
    await paying;
  });
});

describe('an idempotency key', () => {
  it('lets keysend, withdraw and open spend once, at the same moment and after a crash', async () => {
    const { alice } = mesh;
    const { nodeId } = await mesh.carol.getinfo();
    const keysend = { nodeId, amountMsat: 5_000n, idempotencyKey: 'k' };
    const withdrawal = { address, amountSat: 50_000n, idempotencyKey: 'w' };
    const calls = [
      async () => (await alice.keysend(keysend)).paymentHash,
      async () => (await alice.withdraw(withdrawal)).txid,
      async () => (await alice.open({ nodeId, amountSat: 100_000n, idempotencyKey: 'o' })).fundingTxid,
    ];
    const { total } = await alice.transactions();
    for (const call of calls) {
      const [first, second] = await Promise.all([call(), call()]);
      await mesh.restart('alice');
      expect([second, await call()]).toEqual([first, first]);
    }
    expect((await alice.transactions()).total).toBe(total + 2);
    const taken = { code: 'idempotency_key_taken' };
    await expect(alice.keysend({ ...keysend, amountMsat: 6_000n })).rejects.toMatchObject(taken);
    await expect(alice.keysend({ ...keysend, preimage: '11'.repeat(32) })).rejects.toMatchObject(taken);
    await expect(alice.withdraw({ ...withdrawal, amountSat: 60_000n })).rejects.toMatchObject(taken);
  });

  it('spends nothing more if the node stopped in the middle of its call', async () => {
    const database = openDatabase({ path: ':memory:' });
    database.migrate('wallet', walletMigrations);
    let calls = 0;
    const hang = () => new Promise<never>(() => calls++);
    const started = () =>
      withSpendingKeys<Parameters<typeof withSpendingKeys>[1]>(new SpendingKeys(database), {
        withdraw: hang,
        open: hang,
        spliceIn: hang,
        spliceOut: hang,
      });
    const input = { address, amountSat: 1_000n, idempotencyKey: 'w' };
    void started().withdraw(input);
    await expect(started().withdraw(input)).rejects.toMatchObject({ code: 'first_call_interrupted' });
    expect(calls).toBe(1);
    database.close();
  });
});

it('withdraw keeps to maxTotalSat, and frees the coins when it refuses', async () => {
  const asked = { address, all: true };
  const { feeSat, amountSat, feeratePerKw } = await mesh.bob.estimatefee({ action: 'withdraw', ...asked });
  const maxTotalSat = amountSat + feeSat;
  const tooLow = { ...asked, maxTotalSat: maxTotalSat - 1n, idempotencyKey: 'low' };
  await expect(mesh.bob.withdraw(tooLow)).rejects.toMatchObject({ code: 'total_exceeded' });
  await expect(mesh.bob.withdraw(tooLow)).rejects.toMatchObject({ code: 'first_call_failed' });
  expect(await mesh.bob.withdraw({ ...asked, feeratePerKw, maxTotalSat })).toMatchObject({ amountSat, feeSat });
});

it('bookdays gives each day of a zone the sums that books has for it', async () => {
  await mesh.settle();
  await mesh.warp('1d');
  await mesh.alice.pay({ invoice: (await mesh.bob.invoice({ amountMsat: 7_000n })).invoice });
  const { days } = await mesh.alice.bookdays({ zone: 'asia/kathmandu' });
  expect(days.length).toBeGreaterThan(1);
  for (const { day, sums } of days) {
    const since = Date.parse(`${day}T00:00:00+05:45`);
    expect(sums).toEqual((await mesh.alice.books({ since, until: since + 86_399_999 })).sums);
  }
  await expect(mesh.alice.bookdays({ zone: 'Mars' })).rejects.toThrow('expected a time zone');
});
