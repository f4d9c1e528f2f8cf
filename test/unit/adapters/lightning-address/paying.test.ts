/** Whole nodes pay what an address leads to, and prove what they paid. */
// @module-tag long
import { beforeAll, describe, expect, it } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { readBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { readOffer, writeOffer } from '../../../../protocols/offer/offer.ts';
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
  mesh = await meshOf('as st', 'addresses');
  [ann, shop] = [mesh.named('a'), mesh.named('s')];
});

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

describe('a request with several ways', () => {
  const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
  const linkOf = (...codes: string[]): string =>
    contract.pay.input.parse({
      invoice: `bitcoin:${ADDRESS}?label=Tea&${codes.map((code) => `${code.startsWith('lno') ? 'lno' : 'lightning'}=${code}`).join('&')}`,
    }).invoice;
  const invoiceOf = async (payee: MeshNode, terms: Input<'invoice'> = {}): Promise<string> =>
    (await api(payee).invoice({ amountMsat: 7_000n, ...terms })).invoice ?? '';
  const offerOf = async (amountMsat?: bigint): Promise<string> =>
    (await api(shop).offer({ description: 'tea', amountMsat })).offer;
  /** With `maxFeeMsat: 0n`, this invoice has no route, since the shop charges for forwarding. */
  const farInvoice = (): Promise<string> => invoiceOf(mesh.named('t'));
  /** Returns what Ann has spent while `act` ran. */
  async function spentBy(act: () => Promise<unknown>): Promise<bigint> {
    const before = balanceOf(ann);
    await act();
    await mesh.settle();
    return before - balanceOf(ann);
  }

  it("is paid by its offer, for the invoice's amount, after the payee has rejected the invoice", async () => {
    const { invoice = '', paymentHash } = await api(shop).invoice({ amountMsat: 7_000n });
    await api(shop).cancelinvoice({ paymentHash });
    const payment = await api(ann).pay({ invoice: linkOf(await offerOf(), invoice) });
    expect(payment).toMatchObject({ status: 'succeeded', amountMsat: 7_000n, invoice: expect.stringMatching(/^lni1/) });
    expect(await api(ann).payment({ paymentHash })).toMatchObject({ status: 'failed' });
  });

  it('is not paid again once its first way works, also after a restart and by the invoice alone', async () => {
    const invoice = await farInvoice();
    const link = linkOf(invoice, await offerOf());
    const { paymentHash, status } = await api(ann).pay({ invoice: link, maxFeeMsat: 0n });
    expect(status).toBe('succeeded');
    ann.crash();
    await mesh.settle();
    const spentMsat = await spentBy(async () => {
      expect(await api(ann).pay({ invoice: link })).toMatchObject({ paymentHash, alreadyPaid: true });
      await expect(api(ann).pay({ invoice })).rejects.toMatchObject({ code: 'already_paid', details: { paymentHash } });
      await expect(api(ann).estimatepayment({ invoice: link })).rejects.toMatchObject({ code: 'already_paid' });
      await expect(api(ann).pay({ invoice: link }, { id: 7 } as Token)).rejects.toMatchObject({ code: 'already_paid' });
    });
    expect(spentMsat).toBe(0n);
  });

  it('is paid once if the invoice of an estimate is paid first, or if two calls race', async () => {
    const [estimated, raced] = [
      linkOf(await farInvoice(), await offerOf()),
      linkOf(await farInvoice(), await offerOf()),
    ];
    const { pay } = payApi(ann.node);
    const spentMsat = await spentBy(async () => {
      const { invoice, hasOtherWays } = await api(ann).estimatepayment({ invoice: estimated, maxFeeMsat: 0n });
      expect([invoice.slice(0, 4), hasOtherWays]).toEqual(['lni1', undefined]);
      await paid(mesh, ann, { invoice });
      expect(await api(ann).pay({ invoice: estimated })).toMatchObject({ alreadyPaid: true });
      const call = () => pay({ invoice: raced, maxFeeMsat: 0n }, undefined);
      const first = call();
      await mesh.until('the first way has failed', () =>
        ann.node.payments
          .listPayments({})
          .payments.some((payment) => payment.status === 'failed' && raced.includes(payment.invoice ?? '-')),
      );
      await mesh.outcome(Promise.allSettled([first, call()]));
    });
    expect(spentMsat).toBe(14_000n);
  });

  it('tries no other way while an HTLC is in flight, after the timeout, with a key, or after a restart', async () => {
    const { invoice = '', paymentHash } = await api(shop).holdinvoice({ amountMsat: 7_000n });
    const input = { invoice: linkOf(invoice, await offerOf()), timeoutSeconds: 4 };
    const spentMsat = await spentBy(async () => {
      expect(await api(ann).pay({ ...input, idempotencyKey: 'tea' })).toMatchObject({
        paymentHash,
        status: 'inFlight',
      });
      ann.crash();
      ann.start();
      await mesh.until('Ann is back', () => ann.isUp);
      expect(await api(ann).pay({ ...input, idempotencyKey: 'tea' })).toMatchObject({
        paymentHash,
        status: 'inFlight',
      });
      await expect(api(ann).pay(input)).rejects.toMatchObject({ code: 'payment_in_flight' });
      await api(shop).settleinvoice({ paymentHash });
    });
    expect(spentMsat).toBe(7_000n);
  });

  it('is reported as in flight, and not as failed, if the time ends during its first way', async () => {
    const { invoice = '', paymentHash } = await api(shop).holdinvoice({ amountMsat: 7_000n });
    const payment = await api(ann).pay({ invoice: linkOf(invoice, await offerOf()), timeoutSeconds: 4 });
    expect(payment).toMatchObject({ paymentHash, status: 'inFlight' });
    expect(await spentBy(() => api(shop).settleinvoice({ paymentHash }))).toBe(7_000n);
  });

  it('leaves time for the next way if an offer gets no response, and pays once for a key', async () => {
    const silent = writeOffer({
      ...readOffer(await offerOf()),
      offerPaths: undefined,
      offerIssuerId: bytesOf(mesh.named('t').nodeId),
    });
    const input = { invoice: linkOf(silent, await offerOf()), amountMsat: 3_000n, idempotencyKey: 'tip' };
    const spentMsat = await spentBy(async () => {
      expect(await api(ann).pay(input)).toMatchObject({ status: 'succeeded' });
      expect(await api(ann).pay(input)).toMatchObject({ alreadyPaid: true });
    });
    expect(spentMsat).toBe(3_000n);
  });

  it('is paid no other amount than the first way or the caller names, and the failure names each way', async () => {
    const dearer = await invoiceOf(shop, { amountMsat: 8_000n });
    const invoice = linkOf(await farInvoice(), dearer, await offerOf(9_000n), 'lnurl1dp68gurn8ghj7');
    const spentMsat = await spentBy(async () => {
      const { status, failure } = await api(ann).pay({ invoice, maxFeeMsat: 0n });
      expect(status).toBe('failed');
      expect(failure?.message).toMatch(
        /\(1\) the invoice: .*\(2\) the invoice: .*8 sat.*\(3\) the offer: .*\(4\) the LNURL: .*resolver.*\(5\) the bitcoin address: .*withdraw/,
      );
      const typo = { invoice: linkOf(await invoiceOf(shop), await offerOf()), amountMsat: 70_000n };
      await expect(api(ann).pay(typo)).rejects.toMatchObject({ code: 'amount_not_asked' });
      const expired = await invoiceOf(shop, { amountMsat: undefined, expirySeconds: 1 });
      await mesh.runFor(2_000);
      await expect(api(ann).pay({ invoice: linkOf(expired, await offerOf(9_000n)) })).rejects.toThrow(
        /expired.*the offer: it is tried only if you specify the amount/,
      );
    });
    expect(spentMsat).toBe(0n);
  });

  it("goes on from an address's offer to its web server", async () => {
    const { offer, offerId } = await api(shop).offer({ description: 'tips' });
    await api(shop).disableoffer({ offerId });
    const invoice = await invoiceOf(shop);
    const resolve: Addresses['resolve'] = async (_, __, ways) => {
      ways?.add({ name: 'the web server', find: async () => ({ invoice }) });
      return { offer, bip353Name: BOB };
    };
    expect(await payAddress(resolve, { amountMsat: 7_000n })).toMatchObject({ status: 'succeeded', invoice });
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
