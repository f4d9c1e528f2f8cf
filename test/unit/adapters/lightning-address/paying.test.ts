/** Whole nodes pay what an address leads to, and prove what they paid. */
import { beforeAll, describe, expect, it } from 'vitest';
import { readBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { payApi } from '../../../../src/api/answers/payments/pay-api.ts';
import type { Token } from '../../../../src/api/tokens/token.ts';
import { Hangup } from '../../../../src/common/hangup.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { contract, type Input } from '../../../../src/features/all/contract.ts';
import type { Addresses, Resolved } from '../../../../src/lightning/payments/addresses/addresses.ts';
import { someParts } from '../../../harness/api/some-parts.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf, balanceOf, paid } from '../../../harness/offers/offer-mesh.ts';

const BOB = { name: 'bob', domain: 'shop.test' };

let mesh: Mesh;
let ann: MeshNode;
let shop: MeshNode;
const api = (node: MeshNode) => apiOf(mesh, node);

beforeAll(async () => {
  mesh = await meshOf('as', 'addresses');
  [ann, shop] = [mesh.named('a'), mesh.named('s')];
}, 60_000);

/** Ann pays an address, whose look-up is `resolve`. */
async function payAddress(resolve: Addresses['resolve'], input: Partial<Input<'pay'>>, hangup?: Hangup) {
  const { pay } = payApi(someParts({ ...ann.node, options: { ...ann.node.options, addresses: { resolve } } }));
  const { paymentHash } = await mesh.outcome(pay({ invoice: 'bob@shop.test', ...input }, undefined, hangup));
  await mesh.settle();
  return api(ann).payment({ paymentHash });
}

describe('an address', () => {
  it('of BIP 353 is paid through its offer, and the payee learns the name', async () => {
    const { offer } = await api(shop).offer({ description: 'tips' });
    const before = balanceOf(shop);
    const payment = await payAddress(async () => ({ offer, bip353Name: BOB }), {
      amountMsat: 21_001n,
      payerNote: 'Hi',
    });
    expect(payment).toMatchObject({ status: 'succeeded', amountMsat: 21_001n, payerNote: 'Hi' });
    expect(readBolt12Invoice(payment.invoice!).invreqBip353Name).toEqual(BOB);
    expect(balanceOf(shop) - before).toBe(21_001n);
  });

  it('is not paid a price that the payer has not seen', async () => {
    const { offer } = await api(shop).offer({ description: 'tips', amountMsat: 50_000_000n });
    await expect(payAddress(async () => ({ offer, bip353Name: BOB }), {})).rejects.toThrow('asks for 50\u202f000 sat');
  });

  it('of LNURL-pay is paid once for one idempotency key, and not after the caller hung up', async () => {
    const { invoice } = await api(shop).invoice({ amountMsat: 5_000n });
    let lookUps = 0;
    const resolve = async (): Promise<Resolved> => (lookUps++, { invoice: invoice! });
    const before = balanceOf(shop);
    const hangup = new Hangup();
    hangup.announce();
    await expect(payAddress(resolve, { amountMsat: 5_000n }, hangup)).rejects.toThrow('has disconnected');
    expect(balanceOf(shop)).toBe(before);
    const input = { amountMsat: 5_000n, payerNote: 'Hi', idempotencyKey: 'order 1' };
    await payAddress(resolve, input);
    await payAddress(resolve, input);
    expect([lookUps, balanceOf(shop) - before]).toEqual([2, 5_000n]);
  });

  it('of LNURL-pay does not pass an earlier payment off as its own', async () => {
    const { invoice = '' } = await api(shop).invoice({ amountMsat: 5_000n });
    await paid(mesh, ann, { invoice });
    await expect(payAddress(async () => ({ invoice }), { amountMsat: 5_000n })).rejects.toMatchObject({
      code: 'payment_hash_used',
    });
  });

  it('needs a resolver', async () => {
    await expect(api(ann).pay({ invoice: 'bob@shop.test' }, undefined)).rejects.toThrow('addresses.resolver');
  });
});

describe('a payer proof', () => {
  let paymentHash: string;
  /** The shop checks what Ann has made. */
  const proven = async (terms: { show?: string; note?: string }, hash = paymentHash, caller?: Token) => {
    const { proof } = await api(ann).payerproof(
      contract.payerproof.input.parse({ paymentHash: hash, ...terms }),
      caller,
    );
    return api(shop).decode({ invoice: proof }, undefined);
  };

  beforeAll(async () => {
    const { offer } = await api(shop).offer({ description: 'coffee', amountMsat: 3_000n, issuer: 'The shop' });
    ({ paymentHash } = await paid(mesh, ann, { invoice: offer, payerNote: 'with milk' }));
    ann.crash();
    await mesh.settle();
  });

  it('is made after a restart, and shows what was chosen', async () => {
    const usual = await proven({ note: 'For Carol' });
    expect(usual).toMatchObject({
      payee: shop.nodeId,
      amountMsat: 3_000n,
      issuer: 'The shop',
      proof: { note: 'For Carol' },
    });
    expect(usual).not.toHaveProperty('payerNote');
    const least = await proven({ show: 'Note, quantity' });
    expect(least).toMatchObject({ payerNote: 'with milk', networks: ['regtest'], paymentHash });
    expect(['amountMsat', 'description', 'issuer', 'createdAt'].filter((name) => name in least)).toEqual([]);
    expect(await proven({ show: 'all' })).toMatchObject({ proof: { hiddenFields: 0 } });
  });

  it("is refused for an invoice of BOLT 11, for another node's request, and to another's token", async () => {
    const plain = await paid(mesh, ann, { invoice: (await api(shop).invoice({ amountMsat: 1_000n })).invoice! });
    await expect(proven({}, plain.paymentHash)).rejects.toThrow('it was not made for an offer');
    await expect(proven({}, paymentHash, { id: 7 } as Token)).rejects.toMatchObject({ code: 'payment_unknown' });
    const { payerproof } = payApi(someParts({ payments: ann.node.payments, options: shop.node.options }));
    await expect(payerproof({ paymentHash }, undefined)).rejects.toThrow('another node requested its invoice');
  });
});
