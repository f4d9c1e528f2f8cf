/** The caller's preimage, route hints and final CLTV delta, and the HTLCs that paid an invoice. */
// @module-tag long
import { beforeEach, describe, expect, it } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { formatScid } from '../../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { invoiceTerms, MAX_HINT_HOPS, MAX_HINTS } from '../../../../../src/api/contract/invoices.ts';
import { bolt11 } from '../../../../../src/api/fields.ts';
import { nodeApi } from '../../../../../src/features/all/node.ts';
import { MIN_FINAL_CLTV_EXPIRY_DELTA } from '../../../../../src/lightning/payments/receiving/invoice-maker.ts';
import { Street } from '../../../../harness/liquidity/shop.ts';
import { meshOf, restart, type BusyMesh } from '../../../../harness/storage/busy-node.ts';

const preimage = 'a7'.repeat(32);
const paymentHash = hexOf(sha256(bytesOf(preimage)));

describe('an invoice', () => {
  let busy: BusyMesh;
  beforeEach(async () => {
    busy = await meshOf();
  });

  const shown = async (hash = paymentHash) =>
    (await busy.call(busy.bob, 'invoices', { paymentHash: hash })).invoices[0]!;
  const refusal = (input: Parameters<BusyMesh['invoice']>[1]) => busy.invoice(busy.bob, input).catch((error) => error);
  const till = () =>
    busy.bob.node.tokens.create({ name: 'till', can: ['invoice'], budget: undefined, expiresAtMs: undefined }).token;

  it("settles with the caller's preimage, which it shows only then, and never takes again", async () => {
    const made = await busy.invoice(busy.bob, { preimage });
    expect([made.paymentHash, made.preimage, (await shown()).preimage]).toEqual([paymentHash, undefined, undefined]);
    expect((await refusal({ preimage })).code).toBe('payment_hash_taken');
    const keysend = busy.call(busy.bob, 'keysend', { nodeId: busy.carol.nodeId, amountMsat: 1_000n, preimage });
    await expect(keysend).rejects.toMatchObject({ code: 'preimage_used' });
    expect(await busy.pay(busy.alice, made.invoice)).toBe('succeeded');
    expect((await shown()).preimage).toBe(preimage);
    await busy.archive();
    expect((await refusal({ preimage })).code).toBe('payment_hash_taken');
  });

  it('takes no preimage of a payment that the node has made', async () => {
    await busy.call(busy.bob, 'keysend', { nodeId: busy.carol.nodeId, amountMsat: 1_000n, preimage });
    await busy.mesh.runFor(1_000);
    expect((await refusal({ preimage })).code).toBe('preimage_used');
    await busy.archive();
    expect((await refusal({ preimage })).code).toBe('preimage_used');
  });

  it('takes neither preimage nor hash of an AMP part that was sent or received', async () => {
    await busy.call(busy.bob, 'keysend', { nodeId: busy.carol.nodeId, amountMsat: 1_000n, amp: true });
    await busy.mesh.runFor(1_000);
    const part = (await busy.call(busy.carol, 'invoices', {})).invoices[0]!.htlcs![0]!;
    for (const node of [busy.bob, busy.carol]) {
      const used = { code: 'preimage_used' };
      await expect(busy.invoice(node, { preimage: part.preimage })).rejects.toMatchObject(used);
      const hold = busy.call(node, 'holdinvoice', { amountMsat: 1_000n, paymentHash: part.paymentHash });
      await expect(hold).rejects.toMatchObject(used);
    }
  });

  it("has the caller's hints and delta, also for a hold invoice", async () => {
    const { alice, bob, carol } = busy;
    const terms = { routeHints: [`${alice.nodeId}:7x8x9:1000:20:144+${carol.nodeId}`], finalCltvDelta: 90 };
    for (const { invoice } of [await busy.invoice(bob, terms), await busy.call(bob, 'holdinvoice', terms)]) {
      const { routeHints, minFinalCltvExpiryDelta } = decodeInvoice(invoice);
      expect(minFinalCltvExpiryDelta).toBe(90);
      expect(routeHints).toMatchObject([
        [
          { nodeId: bytesOf(alice.nodeId), feeBaseMsat: 1_000, feeProportionalMillionths: 20, cltvExpiryDelta: 144 },
          { nodeId: bytesOf(carol.nodeId) },
        ],
      ]);
      expect(formatScid(routeHints[0]![0]!.shortChannelId)).toBe('7x8x9');
    }
    await expect(nodeApi(bob.node).invoice(terms, till())).rejects.toThrow(/naming a channel/);
    const accepts = (delta: number): boolean => invoiceTerms.finalCltvDelta.safeParse(delta).success;
    expect([MIN_FINAL_CLTV_EXPIRY_DELTA - 1, MIN_FINAL_CLTV_EXPIRY_DELTA].map(accepts)).toEqual([false, true]);
  });

  it('stays readable with the most hints, and names what is wrong with its terms', async () => {
    const hop = `${busy.alice.nodeId}:7x8x9:1:2:3`;
    const hint = (hops: number): string => Array.from({ length: hops }, () => hop).join('+');
    const routeHints = Array.from({ length: MAX_HINTS }, () => hint(MAX_HINT_HOPS));
    const { invoice } = await busy.invoice(busy.bob, { routeHints, description: 'x'.repeat(639) });
    expect(bolt11.safeParse(invoice).success).toBe(true);
    for (const [input, message] of [
      [{ routeHints: [hint(MAX_HINT_HOPS + 1)] }, 'at most 6 hops'],
      [{ routeHints: [hop, ...routeHints] }, 'at most 10 route hints'],
      [{ routeHints: [hop.slice(0, -2)] }, 'expected each hop as'],
      [{ routeHints: [`02${'00'.repeat(32)}:7x8x9:1:2:3`] }, 'the full id of the node'],
      [{ routeHints: [`${hop}00000`] }, 'a CLTV delta from 0 to 65535'],
      [{ routeHints: [hop.replace('7x8x9', '99999999x1x1')] }, 'short channel id'],
      [{ routeHints: [hop], blind: true }, 'either routeHints or blind'],
      [{ amp: true, blind: true }, 'either amp or blind'],
      [{ amp: true, preimage }, 'either amp or preimage'],
    ] as const)
      expect((await refusal(structuredClone(input) as never)).message).toContain(message);
  });

  it('lists its HTLCs while they are held and after they have paid, for a token that reads', async () => {
    const { alice, bob, mesh } = busy;
    const { channelId, shortChannelId } = await busy.call(bob, 'channel', { channel: alice.nodeId });
    const { invoice } = await busy.call(bob, 'holdinvoice', { paymentHash, amountMsat: 5_000n, finalCltvDelta: 50 });
    await mesh.runFor(10_000);
    const acceptHeight = mesh.chain.height;
    await busy.pay(alice, invoice);
    await restart(busy);
    const [held] = (await shown()).htlcs!;
    expect(held).toMatchObject({ channelId, shortChannelId, htlcId: 0n, amountMsat: 5_000n, acceptHeight });
    expect([held!.status, held!.resolvedAt]).toEqual(['accepted', undefined]);
    expect(held!.cltvExpiry).toBeGreaterThanOrEqual(acceptHeight + 50);
    expect(held!.acceptedAt).toBeGreaterThanOrEqual((await shown()).createdAt + 10);
    await busy.call(bob, 'settleinvoice', { paymentHash, preimage });
    await restart(busy);
    const { htlcs, paidAt } = await shown();
    expect(htlcs).toEqual([{ ...held, status: 'settled', resolvedAt: paidAt }]);
    expect((await nodeApi(bob.node).invoices({ paymentHash }, till())).invoices[0]).not.toHaveProperty('htlcs');
  });

  it('lists the HTLC of a keysend, and none for a payment to an earlier version', async () => {
    await busy.call(busy.alice, 'keysend', { nodeId: busy.bob.nodeId, amountMsat: 1_000n, preimage });
    await busy.mesh.runFor(1_000);
    expect((await shown()).htlcs).toMatchObject([{ status: 'settled', amountMsat: 1_000n }]);
    await restart(busy, `UPDATE invoices SET taken_parts = '[[0,"1000"]]'`);
    expect([(await shown()).status, (await shown()).htlcs]).toEqual(['paid', undefined]);
  });
});

it('an invoice with own hints or AMP buys no channel, also when it is renewed', async () => {
  const street = await Street.create();
  const routeHints = [`${street.shop.nodeId}:7x8x9:1:2:3`];
  for (const [terms, reason] of [
    [{ routeHints }, /would replace those that you gave/],
    [{ amp: true }, /one AMP payment/],
  ] as const) {
    const made = await street.mesh.outcome(street.api.invoice({ amountMsat: 50_000_000n, ...terms }));
    expect([made.jit, made.inboundWarning]).toEqual([undefined, expect.stringMatching(reason)]);
    await street.mesh.runFor(120_000);
    const renewed = await street.mesh.outcome(street.api.renewinvoice({ paymentHash: made.paymentHash }));
    expect([renewed.jit, renewed.invoice]).toEqual([undefined, made.invoice]);
  }
});
