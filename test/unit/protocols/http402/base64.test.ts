import { base64urlnopad } from '@scure/base';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { fromBase64, textToBase64Url, toBase64Url } from '../../../../protocols/http402/base64.ts';
import { credentialWriter, formatPaymentCredential } from '../../../../protocols/http402/payment-scheme.ts';

function attempt(read: () => Uint8Array): Uint8Array | 'refused' {
  try {
    return read();
  } catch {
    return 'refused';
  }
}

it('Node.js writes, reads and refuses base64 as a page does', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.string({ unit: fc.constantFrom(...'AQgw9-_ .é') }), (text, code) => {
      const bytes = new TextEncoder().encode(text);
      expect([toBase64Url(bytes), textToBase64Url(text)]).toEqual(Array(2).fill(base64urlnopad.encode(bytes)));
      expect(attempt(() => fromBase64(code))).toEqual(attempt(() => base64urlnopad.decode(code)));
    }),
    { numRuns: 500 },
  );
});

it('a credential is the same whether its challenge was prepared or not', () => {
  const challenge = { id: 'a', realm: 'Café "x"', method: 'runnel', intent: 'session', request: 'e30' };
  const payload = { totalMsat: '1000', action: 'voucher' };
  expect(credentialWriter(challenge)(payload)).toBe(formatPaymentCredential({ challenge, payload }));
});
