import { expect, it } from 'vitest';
import { must } from '../../../../machines/channel/violation.ts';
import { joined, peerText, printable } from '../../../../protocols/wire/peer-text.ts';

it('writes numbers, names and bytes into a text', () => {
  const names = ['tx_abort', 'stfu'] as const;
  expect(peerText`${1} ${2n} ${Uint8Array.of(10, 255)} ${joined(names, ' or ')}`).toBe('1 2 0aff tx_abort or stfu');
});

it("does not compile with a free string, such as an error's message", () => {
  const { message } = new Error('the wallet can spend 1234567 sat');
  const leaks = [
    // @ts-expect-error
    () => printable(message),
    // @ts-expect-error
    () => peerText`failed: ${message}`,
    // @ts-expect-error
    () => peerText`failed: ${`because ${message}`}`,
    // @ts-expect-error
    () => joined([message], ', '),
    // @ts-expect-error
    () => must(false, 'code', `less than ${message}`, 1),
    // @ts-expect-error
    () => must(false, 'code', 'less', message),
  ];
  expect(leaks).toHaveLength(6);
});
