/** An owner runs a node from its dashboard. The nodes are whole ones, in this process. */
import { readFileSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { formatMsat } from '../../src/common/amounts.ts';
import { startMesh } from '../../src/devnet/testing/testing.ts';
import { createClient } from '../../src/sdk/client/client.ts';
import { describeInBrowser, startBrowser, Visitor, type Look } from '../harness/browser.ts';
import { albyApp } from '../harness/nwc/apps.ts';
import { expectSound, scans, submits } from '../harness/owner.ts';
import { startReceiver, status } from '../harness/webhook-receiver.ts';

const PHONE: Look = { width: 390, height: 844, theme: 'dark' };

const start = () =>
  startMesh({
    seed: 'owner',
    date: 'today',
    nodes: ['alice', 'bob', 'carol', 'dave'],
    channels: [
      ['alice', 'bob', 1_000_000n],
      ['bob', 'carol', 1_000_000n],
    ],
    rates: { sources: ['fixed:100000usd'] },
  });

describeInBrowser('an owner at the dashboard', () => {
  let browser: Browser;
  let mesh: Awaited<ReturnType<typeof start>>;
  let visitor: Visitor;

  beforeAll(async () => void ([browser, mesh] = await Promise.all([startBrowser(), start()])));
  afterAll(async () => {
    await browser?.close();
    await mesh?.stop();
  });
  afterEach(async () => {
    await visitor.leave();
    expect(visitor.offences).toEqual([]);
  });

  const open = async ({ url, token }: { url: string; token: string }, view: string, look?: Look): Promise<void> => {
    visitor = await Visitor.open(browser, `${url}/#token=${token}&to=/${view}`, look);
  };
  const shown = (what: string): Promise<string> => visitor.find('textbox', `The ${what}`).inputValue();

  it('is led from an empty node to its first payment', async () => {
    const { dave, bob } = mesh;
    await dave.withdraw({ address: (await bob.newaddress()).address, all: true });
    await mesh.mine(1);
    await open(dave, 'overview');
    await visitor.seesHeading('Next step: deposit bitcoin');
    await expectSound(visitor);
    await visitor.clicks('button', 'Deposit');
    await visitor.clicks('button', 'Use a Taproot address');
    await visitor.sees('Use a native segwit address');
    await bob.withdraw({ address: await scans(visitor), amountSat: 900_000n });
    await mesh.mine(1);

    await visitor.seesHeading('Next step: open a channel');
    await submits(visitor, 'Open channel', { Node: (await bob.getinfo()).nodeId, 'Capacity in sat': '500 000' });
    await visitor.clicks('button', /^Open for 500.\d{3} sat$/);
    await visitor.sees(/^The channel with .+ is being opened/);
    await visitor.seesHeading('Next step: wait for the channel');
    await mesh.mine(6);

    const downloading = visitor.page.waitForEvent('download');
    await visitor.clicks('button', 'Download the backup');
    const backup = readFileSync(await (await downloading).path(), 'utf8');
    expect((await dave.verifybackup({ backup })).channels).toMatchObject([{ capacitySat: 500_000n }]);

    await visitor.seesHeading('Next step: get inbound liquidity');
    await submits(visitor, 'Receive', { Amount: '1000' });
    await visitor.sees('this invoice cannot be paid yet, since the node can receive nothing');
    const invoice = await scans(visitor);
    await visitor.clicks('button', 'Done');
    await visitor.goTo('#/backup');
    await visitor.sees('It has every Lightning channel');
    await bob.open({ nodeId: (await dave.getinfo()).nodeId, amountSat: 200_000n });
    await mesh.mine(6);
    await visitor.sees('It lacks 1 channel');
    await visitor.find('row', /^bob current/).waitFor();
    await visitor.clicks('button', 'Download the backup');

    await visitor.goTo('#/overview');
    await visitor.seesHeading('Next step: receive a payment');
    await bob.pay({ invoice });
    await visitor.find('heading', /^Next step/).waitFor({ state: 'detached' });
  });

  it('is paid a price in dollars on a phone, over Lightning and on chain', async () => {
    await open(mesh.alice, 'overview', PHONE);
    await visitor.page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await submits(visitor, 'Receive', { Description: 'Coffee', Amount: '$2.50' });
    await visitor.sees('$ stands for several currencies');
    await visitor.sees('In sat, or a price such as 2.50usd.');
    await visitor.fills('Amount', '12.500');
    await visitor.sees(/12\.500 is read as 12\.5 sat/);
    await visitor.fills('Amount', '2.50usd');
    await visitor.press('Enter');
    const invoice = await scans(visitor);
    await visitor.sees(/^2\.50 USD, at/);
    await visitor.clicks('button', /^Copy$/);
    await visitor.sees('Copied');
    expect(`lightning:${await visitor.page.evaluate('navigator.clipboard.readText()')}`).toBe(invoice.toLowerCase());
    await expectSound(visitor);
    expect(await mesh.carol.pay({ invoice })).toMatchObject({ status: 'succeeded', amountMsat: 2_500_000n });
    await visitor.sees('✓ Paid');
    await visitor.clicks('button', 'Done');
    const row = await visitor.find('link', /^Received Coffee \+2.500 sat/).boundingBox();
    expect(row!.y + row!.height).toBeLessThan(PHONE.height!);

    await visitor.clicks('button', 'Receive');
    await visitor.fills('Amount', '20 USD');
    await visitor.clicks('checkbox', /on chain/);
    await visitor.clicks('button', 'Create invoice');
    const uri = await scans(visitor);
    expect(uri).toMatch(/^bitcoin:bcrt1\w+\?amount=0\.0002&.*lightning=lnbcrt/i);
    await mesh.carol.withdraw({ address: uri, amountSat: 20_000n });
    await mesh.mine(1);
    await visitor.sees('20 000 sat have arrived on chain');
  });

  it('makes an AMP invoice, counts its payments, and shows their HTLCs', async () => {
    await open(mesh.alice, 'invoices');
    await visitor.clicks('button', 'Receive');
    await visitor.fills('Amount', '300');
    await visitor.page.getByText('Advanced').click();
    await visitor.clicks('checkbox', /AMP/);
    await visitor.fills('Route hints', 'bob');
    await visitor.fills('Final CLTV delta', '60');
    await expectSound(visitor);
    await visitor.clicks('button', 'Create invoice');
    const invoice = await scans(visitor);
    await mesh.carol.pay({ invoice, amp: true });
    await visitor.sees('Payments so far: 1');
    await visitor.clicks('button', 'Done');
    await visitor
      .find('row', /AMP payment/)
      .getByRole('button', { name: 'HTLCs' })
      .click();
    await visitor.find('row', /^\d+x\d+x\d+ \d+ 300 sat \d+ settled$/).waitFor();
    await expectSound(visitor);
  });

  it('makes an offer, sees it paid, and disables it', async () => {
    await open(mesh.alice, 'offers');
    await submits(visitor, 'New offer', { Amount: '700', Description: 'Tips' });
    const invoice = await scans(visitor);
    await visitor.clicks('button', 'Done');
    await mesh.carol.pay({ invoice });
    await visitor.find('row', /^Tips 700 sat 1 700/).waitFor();
    await visitor.clicks('button', 'Disable …');
    await visitor.clicks('button', /^Disable$/);
    await visitor.find('row', /^Tips.*disabled/).waitFor();
  });

  it('gives a program a token and an app a connection, and revokes both', async () => {
    const revokes = async (secret: string): Promise<void> => {
      await visitor.clicks('button', 'Done');
      await visitor.clicks('button', 'Revoke …');
      await expect.poll(() => visitor.page.locator('input[readonly]').count()).toBe(0);
      expect(
        await visitor.page.evaluate('JSON.stringify([localStorage, sessionStorage, document.body.innerHTML])'),
      ).not.toContain(secret);
      await visitor.clicks('button', /^Revoke$/);
      await visitor.sees(/^No (tokens|wallet apps) yet/);
    };
    await open(mesh.alice, 'tokens');
    await submits(visitor, 'New token', { Name: 'shop' });
    const token = await shown('token');
    const shop = createClient({ url: mesh.alice.url, token });
    expect((await shop.showtoken()).token).toMatchObject({ name: 'shop', can: ['invoice'] });
    await revokes(token);
    await expect(shop.showtoken()).rejects.toMatchObject({ kind: 'unauthorized' });

    await visitor.clicks('link', 'Wallet apps');
    await visitor.clicks('button', 'Connect an app');
    await visitor.fills('Name', 'phone');
    await visitor.clicks('checkbox', /^pay/);
    await visitor.fills('Budget in sat', '10000');
    await visitor.page.getByLabel('Period').selectOption('a day');
    await expectSound(visitor);
    await visitor.clicks('button', 'Create connection');
    await visitor.sees('Anyone who has it can spend 10 000 sat a day');
    const uri = await scans(visitor);
    expect(await albyApp(uri).getBudget()).toMatchObject({ total_budget: 10_000_000, renewal_period: 'daily' });
    await revokes(new URL(uri).searchParams.get('secret')!);
  });

  it('makes, tests, replays and deletes a webhook', async () => {
    const receiver = await startReceiver();
    await mesh.bob.pay({ invoice: (await mesh.carol.invoice({ amountMsat: 9_000n })).invoice });
    await open(mesh.carol, 'webhooks');
    await submits(visitor, 'New webhook', { URL: receiver.url, Events: 'invoice.paid' });
    const secret = await shown('secret');
    await visitor.clicks('button', 'Done');
    receiver.answer = status(500);
    await visitor.clicks('button', 'Test');
    await visitor.page.getByRole('alert').getByText(/500/).waitFor();
    receiver.answer = status(204);
    await visitor.clicks('button', 'Test');
    await visitor.sees('The receiver responded with status 204');
    await visitor.clicks('button', 'Replay …');
    await visitor.clicks('checkbox', /earlier/);
    await visitor.fills('After the event with the id', '0');
    await visitor.press('Enter');
    await expect.poll(() => receiver.verified(secret).map(({ type }) => type)).toContain('invoice.paid');
    await visitor.clicks('button', 'Delete …');
    await visitor.clicks('button', /^Delete$/);
    await visitor.sees('No webhooks yet');
  });

  it('shows a token that may only read the income of the books, and no action', async () => {
    const { alice, bob, carol } = mesh;
    await alice.pay({ invoice: (await carol.invoice({ amountMsat: 40_000_000n })).invoice });
    await alice.pay({ invoice: (await bob.invoice({ amountMsat: 1_234_567n })).invoice });
    await open({ url: bob.url, token: (await bob.createtoken({ can: ['read'] })).token }, 'income');
    const { sums } = await bob.books();
    for (const [title, kinds] of [
      ['Payments received', /^receipt$/],
      ['Fees earned', /^forwardFee$/],
      ['On-chain costs', /^(open|wallet)Fee$/],
    ] as const) {
      const bookedMsat = sums.reduce(
        (sum, { kind, inMsat, outMsat }) => sum + (kinds.test(kind) ? inMsat + outMsat : 0n),
        0n,
      );
      expect(bookedMsat).toBeGreaterThan(0n);
      const plot = visitor.find('region', title);
      expect(await plot.locator('.sum').textContent()).toBe(formatMsat(bookedMsat));
      expect(await plot.locator('.day-bar').count()).toBeGreaterThan(0);
    }
    await visitor.sees('This token may only read');
    for (const [view, text] of [
      ['overview', 'Can send'],
      ['wallet', 'channel open'],
      ['offers', 'No offers yet'],
      ['webhooks', 'Only the owner has this page'],
    ] as const) {
      await visitor.goTo(`#/${view}`);
      await visitor.sees(text);
      const buttons = await visitor.page.locator('main button:not(.id), [role=alert]').allTextContents();
      // The list of UTXOs only reads.
      expect(buttons, view).toEqual(view === 'wallet' ? ['UTXOs'] : []);
    }
  });
});
