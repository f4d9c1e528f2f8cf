// @module-tag long
import { parseBip21 } from '@getalby/lightning-tools';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { AddressResolver } from '../../../../src/adapters/lightning-address/address-resolver.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { terminalQr } from '../../../../src/common/terminal-qr.ts';
import { startMesh, type MeshWith } from '../../../../src/devnet/testing/testing.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { answerTo, startResolver } from '../../../harness/addresses/servers.ts';
import { shopZones } from '../../../harness/addresses/signed-zones.ts';
import { scanTerminal } from '../../../harness/qr.ts';

let mesh: MeshWith<'ann' | 'shop' | 'lonely'>;

beforeAll(async () => {
  mesh = await startMesh({
    seed: 'receive',
    rates: { sources: ['fixed:100000usd'] },
    nodes: ['ann', 'shop', 'lonely'],
    channels: [['ann', 'shop']],
  });
});
afterAll(() => mesh.stop());

describe('receive', () => {
  it('gives a code that another library reads', async () => {
    const description = "Tom's ☕ &amount=9 #1 + 100%";
    const { uri, address, invoice, offer } = await mesh.shop.receive({ amountMsat: 21_000_000n, description });
    const read = parseBip21(scanTerminal(terminalQr(uri))!);
    expect(read).toMatchObject({ address, amountSats: 21_000, message: description, lightning: invoice, lno: offer });
  });

  it.each(['toString', 'toUpperCase'] as const)('is paid in each of its ways (%s)', async (form) => {
    const { ann, shop } = mesh;
    // A description may quote other codes, which are not the ones to pay.
    const description = `(${(await shop.invoice()).invoice}) (${(await shop.offer()).offer})`;
    const { uri, address, paymentHash, offer } = await shop.receive({ amountMsat: 21_000_000n, description });
    const link = uri[form]();
    expect(await ann.decode({ invoice: link })).toMatchObject({ paymentHash });
    expect(await ann.pay({ invoice: link })).toMatchObject({ status: 'succeeded', paymentHash });
    const { invoice } = await ann.fetchinvoice({ offer: link });
    expect(await ann.pay({ invoice })).toMatchObject({ status: 'succeeded', amountMsat: 21_000_000n });
    expect((await shop.offers({ offerId: offer })).offers).toMatchObject([{ status: 'used' }]);
    await ann.withdraw({ address: link, amountSat: 21_000n });
    await mesh.mine(1);
    expect((await shop.utxos()).utxos).toContainEqual(expect.objectContaining({ address, amountSat: 21_000n }));
  });

  it.each([
    [undefined, ''],
    [1_001n, 'amount=0.00000002&'],
    [1_000_000_000_000n, 'amount=10&'],
  ])('writes %s msat as "%s"', async (amountMsat, text) => {
    const { uri, address, invoice } = await mesh.shop.receive({ amountMsat, withoutOffer: true });
    expect(uri).toBe(`bitcoin:${address}?${text}lightning=${invoice}`);
  });

  it('converts a price once, and lets the offer expire with that rate', async () => {
    const { uri, price, offer } = await mesh.shop.receive({ price: '2.50usd' });
    expect([parseBip21(uri)?.amountSats, price?.amount]).toEqual([2_500, '2.50']);
    const [made] = (await mesh.shop.offers({ offerId: offer })).offers;
    expect(made?.amountMsat).toBe(2_500_000n);
    expect(made!.expiresAt! - made!.createdAt).toBeOneOf([900, 901]);
  });

  it('works on a node without channels, and says what is missing', async () => {
    expect(await mesh.lonely.receive({ amountMsat: 1_000_000n })).toMatchObject({
      uri: expect.not.stringContaining('lno='),
      offerProblem: expect.stringContaining('needs a channel peer'),
      inboundWarning: expect.any(String),
    });
  });
});

describe('dnsrecord', () => {
  it('prints a record that the reader of BIP 353 resolves to a payable offer', async () => {
    const address = `${'long'.repeat(15)}@shop.test`;
    const { record, offerId } = await mesh.shop.dnsrecord({ address });
    const [, name = '', quoted = ''] = /^(\S+)\. 3600 IN TXT "(.*)"$/.exec(record)!;
    const strings = quoted.split('" "');
    expect(strings.map(({ length }) => length)).toEqual([255, expect.any(Number)]);
    const data = Buffer.concat(strings.flatMap((text) => [Buffer.of(text.length), Buffer.from(text)]));
    const { root, shop, chain } = shopZones();
    const records = [...chain, ...shop.signed(name, 'TXT', [data])];
    const { port, close } = await startResolver((question) => answerTo(question, records));
    onTestFinished(close);
    const resolver = { type: 'ipv4', host: '127.0.0.1', port } as const;
    const reader = new AddressResolver({ resolver, trustAnchors: [root.anchor], privateHosts: [], clock: systemClock });
    const { offer } = (await reader.resolve(`₿${address}`, {})) as { offer: string };
    expect(await mesh.ann.pay({ invoice: offer, amountMsat: 5_000n })).toMatchObject({ status: 'succeeded', offerId });
  });

  it('keeps its offer until that is disabled, and takes none that a token has planted', async () => {
    const { shop } = mesh;
    const { token } = await shop.createtoken({ can: ['invoice'] });
    const planted = await createClient({ url: shop.url, token }).offer({ label: '₿bob@shop.test' });
    const idOf = async (address = 'bob@shop.test') => (await shop.dnsrecord({ address })).offerId;
    const [first, second] = await Promise.all([idOf(), idOf(' ₿Bob@Shop.test')]);
    await mesh.restart(shop);
    expect([second, await idOf()]).toEqual([first, first]);
    const other = await idOf('eve@shop.test');
    await shop.disableoffer({ offerId: first });
    expect([planted.offerId, other, await idOf()]).not.toContain(first);
  });

  it.each(['bob', 'a..b@shop.test', '₿.b@shop.test', `${'a'.repeat(64)}@shop.test`, 'a" b@shop.test'])(
    'refuses %s',
    (address) => expect(mesh.shop.dnsrecord({ address })).rejects.toMatchObject({ code: 'invalid_request' }),
  );
});
