/** What the overview lists, and how pages write amounts. */
import { expect, it } from 'vitest';
import { contract } from '../../../../src/features/all/contract.ts';
import { roughSatText } from '../../../../src/web/dashboard/lib/text.ts';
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

it('writes fees without decimals', () => {
  expect([0n, 420n, 1_420n, 1_500n, 3_000n].map(roughSatText)).toEqual([
    '0 sat',
    'less than 1 sat',
    'about 1 sat',
    'about 2 sat',
    '3 sat',
  ]);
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
