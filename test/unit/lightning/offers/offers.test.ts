// @module-tag long
import { beforeAll, describe, expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { readBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { readOffer } from '../../../../protocols/offer/offer.ts';
import type { NodeEvent } from '../../../../src/api/events.ts';
import { Hangup } from '../../../../src/common/hangup.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf, balanceOf, paid } from '../../../harness/offers/offer-mesh.ts';

let mesh: Mesh;
/** Two payers reach a shop over a hub. The hermit has only a channel that is not announced. */
let ann: MeshNode;
let ben: MeshNode;
let hub: MeshNode;
let shop: MeshNode;
let hermit: MeshNode;
const api = (node: MeshNode) => apiOf(mesh, node);
const coffee = { amountMsat: 1_000_001n, description: 'coffee' };
const shown = async (node: MeshNode, offerId: string) => (await api(node).offers({ offerId })).offers[0];

beforeAll(async () => {
  mesh = await meshOf('ah bh hs hp? l', 'offers');
  ann = mesh.named('a');
  ben = mesh.named('b');
  hub = mesh.named('h');
  shop = mesh.named('s');
  hermit = mesh.named('p');
});

describe('an offer', () => {
  it('is paid again and again, by many and across a restart, and its sums hold to the msat', async () => {
    const before = [ann, ben, hub, shop].map(balanceOf);
    const { offer, offerId, blinded } = await api(shop).offer({ ...coffee, issuer: 'The shop', maxQuantity: 5 });
    expect([blinded, hexOf(readOffer(offer).offerIssuerId!)]).toEqual([false, shop.nodeId]);
    const first = await paid(mesh, ann, { invoice: offer, payerNote: 'with milk' });
    shop.crash();
    await mesh.settle();
    const events: NodeEvent[] = [];
    shop.node.options.events.subscribe((event) => events.push(event));
    const second = await paid(mesh, ann, { invoice: offer, quantity: 3 });
    const third = await paid(mesh, ben, { invoice: offer, amountMsat: 1_500_000n });
    await mesh.settle();

    expect(first).toMatchObject({ status: 'succeeded', offerId, issuer: 'The shop', payerNote: 'with milk' });
    expect(first.payerKey).not.toBe(second.payerKey);
    const sums = { uses: 3, receivedMsat: 5_500_004n };
    expect(await shown(shop, offer)).toMatchObject({ status: 'active', ...sums });
    expect(events.findLast(({ type }) => type === 'offer')).toMatchObject({ offerId, ...sums });
    expect(events).toContainEqual(expect.objectContaining({ type: 'invoice', status: 'paid', offerId, quantity: 3n }));
    const { invoices } = await api(shop).invoices({ offer: offerId.slice(0, 8) });
    expect(invoices.toReversed()).toMatchObject([
      { receivedMsat: 1_000_001n, offerId, payerKey: first.payerKey, payerNote: 'with milk', quantity: 1n },
      { receivedMsat: 3_000_003n, payerKey: second.payerKey, quantity: 3n },
      { receivedMsat: 1_500_000n, payerKey: third.payerKey },
    ]);
    expect([ann, ben, hub, shop].map((node, index) => balanceOf(node) - before[index]!)).toEqual([
      -4_000_004n - first.feeMsat - second.feeMsat,
      -1_500_000n - third.feeMsat,
      first.feeMsat + second.feeMsat + third.feeMsat,
      5_500_004n,
    ]);
  });

  it.each([
    ['of a node that is not announced', () => hermit, {}],
    ['that is blinded on request', () => shop, { blinded: true }],
  ])('%s shows the node neither in its code nor in its invoices', async (_, payee, wish) => {
    const { offer, offerId } = await api(payee()).offer({ ...coffee, ...wish });
    const { status, invoice = '' } = await paid(mesh, ann, { invoice: offer });
    expect(status).toBe('succeeded');
    const { offerPaths = [], offerIssuerId, invoicePaths, invoiceNodeId } = readBolt12Invoice(invoice);
    const named = [offerIssuerId, invoiceNodeId, ...[...offerPaths, ...invoicePaths].map((path) => path.firstNode)];
    expect(offerPaths).toHaveLength(1);
    expect(named.map((id) => hexOf(id as Uint8Array))).not.toContain(payee().nodeId);
    expect(await shown(payee(), offerId)).toMatchObject({ blinded: true, uses: 1 });
  });

  it('that names its node costs a peer no fee', async () => {
    const { offer } = await api(hub).offer(coffee);
    expect(await paid(mesh, ann, { invoice: offer, maxFeeMsat: 0n })).toMatchObject({
      status: 'succeeded',
      feeMsat: 0n,
    });
  });

  it('names a node without channels only on request', async () => {
    const lone = api(mesh.named('l'));
    await expect(lone.offer({})).rejects.toMatchObject({ code: 'cannot_hide' });
    expect(await lone.offer({ public: true })).toMatchObject({ blinded: false });
  });

  it('for single use takes one of two payments that are in flight at once', async () => {
    const { offer, offerId } = await api(shop).offer({ ...coffee, singleUse: true });
    const fetched = [await api(ann).fetchinvoice({ offer }), await api(ben).fetchinvoice({ offer })];
    const payers = [ann, ben];
    await mesh.outcome(Promise.all(fetched.map(({ invoice }, index) => payers[index]!.node.payments.pay({ invoice }))));
    await mesh.settle();
    const { invoices } = await api(shop).invoices({ offer: offerId });
    expect(invoices.map(({ status }) => status).sort()).toEqual(['canceled', 'paid']);
    expect(await shown(shop, offerId)).toMatchObject({ status: 'used', uses: 1, receivedMsat: coffee.amountMsat });
    await expect(api(ann).pay({ invoice: offer })).rejects.toThrow('could be paid once');
  });

  it('that is disabled gives no invoice, and those that it gave cannot be paid', async () => {
    const { offer, offerId } = await api(shop).offer(coffee);
    const { invoice } = await api(ann).fetchinvoice({ offer });
    expect(await api(shop).disableoffer({ offerId })).toMatchObject({ status: 'disabled' });
    expect(await paid(mesh, ann, { invoice })).toMatchObject({ status: 'failed' });
    await expect(api(ann).pay({ invoice: offer })).rejects.toMatchObject({ code: 'request_refused' });
  });

  it('expires, and its invoices with it', async () => {
    const { offer, offerId, expiresAt = 0 } = await api(shop).offer({ ...coffee, expirySeconds: 20 });
    expect((await api(ann).fetchinvoice({ offer })).expiresAt).toBe(expiresAt);
    await mesh.runFor(23_000);
    expect(await shown(shop, offerId)).toMatchObject({ status: 'expired' });
    await expect(api(ann).pay({ invoice: offer })).rejects.toMatchObject({ code: 'bolt12_expired' });
  });

  it('is listed page by page', async () => {
    const { total, offers } = await api(shop).offers({});
    const first = await api(shop).offers({ limit: 2 });
    const rest = await api(shop).offers({ cursor: first.next });
    expect([total > 2, [...first.offers, ...rest.offers]]).toEqual([true, offers]);
    expect((await api(shop).offers({ status: 'disabled' })).total).toBe(1);
  });
});

describe('the payer of an offer', () => {
  it('is told what the offer does not allow, and asks nothing then', async () => {
    const { offer, offerId } = await api(shop).offer({ ...coffee, maxQuantity: 2 });
    const { offer: open } = await api(shop).offer({});
    const codeOf = (input: object, node = ann) =>
      api(node)
        .pay({ invoice: offer, ...input })
        .catch((error: { code: string }) => error.code);
    expect(await codeOf({ quantity: 3 })).toBe('bolt12_bad_quantity');
    expect(await codeOf({ quantity: 2, amountMsat: 2_000_001n })).toBe('bolt12_bad_amount');
    expect(await codeOf({ invoice: open })).toBe('amount_missing');
    expect(await codeOf({}, shop)).toBe('code_own');
    expect((await api(shop).invoices({ offer: offerId })).total).toBe(0);
  });

  it('asks again if the answer is lost, and gets the invoice that was made the first time', async () => {
    const { offer, offerId } = await api(shop).offer(coffee);
    let lost = 0;
    shop.loses = (type) => type === 'onion_message' && ++lost <= 2;
    expect(await paid(mesh, ann, { invoice: offer })).toMatchObject({ status: 'succeeded' });
    expect([lost, (await api(shop).invoices({ offer: offerId })).total]).toEqual([3, 1]);
  });

  it('pays nothing after it has hung up or its time is over', async () => {
    const { offer, offerId } = await api(shop).offer(coffee);
    const hangup = new Hangup();
    const call = nodeApi(ann.node).pay({ invoice: offer }, undefined, hangup);
    hangup.announce();
    await expect(call).rejects.toMatchObject({ code: 'request_abandoned' });
    shop.loses = (type) => type === 'onion_message';
    await expect(api(ann).pay({ invoice: offer, timeoutSeconds: 3 })).rejects.toThrow('has not answered within 3 s');
    shop.loses = () => false;
    await mesh.runFor(10_000);
    expect(await shown(shop, offerId)).toMatchObject({ uses: 0 });
  });

  it('pays once for each idempotency key, also for calls at the same time, and again after a failure', async () => {
    const { offer, offerId } = await api(shop).offer(coffee);
    const input = { invoice: offer, idempotencyKey: 'order 1' };
    expect(await paid(mesh, ann, { ...input, maxFeeMsat: 0n })).toMatchObject({ status: 'failed' });
    const calls = await mesh.outcome(Promise.all([1, 2, 3].map(() => nodeApi(ann.node).pay(input))));
    expect(new Set(calls.map(({ paymentHash }) => paymentHash)).size).toBe(1);
    await mesh.settle();
    expect(await api(ann).pay(input)).toMatchObject({ paymentHash: calls[0]?.paymentHash, alreadyPaid: true });
    await expect(api(ann).pay({ ...input, payerNote: 'other' })).rejects.toMatchObject({
      code: 'idempotency_key_taken',
    });
    expect(await shown(shop, offerId)).toMatchObject({ uses: 1 });
  });

  it('is shown the payment of its key in place of an error, if another call has paid meanwhile', async () => {
    const { offer } = await api(shop).offer({ ...coffee, singleUse: true });
    const input = { invoice: offer, idempotencyKey: 'order 2' };
    let sent = 0;
    ann.loses = (type) => type === 'onion_message' && ++sent === 1;
    const slow = nodeApi(ann.node).pay(input);
    const { paymentHash } = await paid(mesh, ann, input);
    expect(await mesh.outcome(slow)).toMatchObject({ paymentHash, alreadyPaid: true });
  });

  it('keeps to the budget of its token, which has keys of its own', async () => {
    const { offer, offerId } = await api(shop).offer(coffee);
    const budget = { amountMsat: 1_500_000n, per: 'day' } as const;
    const { token } = ann.node.tokens.create({ name: 'app', can: ['pay'], budget, expiresAtMs: undefined });
    const payment = await paid(mesh, ann, { invoice: offer, idempotencyKey: 'order 1' }, token);
    expect(payment).toMatchObject({ status: 'succeeded', tokenId: token.id });
    await expect(api(ann).pay({ invoice: offer }, token)).rejects.toMatchObject({ code: 'budget_exceeded' });
    await mesh.settle();
    expect([mesh.problems, await shown(shop, offerId)]).toMatchObject([[], { uses: 1 }]);
  });
});
