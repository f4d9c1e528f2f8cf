import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { ledgerInMemory } from '../../../../harness/paywall/ledger.ts';

const payment = { creditId: 'cc'.repeat(32), paymentHash: 'aa'.repeat(32), amountMsat: 1_000n };

it('frees what was reserved if the disk refuses', async () => {
  const ledger = ledgerInMemory(new VirtualClock(), () => Promise.reject(new Error('disk full')));
  const account = ledger.topUp(payment);
  account.reserve(700n);
  const spending = ledger.spend({ account, reservedMsat: 700n, spentMsat: 700n, route: 'GET /', requests: 1 });
  await expect(spending).rejects.toThrow('disk full');
  expect(account.freeMsat).toBe(1_000n);
});

it('adds a payment once, to the first credit that it is said to be for', () => {
  const ledger = ledgerInMemory(new VirtualClock());
  const account = ledger.topUp(payment);
  expect(ledger.topUp({ ...payment, creditId: 'dd'.repeat(32) })).toBe(account);
  expect(account.leftMsat).toBe(1_000n);
});
