// @module-tag long
import { expect, it, vi } from 'vitest';
import { findingsOf } from '../../src/daemon/doctor/database-check.ts';
import { meshOf, restart } from '../harness/storage/busy-node.ts';

it('does not accept the damage of an open channel, which a restart rebuilds', async () => {
  const { bob } = await meshOf();
  bob.database.run("UPDATE channels SET row = 'z' || substr(row, 2)");
  const accept = vi.fn();
  const findings = findingsOf(bob.database, () => {}, { accept });
  expect(new Set(findings.map(({ advice }) => advice))).toEqual(
    new Set([expect.stringMatching(/^restart the node, which/)]),
  );
  expect(accept).not.toHaveBeenCalled();
});

it('raises no alarm for an accepted row, but never pays its invoice again, and reports other rows', async () => {
  const busy = await meshOf();
  const { alice, bob } = busy;
  const alarms = () => bob.node.alarms.list().filter(({ code }) => code.endsWith('damaged'));
  const { invoice, paymentHash } = await busy.call(alice, 'holdinvoice', { amountMsat: 2_000_000n });
  await busy.pay(bob, invoice);
  await busy.call(bob, 'offer', { description: 'bun' });
  await restart(busy, "UPDATE payment_parts SET route = 'nonsense'");
  await busy.call(alice, 'settleinvoice', { paymentHash });
  expect(alarms().map(({ code }) => code)).toEqual(['rows_damaged', 'payment_damaged']);

  const row = `payments/${paymentHash}`;
  bob.options = { ...bob.options, acceptedDamage: new Set([row]) };
  await restart(busy);
  await expect(busy.pay(bob, invoice)).rejects.toMatchObject({ code: 'storage_damaged' });
  expect(await busy.call(bob, 'payments', {})).toMatchObject({ skippedRows: [row] });
  expect(alarms()).toEqual([]);

  await restart(busy, "UPDATE offers SET text = 'nonsense'");
  await busy.call(bob, 'offers', {});
  expect(alarms()).toMatchObject([{ message: expect.stringContaining('has 1 damaged row: offers/') }]);
});
