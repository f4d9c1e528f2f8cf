/** A whole node claims links of a server that the test plays. */
// @module-tag long
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Hangup } from '../../../../src/common/hangup.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import type { Input, NodeApi } from '../../../../src/features/all/contract.ts';
import { clientApi } from '../../../../src/features/lnurl/client/api.ts';
import type { Fields, LnurlWeb, Query } from '../../../../src/features/lnurl/client/web.ts';
import { AddressError } from '../../../../src/lightning/payments/addresses/errors.ts';
import { Street } from '../../../harness/liquidity/shop.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf } from '../../../harness/offers/offer-mesh.ts';

const SECRET = '3fc3645b439ce8e7';
const LINK = `lnurlw://shop.test/withdraw/${SECRET}`;
const OK = { status: 'OK' };

let mesh: Mesh;
let shop: MeshNode;
let ann: MeshNode;
let client: Pick<NodeApi, 'claim'>;
let terms: Fields | Error;
let onInvoice: (invoice: string) => Promise<Fields>;
let sent: Query[];
let visits: number;

const web: LnurlWeb = {
  async open() {
    if (terms instanceof Error) throw terms;
    const usual = { tag: 'withdrawRequest', callback: 'https://shop.test/cb', k1: `visit ${++visits}` };
    return {
      fields: { ...usual, minWithdrawable: 1_000, maxWithdrawable: 21_000, defaultDescription: 'Gift', ...terms },
      callback: () => (query) => (sent.push(query), onInvoice(query['pr']!)),
    };
  },
  submit: () => expect.unreachable(),
};
const pay = async (invoice: string): Promise<Fields> => (await shop.node.payments.pay({ invoice }), OK);
const refusal = (): AddressError => new AddressError('address_refused', 'shop.test refuses, and says: "spent"');
const begin = (input: Partial<Input<'claim'>> = {}, hangup?: Hangup) =>
  client.claim({ link: LINK, waitSeconds: 5, ...input }, undefined, hangup);
const claim = (input: Partial<Input<'claim'>> = {}) => mesh.outcome(begin(input));
const invoices = () => apiOf(mesh, ann).invoices({});

beforeAll(async () => {
  mesh = await meshOf('sa', 'claims');
  [shop, ann] = [mesh.named('s'), mesh.named('a')];
});
beforeEach(() => {
  client = clientApi(ann.node, { lnurlWeb: web });
  [terms, onInvoice, sent, visits] = [{}, pay, [], 0];
});

