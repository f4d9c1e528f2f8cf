import { afterEach, beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { holdInvoicesApi } from '../../../../src/api/answers/payments/receive-api.ts';
import type { Token } from '../../../../src/api/tokens/token.ts';
import { contract, type Output } from '../../../../src/features/all/contract.ts';
import { someParts } from '../../../harness/api/some-parts.ts';
import { FakeNet, finish } from '../../../harness/payments/fixtures.ts';
import { after } from '../../../harness/payments/nets.ts';

const rates = { get: () => expect.unreachable(), recall: () => expect.unreachable() };
let net: FakeNet;
beforeEach(() => {
  net = new FakeNet();
  net.open('alice', 'bob', 100_000_000n, 100_000_000n);
  net.boot();
});
afterEach(() => finish(net));

const noChannels = { channels: { get: () => undefined }, channelStore: { loadIfSound: () => undefined } };

/** The answer as a client gets it. */
const sent = (answer: Output<'settleinvoice'>): unknown => z.encode(contract.settleinvoice.output as z.ZodType, answer);

it('a hold invoice is made, settled and shown through the API', async () => {
  const api = holdInvoicesApi(someParts({ payments: net.node('bob').hub, rates, ...noChannels }));
  const preimage = '07'.repeat(32);
  const paymentHash = hexOf(sha256(new Uint8Array(32).fill(7)));
  const made = await after(
    net,
    api.holdinvoice({ amountMsat: 1_000n, paymentHash, holdBlocks: 10, label: 'order-17' }),
  );
  expect(sent(made)).toMatchObject({ paymentHash, status: 'open', hold: true, label: 'order-17' });
  await after(net, net.node('alice').hub.pay({ invoice: made.invoice! }));
  const settled = await after(net, api.settleinvoice({ paymentHash, preimage }));
  expect(sent(settled)).toMatchObject({ status: 'paid', receivedMsat: '1000', preimage, label: 'order-17' });
});

it('a token with limits settles only its own hold invoices, or those whose preimage it has', async () => {
  const api = holdInvoicesApi(someParts({ payments: net.node('bob').hub, rates, ...noChannels }));
  const [shop, other] = [
    { id: 1, can: ['invoice'] } as unknown as Token,
    { id: 2, can: ['invoice'] } as unknown as Token,
  ];
  const held = async (terms: { paymentHash?: string }, maker?: Token): Promise<string> => {
    const { invoice, paymentHash } = await after(net, api.holdinvoice({ amountMsat: 1_000n, ...terms }, maker));
    await after(net, net.node('alice').hub.pay({ invoice: invoice! }));
    return paymentHash;
  };
  for (const maker of [shop, undefined]) {
    const paymentHash = await held({}, maker);
    await expect(after(net, api.settleinvoice({ paymentHash }, other))).rejects.toMatchObject({
      code: 'invoice_of_another',
    });
    expect(await after(net, api.settleinvoice({ paymentHash }, maker))).toMatchObject({ status: 'paid' });
  }
  const paymentHash = await held({ paymentHash: hexOf(sha256(new Uint8Array(32).fill(7))) }, shop);
  const settled = await after(net, api.settleinvoice({ paymentHash, preimage: '07'.repeat(32) }, other));
  expect(settled).toMatchObject({ status: 'paid' });
});
