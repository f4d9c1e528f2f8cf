import { expect, it } from 'vitest';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { render } from '../../harness/cli/render.ts';

it('`runnel invoices` shows what was given back, once an invoice has a refund', () => {
  const paid = { ...exampleOutput('settleinvoice'), receivedMsat: 5_000_000n };
  expect(render('invoices', { invoices: [paid], total: 1 })).not.toContain('REFUNDED');
  expect(render('invoices', { invoices: [{ ...paid, refundedMsat: 2_000_000n }], total: 1 })).toMatch(
    / REFUNDED\n.* 2\u202f000 sat$/,
  );
});