describe('a claim', () => {
  it('takes all that the link offers, or the amount named', async () => {
    const paid = { status: 'paid', host: 'shop.test', offeredMsat: 21_000n, description: 'Gift' };
    expect(await claim()).toMatchObject({ ...paid, receivedMsat: 21_000n });
    expect(await claim({ amountMsat: 2_000n })).toMatchObject({ ...paid, receivedMsat: 2_000n });
    expect(sent.map(({ k1 }) => k1)).toEqual(['visit 1', 'visit 2']);
  });

  it.each<Fields>([
    { minWithdrawable: '1000', maxWithdrawable: '3000' },
    { minWithdrawable: null, maxWithdrawable: 3000.7, defaultDescription: null, k1: 5 },
    { minWithdrawable: 0, maxWithdrawable: '3000.0', defaultDescription: '🎁'.repeat(500) },
  ])('reads terms as servers write them (%#)', async (written) => {
    terms = written;
    expect(await claim()).toMatchObject({ status: 'paid', receivedMsat: 3_000n });
  });

  it.each([
    ['withdraw\u001b[2J', 'withdraw\ufffd[2J'],
    [`Voucher ${SECRET.toUpperCase()}`, 'Withdraw link of shop.test'],
    ['Again at LNURL1DP68GURN8GHJ7', 'Withdraw link of shop.test'],
    [`Zap from npub1${'q'.repeat(58)} to a@b.example: Hi`, 'Withdraw link of shop.test'],
    ['Ticket thesecretofthecallback', 'Withdraw link of shop.test'],
  ])('stores the description %j as %j', async (defaultDescription, description) => {
    terms = { defaultDescription, k1: 'thesecretofthecallback' };
    expect(await claim()).toMatchObject({ description });
  });

  it.each<[Fields, Partial<Input<'claim'>>, string, string]>([
    [{ minWithdrawable: 0, maxWithdrawable: 0 }, {}, 'claim_empty', 'nothing to pay'],
    [{ maxWithdrawable: -100 }, {}, 'claim_empty', 'nothing to pay'],
    [{}, { amountMsat: 21_001n }, 'claim_out_of_range', '1 sat to 21 sat'],
    [{}, { amountMsat: 999n }, 'claim_out_of_range', '1 sat to 21 sat'],
    [{ maxWithdrawable: 1e30 }, {}, 'claim_partial', 'the rest would then be lost'],
    [{ maxWithdrawable: 9e8 }, { amountMsat: 800_000_000n }, 'claim_unreceivable', 'cannot be paid'],
    [{ minWithdrawable: 9e8, maxWithdrawable: 9e8 }, {}, 'claim_unreceivable', 'the link is unused'],
    [{ tag: 'payRequest' }, {}, 'address_unusable', '`runnel pay`'],
    [{ maxWithdrawable: 'much' }, {}, 'address_bad_answer', 'not an LNURL-withdraw response'],
  ])('makes no invoice for unfit terms (%#)', async (written, input, code, message) => {
    terms = written;
    const { total } = await invoices();
    await expect(claim(input)).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
    expect([(await invoices()).total, sent]).toEqual([total, []]);
  });

  it('never fetches a login link', async () => {
    await expect(claim({ link: 'lnurlw://shop.test/?tag=login&k1=00' })).rejects.toThrow('`runnel login`');
    expect(visits).toBe(0);
  });

  it('is canceled by a refusal', async () => {
    onInvoice = () => Promise.reject(refusal());
    await expect(claim()).rejects.toMatchObject({ code: 'address_refused' });
    expect((await invoices()).invoices.find(({ invoice }) => invoice === sent[0]?.['pr'])?.status).toBe('canceled');
  });

  it('ends with the payment, whatever the server responds, and if it never does', async () => {
    onInvoice = (invoice) => pay(invoice).then(() => new Promise<never>(() => {}));
    expect(await claim()).toMatchObject({ status: 'paid' });
    onInvoice = (invoice) =>
      pay(invoice).then(() => shop.node.tasks.sleep(2_000).then(() => Promise.reject(refusal())));
    expect(await claim()).toMatchObject({ status: 'paid' });
  });

  it('keeps its invoice open if the callback is unanswered, and a repeat sends the same one', async () => {
    onInvoice = () => Promise.reject(new AddressError('address_unreachable', 'shop.test does not answer: timed out'));
    const { paymentHash, ...first } = await claim();
    expect(first).toMatchObject({ status: 'open', problem: 'shop.test does not answer: timed out' });
    await expect(claim({ amountMsat: 2_000n })).rejects.toMatchObject({ code: 'claim_under_way' });
    onInvoice = () => Promise.reject(refusal());
    expect(await claim()).toMatchObject({ paymentHash, status: 'open', problem: refusal().message });
    onInvoice = pay;
    expect(await claim()).toMatchObject({ paymentHash, status: 'paid' });
    expect(sent).toEqual([1, 2, 3].map((visit) => ({ k1: `visit ${visit}`, pr: first.invoice })));
  });

  it('of a spent link says if this node has got the money', async () => {
    const { paymentHash } = await claim();
    terms = refusal();
    const told = {
      code: 'address_refused',
      hint: expect.stringContaining('already claimed'),
      details: { paymentHash },
    };
    await expect(claim()).rejects.toMatchObject(told);
  });

  it('uses the link once for two calls at once, and not for a caller who has gone', async () => {
    const outcomes = await mesh.outcome(Promise.allSettled([begin(), begin()]));
    expect(outcomes).toMatchObject([{ value: { status: 'paid' } }, { reason: { code: 'claim_under_way' } }]);
    const hangup = new Hangup();
    hangup.announce();
    await expect(mesh.outcome(begin({}, hangup))).rejects.toMatchObject({ code: 'request_abandoned' });
    expect(sent).toHaveLength(1);
  });

  it('takes what the node can receive of a balance that the server keeps', async () => {
    terms = { maxWithdrawable: 9e8, balanceCheck: 'https://shop.test/balance' };
    const { maxMsat } = await apiOf(mesh, ann).receivable({});
    expect(await claim()).toMatchObject({ status: 'paid', receivedMsat: maxMsat, offeredMsat: 900_000_000n });
  });
});

it('a node without channels buys one with the claim', async () => {
  const street = await Street.create();
  terms = { maxWithdrawable: 100_000_000 };
  onInvoice = async (invoice) => (await street.customer.node.payments.pay({ invoice }), OK);
  client = clientApi(street.shop.node, { lnurlWeb: web });
  const { status, paidMsat, liquidityFeeMsat, jit } = await street.mesh.outcome(begin({ waitSeconds: 60 }));
  expect([status, paidMsat, liquidityFeeMsat]).toEqual(['paid', 100_000_000n, jit!.priceMsat]);
});
