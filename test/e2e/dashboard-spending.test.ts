/** The dashboard spends what its owner has confirmed, once, whatever the payee and the network do. */
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { startInProcess } from '../../src/devnet/testing/in-process/mesh.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import type { Addresses } from '../../src/lightning/payments/addresses/addresses.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { expectSound, losesAnswer, submits } from '../harness/owner.ts';

const HOSTILE = '<img src=x onerror=alert(1)>\u202e';
const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';

type Mesh = Awaited<ReturnType<typeof startInProcess>>['mesh'];

describeInBrowser('spending from the dashboard', () => {
  let browser: Browser;
  let mesh: Mesh;
  let alice: ReturnType<Mesh['node']>;
  let carol: typeof alice;
  let visitor: Visitor;
  /** Every Lightning address leads to this invoice. */
  let served = '';

  beforeAll(async () => {
    const addresses: Addresses = { resolve: async () => ({ invoice: served }) };
    const topology = topologyOf({
      channels: [
        ['alice', 'bob', 1_000_000n],
        ['bob', 'carol', 1_000_000n],
      ],
    });
    ({ mesh } = await startInProcess(topology, {
      seed: 'spending',
      date: 'today',
      adjust: (node) => ({ ...node, addresses }),
    }));
    [alice, carol] = [mesh.node('alice'), mesh.node('carol')];
    browser = await startBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    await mesh?.stop();
  });
  beforeEach(
    async () => void (visitor = await Visitor.open(browser, `${alice.url}/#token=${alice.token}&to=/payments`)),
  );
  afterEach(async () => {
    await visitor.leave();
    expect(visitor.offences).toEqual([]);
  });

  const invoiceOf = async (amountMsat: bigint) => (await carol.invoice({ amountMsat, description: HOSTILE })).invoice;
  const paid = async (): Promise<number> => (await alice.payments({ status: 'succeeded' })).total;

  it('shows the fee first, and takes neither a double click nor a second Enter for consent', async () => {
    const before = await paid();
    const To = `bitcoin:${ADDRESS}?amount=0.0002&lightning=${await invoiceOf(20_000_000n)}`;
    await submits(visitor, 'Send', { To });
    const pay = visitor.find('button', 'Pay at most 20 200 sat');
    await pay.waitFor();
    await visitor.press('Enter');
    await pay.dispatchEvent('click', { detail: 2 });
    await visitor.sees(/^Expected fee3 sat$/);
    await expectSound(visitor);
    expect(await paid()).toBe(before);
    await pay.dblclick();
    await visitor.sees('20 000 sat paid, for a fee of 3 sat');
    await expectSound(visitor);
    await visitor.clicks('button', 'Done');
    await submits(visitor, 'Send', { To });
    await visitor.sees('this node has paid this invoice already');
    expect(await paid()).toBe(before + 1);
  });

  it('shows that payment by name below one balance, and neither commands nor dollars', async () => {
    await visitor.page.setViewportSize({ width: 390, height: 664 });
    await visitor.goTo('#/overview');
    const { channels, onchain } = await alice.balance();
    const sum = await visitor.find('region', 'Balance').locator('.sum').innerText();
    expect(BigInt(sum.replaceAll(/\D/g, ''))).toBe(channels.localMsat / 1_000n + onchain.confirmedSat);
    await visitor.find('link', /^To carol .*including a fee of 3 sat −20.003 sat/).waitFor();
    await visitor.clicks('button', 'Receive');
    await visitor.sees('In sat. If empty, the payer chooses.');
    await visitor.press('Escape');
    expect(await visitor.page.locator('main').innerText()).not.toMatch(/`|runnel |[0-9a-f]{8}…/);
    await submits(visitor, 'Add a tower', { 'Tower URI': 'attic' });
    await visitor
      .find('dialog', 'Add a tower')
      .getByRole('alert')
      .getByText(/expected/)
      .waitFor();
  });

  it('says how it reads 12.500, and names a link that contradicts itself', async () => {
    const To = `bitcoin:${ADDRESS}?amount=0.00002&lightning=${await invoiceOf(20_000_000n)}`;
    await submits(visitor, 'Send', { To, 'Fee limit in sat': '12.500' });
    await visitor.sees(
      'the link contradicts itself: its amount says 2\u202f000 sat, and its invoice says 20\u202f000 sat',
    );
    await visitor.clicks('button', 'Back');
    await visitor.sees('12.500 is read as 12.5 sat');
  });

  it("pays a URI's offer for the amount that was shown, after the payee has rejected its invoice", async () => {
    const { invoice, paymentHash } = await carol.invoice({ amountMsat: 30_000_000n });
    await carol.cancelinvoice({ paymentHash });
    await submits(visitor, 'Send', { To: `bitcoin:?lightning=${invoice}&lno=${(await carol.offer({})).offer}` });
    await visitor.sees('the node tries the other ways');
    await visitor.find('button', 'Pay at most 30 300 sat').dblclick();
    await visitor.sees('30 000 sat paid');
  });

  it('pays a Lightning address what was shown, although it asks for more or replays an invoice', async () => {
    const fields = { To: 'carol@example.com', 'Amount in sat': '1000' };
    const [honest, greedy] = [await invoiceOf(1_000_000n), await invoiceOf(90_000_000n)];
    served = honest;
    await submits(visitor, 'Send', fields);
    await visitor.sees('Total, at most');
    served = greedy;
    await visitor.clicks('button', 'Pay at most 1 010 sat');
    await visitor.sees(/^1.000 sat paid/);
    await visitor.clicks('button', 'Done');
    await submits(visitor, 'Send', fields);
    await visitor.sees('expected the amount of the invoice');
    served = honest;
    await visitor.press('Enter');
    await visitor.sees('the payee has sent an invoice that this node has paid before');
  });

  it('pays an offer once, through a lost answer and a reload', async () => {
    const { offer, offerId } = await carol.offer({ amountMsat: 100_000n, description: 'tea', maxQuantity: 5 });
    await losesAnswer(visitor, '/v1/payments');
    await submits(visitor, 'Send', { To: offer, Quantity: '3', Note: 'with milk' });
    await visitor.clicks('button', 'Pay at most 305 sat');
    await visitor.sees('the funds may have been sent');
    await visitor.page.reload();
    await visitor.clicks('button', 'Send');
    await visitor.clicks('button', 'Try again');
    await visitor.sees(/^300 sat were paid before, .*Nothing was sent now/);
    expect((await carol.invoices({ offer: offerId })).invoices).toMatchObject([
      { status: 'paid', payerNote: 'with milk' },
    ]);
  });

  it('sends a keysend, a funding and the amount of a URI once, although each answer is lost', async () => {
    const [payments, { total }] = [await paid(), await alice.transactions()];
    const atCarol = `#/mesh?node=${(await carol.getinfo()).nodeId}`;
    for (const [place, path, button, fields, confirm, done] of [
      [atCarol, '/v1/payments/keysend', 'Keysend', { 'Amount in sat': '50' }, /^Pay at most 55 sat/, '50 sat paid'],
      [atCarol, '/v1/channels', 'Open channel', { 'Capacity in sat': '100000' }, /^Open for 100/, 'is being opened'],
      [
        '#/payments',
        '/v1/wallet/withdraw',
        'Send',
        { To: `BITCOIN:${ADDRESS.toUpperCase()}?AMOUNT=.0005` },
        /^Send 50/,
        '50 000 sat sent on chain',
      ],
    ] as const) {
      await visitor.goTo(place);
      await losesAnswer(visitor, path);
      await submits(visitor, button, fields);
      await visitor.clicks('button', confirm);
      await visitor.clicks('button', 'Try again');
      await visitor.sees(done);
    }
    expect([await paid(), (await alice.transactions()).total]).toEqual([payments + 1, total + 2]);
  });

  it('keeps to the fee limit if a node on the way raises its fee after the preview', async () => {
    const before = await paid();
    await submits(visitor, 'Send', { To: await invoiceOf(20_000_000n), 'Fee limit in sat': '4' });
    await visitor.sees('Total, at most');
    await mesh.node('bob').setpolicy({ feeBaseMsat: 50_000n });
    // A node takes its old fee for some minutes more.
    await mesh.wait(15 * 60_000);
    await visitor.clicks('button', 'Pay at most 20 004 sat');
    await visitor.sees('the payment failed');
    expect(await paid()).toBe(before);
  });

  it('withdraws no more than was confirmed, although coins arrive and feerates rise', async () => {
    await mesh.mine(1);
    await visitor.goTo('#/wallet');
    await visitor.clicks('button', 'Withdraw');
    await visitor.fills('Bitcoin address', ADDRESS);
    await visitor.clicks('checkbox', /^Send all/);
    await visitor.clicks('button', 'Review');
    const send = visitor.find('button', /on chain$/);
    await send.waitFor();
    await mesh.faucet('alice', 70_000n);
    await send.click();
    await visitor.sees('nothing was sent');
    await visitor.clicks('button', 'Back');
    await visitor.clicks('button', 'Review');
    const outSat = BigInt((await send.innerText()).replaceAll(/\D/g, ''));
    const { feeSat } = await alice.estimatefee({ action: 'withdraw', address: ADDRESS, all: true });
    await mesh.fees({ estimate: '50sat/vB' });
    await send.click();
    await visitor.find('row', /^unconfirmed withdrawal/).waitFor();
    expect((await alice.transactions({ limit: 1 })).transactions).toMatchObject([{ outSat, feeSat }]);
  });

  it('offers to send, open and close on the mesh, with nothing selected', async () => {
    await visitor.goTo('#/mesh');
    await visitor.clicks('button', 'Close a channel');
    const buttons = await visitor.page.locator('.mesh-actions > button').allTextContents();
    expect(buttons).toEqual(['Send', 'Open …', 'Close a channel …']);
    await visitor.sees('this cannot be undone');
    await visitor.clicks('button', 'Close the channel');
    await visitor.sees('Closing the channel with bob');
    await expect.poll(async () => (await alice.channel({ channel: 'bob' })).state).toBe('closing');
  });

  it('shows an unconfirmed deposit beside the balance, and not in it', async () => {
    await visitor.find('link', 'Overview').click();
    const sum = visitor.page.locator('.whole-balance .sum');
    const before = await sum.textContent();
    await mesh.faucet('alice', 900_000n, { confirm: false });
    await mesh.wait(5_000);
    await visitor.page.getByText('more in unconfirmed deposits').waitFor();
    expect(await sum.textContent()).toBe(before);
  });
});
