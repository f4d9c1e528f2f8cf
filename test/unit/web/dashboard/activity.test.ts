/** What the overview lists. */

import { expect, it } from 'vitest';
import { contract } from '../../../../src/features/all/contract.ts';
import { refundStatusOf } from '../../../../src/web/dashboard/lib/refunds.ts';
import { activityOf, type Recent } from '../../../../src/web/dashboard/views/overview/activity.ts';

const examples = {
  overview: contract.overview.example.output,
  ...contract.payments.example.output,
  ...contract.invoices.example.output,
  ...contract.forwards.example.output,
} as Recent;
const [payment, invoice, forward] = [examples.payments[0]!, examples.invoices[0]!, examples.forwards[0]!];

it('lists each payment and receipt once, newest first, without hashes and unpaid invoices', () => {
  const paid = { ...invoice, status: 'paid', createdAt: 1, paidAt: 30 } as const;
  const rows = activityOf(
    {
      ...examples,
      payments: [
        { ...payment, createdAt: 40, destinationAlias: 'carol', status: 'failed' },
        { ...payment, createdAt: 20, destination: `02${'ab'.repeat(32)}`, destinationAlias: undefined },
      ],
      invoices: [paid, paid, { ...invoice, paymentHash: 'cd'.repeat(32), status: 'open' }],
      forwards: [],
    },
    () => undefined,
  );
  expect(rows.map(({ title, status }) => [title, status])).toEqual([
    ['To carol', 'failed'],
    ['Received', undefined],
    ['To an unnamed node', undefined],
  ]);
});

it("keeps a busy node's own payments among its forwards", () => {
  const payments = Array.from({ length: 8 }, () => ({ ...payment, createdAt: 1 }));
  const forwards = payments.map(() => forward);
  const rows = activityOf({ ...examples, payments, invoices: [], forwards }, () => undefined);
  expect(rows.map(({ kind }) => kind)).toEqual([...Array(3).fill('forwarded'), ...Array(5).fill('sent')]);
});

it('shows a forward that waits for a hook, and lists one that a hook has settled as a receipt', () => {
  const forwards: Recent['forwards'] = [
    { ...forward, status: 'inFlight', state: 'intercepted' },
    { ...forward, status: 'settled', settledByHook: true, feeMsat: '1000' },
  ];
  expect(activityOf({ ...examples, payments: [], invoices: [], forwards }, () => 'alice')).toMatchObject([
    { kind: 'forwarded', note: 'forward · waiting for a hook' },
    { kind: 'received', title: expect.not.stringContaining(' to '), note: 'settled by a hook · earned 1 sat' },
  ]);
});

it("adds up to a new shop's balance, with the price of its channel and the fee of a refund", () => {
  const sale = { ...invoice, status: 'paid', description: 'Coffee', paidMsat: '5000000' } as const;
  const invoices = [
    { ...sale, paymentHash: 'aa', paidAt: 1, liquidityFeeMsat: '3288000' },
    { ...sale, paymentHash: 'bb', paidAt: 2, refundedMsat: '4996998' },
  ];
  const refund = { createdAt: 3, refundOf: 'bb', amountMsat: '4994000', feeMsat: '2998' };
  const rows = activityOf(
    { ...examples, payments: [{ ...payment, ...refund }], invoices, forwards: [] },
    () => 'alice',
  );
  expect(rows).toMatchObject([
    { title: 'Refund to alice', amountMsat: 4_996_998n },
    { title: 'Received', amountMsat: 5_000_000n, note: 'refunded · Coffee' },
    { title: 'Channel price', amountMsat: 3_288_000n },
    { title: 'Received', amountMsat: 5_000_000n, note: 'Coffee' },
  ]);
  expect(refundStatusOf({ ...sale, refundedMsat: '1712000' })).toBe('partly refunded');
});

it('does not call a sale refunded while the price of its channel is still owed', () => {
  const sale = { paidMsat: '1000000000', liquidityFeeMsat: '9000000' };
  expect(refundStatusOf({ ...sale, refundedMsat: '991000000' })).toBe('partly refunded');
  expect(refundStatusOf({ ...sale, refundedMsat: '999990000' })).toBe('refunded');
});

it("tells a payer's message from the node's own description", () => {
  const paid = { ...invoice, status: 'paid', label: undefined, description: undefined } as const;
  const invoices = [
    { ...paid, description: 'Order 17' },
    { ...paid, paymentHash: 'cd'.repeat(32), message: 'Order 17' },
  ];
  const rows = activityOf({ ...examples, payments: [], invoices, forwards: [] }, () => undefined);
  expect(rows.map(({ note }) => note)).toEqual(['Order 17', 'the payer writes: Order 17']);
});
