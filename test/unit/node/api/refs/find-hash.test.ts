import { describe, expect, it } from 'vitest';
import { bytesOf } from '../../../../../protocols/hex.ts';
import { findHash } from '../../../../../src/api/answers/refs/find-hash.ts';
import type { HashMatch } from '../../../../../src/lightning/payments/storage/hash-search.ts';

const match = (digits: string, description?: string): HashMatch => ({
  paymentHash: bytesOf(digits.padEnd(64, '0')),
  amountMsat: 1_000_000n,
  description,
});
const finding = (...matches: HashMatch[]) => ({ searchHashes: () => matches, archived: { errorFor: () => undefined } });

describe('a payment hash', () => {
  it('is found by its first digits', () => {
    const only = match('abcd');
    expect(findHash(finding(only), 'payment', 'abcd')).toBe(only.paymentHash);
  });

  it('is asked for where several begin so, each listed with enough digits and in one line', () => {
    const matches = [match(`abcd${'0'.repeat(20)}1`, 'coffee\nand a lie'), match(`abcd${'0'.repeat(20)}2`)];
    expect(() => findHash(finding(...matches), 'invoice', 'abcd')).toThrow(
      expect.objectContaining({
        code: 'invoice_ambiguous',
        message: [
          '2 invoices match abcd:',
          `  abcd${'0'.repeat(20)}1  1\u202f000 sat, coffee\ufffdand a lie`,
          `  abcd${'0'.repeat(20)}2  1\u202f000 sat`,
        ].join('\n'),
      }),
    );
  });

  it('is not found if no hash has that prefix', () => {
    expect(() => findHash(finding(), 'probe', 'abcd')).toThrow(expect.objectContaining({ code: 'probe_unknown' }));
    expect(() => findHash(finding(), ['payment', 'invoice'], 'abcd')).toThrow(
      expect.objectContaining({
        code: 'payment_unknown',
        message: 'no payment or invoice has a payment hash that begins with abcd',
        hint: 'see `runnel payments` and `runnel invoices`',
      }),
    );
  });
});
