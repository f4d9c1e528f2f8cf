// @module-tag long
import { beforeAll, describe, expect, it } from 'vitest';
import { MAX_PAYOUT_TRIES } from '../../../../machines/offer/payout.machine.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { readInvoiceRequest } from '../../../../protocols/offer/invoice-request.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf, balanceOf } from '../../../harness/offers/offer-mesh.ts';

let mesh: Mesh;
/** The shop pays over a hub. The hermit has only a channel that is not announced. */
let shop: MeshNode;
let ann: MeshNode;
let hermit: MeshNode;
const api = (node: MeshNode) => apiOf(mesh, node);
const terms = { amountMsat: 1_000_001n, description: 'cold coffee' };
const shown = async (payoutId: string) => (await api(shop).payouts({ payoutId })).payouts[0];

beforeAll(async () => {
  mesh = await meshOf('sh ha hp?', 'payouts');
  shop = mesh.named('s');
  ann = mesh.named('a');
  hermit = mesh.named('p');
});

describe('a payout', () => {
  it.each([
    ['that names its node', {}, () => ann],
    ['that is blinded and signed', { blinded: true, signed: true }, () => hermit],
  ])('%s is paid once, to the msat', async (_, wish, payee) => {
    const before = [shop, payee()].map(balanceOf);
    const { request = '', payoutId, blinded } = await api(shop).payout({ ...terms, ...wish });
    const { invreqPayerId, signature } = readInvoiceRequest(request);
    expect([hexOf(invreqPayerId) !== shop.nodeId, signature !== undefined]).toEqual([blinded, 'signed' in wish]);
    const invoice = await api(payee()).sendinvoice({ request });
    expect(invoice).toMatchObject({ status: 'paid', receivedMsat: terms.amountMsat, payoutId });
    await mesh.settle();
    const { paymentHash } = invoice;
    expect(await shown(request)).toMatchObject({ status: 'paid', paymentHash, tries: 1 });
    expect(await api(payee()).sendinvoice({ request })).toMatchObject({ paymentHash, alreadyPaid: true });
    await expect(api(mesh.named('h')).sendinvoice({ request })).rejects.toThrow(
      'another invoice for this request is paid',
    );
    await expect(api(shop).cancelpayout({ payoutId })).rejects.toMatchObject({ code: 'payout_paid' });
    const { feeMsat } = await api(shop).payment({ paymentHash });
    expect([shop, payee()].map(balanceOf)).toEqual([
      before[0]! - terms.amountMsat - feeMsat,
      before[1]! + terms.amountMsat,
    ]);
  });

  it('pays one of those who ask at the same time', async () => {
    const { request = '' } = await api(shop).payout(terms);
    const calls = [ann, mesh.named('h'), hermit].map(({ node }) => nodeApi(node).sendinvoice({ request }));
    const results = await mesh.outcome(Promise.allSettled(calls));
    await mesh.settle();
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected', 'rejected']);
    expect(await shown(request)).toMatchObject({ status: 'paid', tries: 1 });
  });

  it('is open again after a payment has failed, but not for ever', async () => {
    const { request = '', payoutId } = await api(shop).payout({ ...terms, maxFeeMsat: 0n });
    await expect(api(ann).sendinvoice({ request })).rejects.toThrow('the payment has failed');
    const { status, problem, paymentHash = '' } = (await shown(payoutId))!;
    expect([status, problem]).toEqual(['open', expect.stringContaining('fee')]);
    // The invoice holds the code, with which a reader on either node could take the money.
    expect(await api(shop).payment({ paymentHash })).not.toHaveProperty('invoice');
    expect((await api(ann).invoices({ paymentHash })).invoices[0]).not.toHaveProperty('invoice');
    for (let tries = 1; tries < MAX_PAYOUT_TRIES; tries++)
      await expect(api(ann).sendinvoice({ request })).rejects.toThrow('the payment has failed');
    await expect(api(ann).sendinvoice({ request })).rejects.toThrow('no longer available');
    expect(await shown(payoutId)).toMatchObject({ status: 'canceled', tries: MAX_PAYOUT_TRIES });
  });

  it('is not paid once it is canceled or has expired', async () => {
    const canceled = await api(shop).payout(terms);
    const expired = await api(shop).payout({ ...terms, expirySeconds: 5 });
    await api(shop).cancelpayout({ payoutId: canceled.payoutId });
    await expect(api(ann).sendinvoice({ request: canceled.request! })).rejects.toThrow('no longer available');
    await mesh.runFor(8_000);
    await expect(api(ann).sendinvoice({ request: expired.request! })).rejects.toMatchObject({ code: 'bolt12_expired' });
    expect(await shown(expired.payoutId)).toMatchObject({ status: 'expired', tries: 0 });
  });

  it('keeps to the budget of its token, and shows its code to no other', async () => {
    const make = (name: string, can: ('pay' | 'read')[]) => {
      const budget = can.includes('pay') ? ({ amountMsat: 1_500_000n, per: 'day' } as const) : undefined;
      return shop.node.tokens.create({ name, can, budget, expiresAtMs: undefined }).token;
    };
    const [maker, other, reader] = [make('maker', ['pay']), make('other', ['pay']), make('reader', ['read'])];
    const [first, second] = [await api(shop).payout(terms, maker), await api(shop).payout(terms, maker)];
    const { payoutId } = second;
    expect((await api(shop).payouts({ payoutId }, reader)).payouts[0]).not.toHaveProperty('request');
    expect((await api(shop).payouts({}, other)).total).toBe(0);
    await expect(api(shop).cancelpayout({ payoutId }, other)).rejects.toMatchObject({ code: 'payout_unknown' });
    await api(ann).sendinvoice({ request: first.request! });
    await expect(api(ann).sendinvoice({ request: second.request! })).rejects.toThrow('the payment has failed');
    expect(await shown(payoutId)).toMatchObject({ status: 'open', problem: expect.stringContaining('budget') });
    await expect(api(shop).payout(terms, maker)).rejects.toMatchObject({ code: 'budget_exceeded' });
    expect(mesh.problems).toEqual([]);
  });
});
