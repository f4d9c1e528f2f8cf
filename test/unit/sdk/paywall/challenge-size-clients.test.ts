/** nginx answers 400 to a request with a line above 8,192 bytes. */
// @module-tag long
import { createServer } from 'node:http';
import { fetchWithL402, fetchWithMpp } from '@getalby/lightning-tools/402';
import { expect, it } from 'vitest';
import { payer } from '../../../../src/sdk/pay/payer.ts';
import { Mppx } from '../../../extras/mppx-client.mjs';
import { lightningCharge } from '../../../harness/http402/mppx.ts';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';
import { listenFor } from '../../../harness/paywall/listen.ts';
import { paywallFor } from '../../../harness/paywall/mesh-paywall.ts';

it('every client pays when the headers of a 402 are at their largest, with credentials that fit too', async () => {
  // An invoice has hints for four channels at most.
  const mesh = await meshFor({
    channels: [1, 2, 3, 4].map(() => ({ from: 'buyer', to: 'hidden', private: true }) as const),
  });
  const name = 'n'.repeat(64);
  const description = 'Wetter ☀️ '.repeat(200);
  const paid = paywallFor(mesh.hidden, { name }).http({ msat: 600n, description }, (_, response) =>
    response.end('sunny'),
  );
  let longest = 0;
  const url = await listenFor(
    createServer((request, response) => {
      longest = Math.max(longest, request.headers.authorization?.length ?? 0);
      void paid(request, response);
    }),
  );
  const pay = async (invoice: string): Promise<string> => (await mesh.buyer.pay({ invoice })).preimage ?? '';
  const wallet = { payInvoice: async ({ invoice }: { invoice: string }) => ({ preimage: await pay(invoice) }) };
  const runnel = payer({ node: mesh.buyer.url, token: mesh.buyer.token });
  const answers = [
    await fetchWithL402(url, {}, { wallet }),
    await fetchWithMpp(url, { headers: { 'accept-payment': 'lightning/charge' } }, { wallet }),
    await Mppx.create({ methods: [lightningCharge({ pay })], polyfill: false }).fetch(url),
    await runnel.fetch(url),
    // This one tops the credit up.
    await runnel.fetch(url),
  ];
  for (const answer of answers) expect(await answer.text()).toBe('sunny');
  // The longest credential has a challenge and a return invoice.
  await runnel.refund(new URL(url).host);
  await runnel.close();
  expect(longest).toBeGreaterThan(1_000);
  expect(longest).toBeLessThan(4_096);
});
