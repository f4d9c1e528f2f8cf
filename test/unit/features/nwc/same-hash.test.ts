/** An invoice and a payment can have the same hash. Neither may make the other look paid or failed. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { Input } from '../../../../src/features/all/contract.ts';
import { connected, rawApp } from '../../../harness/nwc/apps.ts';

const preimage = '17'.repeat(32);
const hash = hexOf(sha256(bytesOf(preimage)));

describe('lookup_invoice by the hash of a payment', () => {
  const AS_FOR_LNBITS: Input<'createnwc'> = { can: ['read', 'invoice', 'pay'], budgetSat: 10_000n };

  it.each(['another connection', 'the same connection'])(
    'shows it as settled beside an expired invoice of %s',
    async (maker) => {
      const { mesh, alice, carol, relay, app } = await connected(AS_FOR_LNBITS);
      const receiver =
        maker === 'the same connection' ? app : rawApp((await alice.createnwc({ relays: [relay.url] })).uri, relay);
      await receiver.call('make_hold_invoice', { amount: 1_000, payment_hash: hash, expiry: 60 });
      const { invoice } = await carol.holdinvoice({ amountMsat: 5_000_000n, paymentHash: hash });
      const paying = app.call('pay_invoice', { invoice });
      await expect.poll(async () => (await carol.invoices()).invoices[0]?.status).toBe('accepted');
      await carol.settleinvoice({ paymentHash: hash, preimage });
      expect((await paying).result.preimage).toBe(preimage);
      await mesh.wait(61_000);
      const { result } = await app.call('lookup_invoice', { payment_hash: hash });
      expect(result).toMatchObject({ type: 'outgoing', state: 'settled' });
    },
  );

  it("shows that it has failed, although a stranger's keysend has the same hash", async () => {
    const { alice, carol, app } = await connected(AS_FOR_LNBITS);
    const { invoice } = await carol.holdinvoice({ amountMsat: 5_000_000n, paymentHash: hash });
    await carol.cancelinvoice({ paymentHash: hash });
    expect((await app.call('pay_invoice', { invoice })).error.code).toBe('PAYMENT_FAILED');
    await carol.keysend({ nodeId: alice.nodeId, amountMsat: 1_000n, preimage });
    const { result } = await app.call('lookup_invoice', { payment_hash: hash });
    expect(result).toMatchObject({ type: 'outgoing', state: 'failed' });
  });
});
