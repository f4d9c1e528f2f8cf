/** Whole nodes keep and show what comes with a payment: an LNURL's success action, and a keysend's message. */
// @module-tag long
import { createCipheriv } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { payApi } from '../../../../../src/api/answers/payments/pay-api.ts';
import type { Mesh } from '../../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../../src/devnet/testing/simulated/node.ts';
import { UNPAID_KEPT } from '../../../../../src/lightning/payments/addresses/success-actions.ts';
import { someParts } from '../../../../harness/api/some-parts.ts';
import { render } from '../../../../harness/cli/render.ts';
import { meshOf } from '../../../../harness/messages/message-mesh.ts';
import { apiOf, paid } from '../../../../harness/offers/offer-mesh.ts';

const amountMsat = 5_000n;
let mesh: Mesh;
let ann: MeshNode;
let shop: MeshNode;
const api = (node: MeshNode) => apiOf(mesh, node);

beforeAll(async () => {
  mesh = await meshOf('as', 'messages');
  [ann, shop] = [mesh.named('a'), mesh.named('s')];
});

describe('a success action', () => {
  const address = { invoice: 'bob@shop.test', amountMsat };
  /** Returns Ann's node, for which every address leads to this invoice and action. */
  const finding = (invoice: string, action: object) => {
    const resolve = async () => ({ invoice, successAction: JSON.stringify(action) });
    return { ...ann.node, options: { ...ann.node.options, addresses: { resolve } } };
  };
  const iv = Buffer.alloc(16, 7);
  function aes(key: Uint8Array) {
    const cipher = createCipheriv('aes-256-cbc', key, iv);
    const ciphertext = Buffer.concat([cipher.update('PIN 4711 ☕'), cipher.final()]).toString('base64');
    return { tag: 'aes', description: 'Your code', ciphertext, iv: iv.toString('base64') };
  }
  const preimageOf = (number: number): Uint8Array => sha256(Uint8Array.of(number));
  const url = 'https://shop.test/pin/k7';
  const cases: [name: string, action: object, shown?: object][] = [
    ['aes', aes(preimageOf(0)), { message: 'Your code', secret: 'PIN 4711 ☕' }],
    ['message', { tag: 'message', message: 'Unlocked\0' }, { message: 'Unlocked\0' }],
    ['url', { tag: 'url', description: 'Your PIN', url }, { message: 'Your PIN', url }],
    ['a script as its url', { tag: 'url', url: 'javascript:alert(1)' }],
    ['another key', aes(preimageOf(99))],
    ['an unknown tag', { tag: 'voucher', code: '17' }],
  ];

  it.each(cases)('with %s is shown after the success, also across a crash', async (name, action, shown) => {
    const preimage = preimageOf(cases.findIndex(([each]) => each === name));
    const { invoice, paymentHash } = await api(shop).holdinvoice({ amountMsat, paymentHash: hexOf(sha256(preimage)) });
    await mesh.outcome(payApi(someParts(finding(invoice, action))).pay(address, undefined));
    await mesh.runFor(1_000);
    expect(await api(ann).payment({ paymentHash })).not.toHaveProperty('successAction');
    ann.crash();
    await api(shop).settleinvoice({ paymentHash, preimage: hexOf(preimage) });
    await mesh.settle();
    const payment = await api(ann).payment({ paymentHash });
    expect(payment.successAction).toEqual(shown ?? { message: JSON.stringify(action) });
    expect((await api(ann).payments({ limit: 1 })).payments).toEqual([payment]);
    expect((await api(ann).feed({ limit: 1 })).events[0]?.data).toEqual(payment);
  });

  it('stays with the invoice of an estimate, as the dashboard pays it, and is printed as text', async () => {
    const { invoice } = await api(shop).invoice({ amountMsat });
    const action = { tag: 'url', description: 'PIN\u001b[2J\nhere', url };
    await mesh.outcome(payApi(someParts(finding(invoice, action))).estimatepayment(address, undefined));
    ann.crash();
    await mesh.settle();
    const payment = await paid(mesh, ann, { invoice });
    expect(render('pay', payment)).toMatch(/payee's message +PIN\ufffd\[2J\ufffdhere\npayee's link +https:\S+k7$/);
    expect(render('payments', { total: 1, payments: [payment] })).toContain(`here ${url}`);
  });

  it("is not added to another payee's payment", async () => {
    const { invoice, paymentHash } = await api(shop).invoice({ amountMsat });
    await paid(mesh, ann, { invoice });
    const paying = payApi(someParts(finding(invoice, { tag: 'url', url }))).pay(address, undefined);
    await expect(mesh.outcome(paying)).rejects.toMatchObject({ code: 'payment_hash_used' });
    expect(await api(ann).payment({ paymentHash })).not.toHaveProperty('successAction');
  });

  it('is deleted after many more only if its invoice was not paid', async () => {
    const { successActions } = ann.node.payments;
    const { invoice } = await api(shop).invoice({ amountMsat });
    await mesh.outcome(payApi(someParts(finding(invoice, { tag: 'url', url }))).pay(address, undefined));
    await mesh.settle();
    const before = await api(ann).payments({});
    const hashes = Array.from({ length: UNPAID_KEPT + 2 }, (_, at) => sha256(Buffer.from(`unpaid ${at}`)));
    for (const hash of hashes) successActions.add(hash, '1');
    expect(hashes.filter((hash) => successActions.get(hash, hash) !== undefined)).toEqual(hashes.slice(2));
    expect(await api(ann).payments({})).toEqual(before);
    expect(before.payments[0]?.successAction?.url).toBe(url);
  });
});

it.each([
  [{ 34_349_334: 'Thanks\n☕', 34_349_336: 'signature', 112_111_100: 'wal_1' }, 'Thanks\n☕'],
  [{ 7_629_169: '{"action":"boost","message":"Great show"}' }, 'Great show'],
  [{ 7_629_169: '{"message":7}', 34_349_334: '\u001b[2J' }, undefined],
])('a keysend payment with the records %o arrives, and shows its message', async (texts, message) => {
  const records = Object.entries(texts).map(([type, text]) => `${type}=${hexOf(Buffer.from(text))}`);
  const { paymentHash } = await api(ann).keysend({ nodeId: shop.nodeId, amountMsat, records });
  await mesh.settle();
  const list = await api(shop).invoices({ paymentHash });
  const [invoice] = list.invoices;
  expect([invoice?.status, invoice?.message, invoice?.records?.length]).toEqual(['paid', message, records.length]);
  expect((await api(shop).feed({ limit: 1 })).events[0]?.data).toEqual({ ...invoice, htlcs: undefined });
  expect(/payer's message +(.*)/.exec(render('invoices', list))?.[1]).toBe(message?.replace('\n', '\ufffd'));
});
