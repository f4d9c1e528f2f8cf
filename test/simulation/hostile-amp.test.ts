// @module-tag long
import { expect, it } from 'vitest';
import { played } from '../harness/hostile.ts';

const set = { kind: 'amp', from: 'alice', sat: 20_000, count: 3, expiry: 28, toInvoice: true } as const;

it('settles only sound AMP sets, and claims them on chain', async () => {
  const flaws = ['incomplete', 'short', 'wrongShare', 'totals', 'sameIndex', 'sameSetId'] as const;
  const { numPaid } = await played([
    ...flaws.map((flaw) => [0, { ...set, flaw }] as const),
    [1, { kind: 'restart' }],
    [2, { kind: 'stall', peer: 'carol', way: 'in', at: 'update_fulfill_htlc', passed: 0 }],
    [2, { ...set, from: 'carol', flaw: 'none', toInvoice: false }],
    [2, { ...set, from: 'dave', flaw: 'incomplete' }],
    [2, { kind: 'error', peer: 'dave' }],
  ]);
  expect(numPaid).toBe(6);
});
