/** Runnel and Core Lightning pay each other's offers, and each checks the other's payer proofs. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import type { CoreLightning } from '../harness/foreign/core-lightning.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { coreLightning as program } from '../harness/foreign/programs.ts';

describe.skipIf(program.path === undefined || bitcoind === undefined)('payer proofs', () => {
  let world: ForeignWorld;
  let cln: CoreLightning;

  beforeAll(async () => {
    world = await ForeignWorld.start(program);
    cln = world.foreign as CoreLightning;
    await world.open('runnel');
  });
  afterAll(() => world?.stop());

  it('of Runnel are valid for Core Lightning, whatever they show', async () => {
    const { client } = world.runnel;
    const made = z.object({ bolt12: z.string(), offer_id: z.string() });
    const offer = await cln.call('offer', { amount: '5000000msat', description: 'coffee' }, made);
    expect(await client.decode({ invoice: offer.bolt12 })).toMatchObject({
      offerId: offer.offer_id,
      amountMsat: 5_000_000n,
    });
    const { paymentHash, status } = await client.pay({ invoice: offer.bolt12, payerNote: 'with milk' });
    expect(status).toBe('succeeded');
    for (const show of ['none', 'amount,description,issuer,time', 'note', 'all']) {
      const { proof } = await client.payerproof({ paymentHash, show, note: 'For Carol' });
      const seen = await cln.call('decode', { string: proof }, z.record(z.string(), z.unknown()));
      expect(seen).toMatchObject({ valid: true, invoice_payment_hash: paymentHash, proof_note: 'For Carol' });
      expect('invreq_payer_note' in seen).toBe(show === 'note' || show === 'all');
    }
  });

  it('of Core Lightning are valid for Runnel', async () => {
    const { client } = world.runnel;
    const { offer } = await client.offer({ amountMsat: 7_000_000n, description: 'tea' });
    const { invoice } = await cln.call('fetchinvoice', { offer, payer_note: 'hot' }, z.object({ invoice: z.string() }));
    await cln.call('xpay', { invstring: invoice }, z.unknown());
    const made = z.object({ proofs: z.tuple([z.object({ bolt12: z.string() })]) });
    const proven = async (terms: object) =>
      client.decode({
        invoice: (await cln.call('createproof', { invstring: invoice, ...terms }, made)).proofs[0].bolt12,
      });
    expect(await proven({})).toMatchObject({ kind: 'payerProof', amountMsat: 7_000_000n, description: 'tea' });
    expect(await proven({ note: 'For Carol', include: ['invreq_payer_note', 'invreq_chain'] })).toMatchObject({
      payerNote: 'hot',
      networks: ['regtest'],
      proof: { note: 'For Carol' },
    });
  });
});
