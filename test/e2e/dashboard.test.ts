/**
 * A node's dashboard as a person meets it: a real API server before a node whose answers are made up, and headless
 * Chromium.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import { ApiError } from '../../src/api/errors.ts';
import { localTime } from '../../src/common/local-time.ts';
import { systemClock } from '../../src/common/runtime/clock.ts';
import type { ApiServer } from '../../src/daemon/http/server.ts';
import { remoteAccess } from '../../src/daemon/run-daemon.ts';
import { contract, type Api, type MethodName, type Output } from '../../src/features/all/contract.ts';
import { exampleOutput, fakeNode, serve, TOKEN, type FakeNode } from '../harness/api/fake-node.ts';
import { describeInBrowser, startBrowser, Visitor, type Look } from '../harness/browser.ts';
import { unfold } from '../harness/mesh-page.ts';

/** What a stranger may call a node, hoping that somebody shows it as it stands. */
const HOSTILE = '<img src=x onerror=alert(1)>\u202e"><script>alert(2)</script>\u0000\n';
const BUILT = join(import.meta.dirname, '../../dist/dashboard/index.html');
const FIRST_VIEW_BYTES = 200_000;
/** A busy machine answers late. */

/** An example's answer with some of it changed, in the form in which it goes over the wire. */
function answer<Name extends MethodName>(
  name: Name,
  change: (example: z.input<(typeof contract)[Name]['output']>) => unknown,
): Output<Name> {
  const example = structuredClone(contract[name].example.output) as z.input<(typeof contract)[Name]['output']>;
  return z.decode(contract[name].output as z.ZodType, change(example)) as Output<Name>;
}

/** The API takes no control characters in the names of shops and routes. */
const HOSTILE_NAME = HOSTILE.replace(/\p{Cc}/gu, '');
const sold = { requests: 4, amountMsat: 1_500n };
const bought = { purchases: 2, amountMsat: 20_000n, feeMsat: 3n, requests: 52, spentMsat: 13_000n, leftMsat: 7_000n };
const today = (): string => localTime(Date.now()).slice(0, 10);

const channelId = contract.channel.example.output.channelId;
const paymentHash = contract.payment.example.output.paymentHash;

/** Every text that comes from others is hostile. */
const hostile: Partial<Api> = {
  pay: async () => ({ ...exampleOutput('pay'), alreadyPaid: true }),
  showtoken: async () => ({ all: true }),
  offers: async () => ({ total: 1, offers: [{ ...exampleOutput('offer'), description: HOSTILE }] }),
  peerbackups: async () =>
    answer('peerbackups', (all) => ({ ...all, copies: all.copies.map((copy) => ({ ...copy, alias: HOSTILE })) })),
  nwcs: async () => ({
    connections: [{ ...exampleOutput('revokenwc'), relays: [{ url: HOSTILE, connected: false, problem: HOSTILE }] }],
  }),
  webhooks: async () => ({ webhooks: [{ ...exampleOutput('deletewebhook'), lastError: HOSTILE }] }),
  getinfo: async () => answer('getinfo', (info) => ({ ...info, alias: HOSTILE })),
  overview: async () =>
    answer('overview', (view) => ({
      ...view,
      alias: HOSTILE,
      liquidity: view.liquidity.map((channel) => ({ ...channel, alias: HOSTILE })),
      alarms: view.alarms.map((alarm) => ({ ...alarm, message: HOSTILE })),
      cover: { ...view.cover, covered: false, text: HOSTILE },
    })),
  towers: async () =>
    answer('towers', ({ cover, towers }) => ({
      cover,
      towers: towers.map((tower) => ({
        ...tower,
        name: HOSTILE,
        state: 'refused',
        problem: HOSTILE,
        lastCheck: { ...tower.lastCheck, passed: false, failure: HOSTILE },
      })),
    })),
  towerguests: async () =>
    answer('towerguests', (tower) => ({
      ...tower,
      invitations: tower.invitations.map((invitation) => ({ ...invitation, name: HOSTILE })),
      ownNodes: tower.ownNodes.map((node) => ({ ...node, alias: HOSTILE, invitation: HOSTILE })),
      breaches: [
        {
          victim: HOSTILE,
          state: 'missed',
          txid: channelId,
          blockHeight: 9,
          amountSat: '5',
          penaltyTxids: [channelId],
        },
      ],
    })),
  channels: async () =>
    answer('channels', ({ channels }) => ({ channels: channels.map((channel) => ({ ...channel, alias: HOSTILE })) })),
  channel: async () =>
    answer('channel', (channel) => ({
      ...channel,
      alias: HOSTILE,
      error: HOSTILE,
      cover: { covered: true, towers: [], text: HOSTILE },
    })),
  graph: async () =>
    answer('graph', ({ nodes, channels }) => ({ nodes: nodes.map((node) => ({ ...node, alias: HOSTILE })), channels })),
  payments: async () =>
    answer('payments', ({ total, payments }) => ({
      total,
      payments: payments.map((payment) => ({ ...payment, description: HOSTILE })),
    })),
  payment: async () => answer('payment', (payment) => ({ ...payment, description: HOSTILE })),
  invoices: async () =>
    answer('invoices', ({ total, invoices }) => ({
      total,
      invoices: invoices.map((invoice) => ({ ...invoice, description: HOSTILE })),
    })),
  streams: async () =>
    answer('streams', ({ streams }) => ({ streams: streams.map((stream) => ({ ...stream, peer: HOSTILE })) })),
  sales: async ({ by }) => {
    const named = { shop: HOSTILE_NAME, route: HOSTILE_NAME, ...sold };
    if (by === undefined) return { total: 1, sales: [{ ...named, time: 1_795_000_500 }] };
    return { total: 1, sales: [], sums: [by === 'day' ? { day: today(), ...sold } : named] };
  },
  purchases: async ({ by }) => {
    const one = { ...exampleOutput('updatepurchase'), url: HOSTILE, host: HOSTILE };
    if (by === undefined) return { total: 1, purchases: [one] };
    return { total: 1, purchases: [], sums: [{ ...(by === 'day' ? { day: today() } : { host: HOSTILE }), ...bought }] };
  },
};

const places: readonly (readonly [hash: string, heading: RegExp])[] = [
  ['#/overview', /img src/],
  ['#/mesh', /^Mesh$/],
  ['#/channels', /^Channels$/],
  [`#/mesh?payment=${paymentHash}&attempt=1&hop=2`, /cannot read$/],
  [`#/channel/${channelId}`, /^Channel with/],
  [`#/channel/${channelId}/at/12`, /^Entry 12$/],
  ['#/payments', /^Payments$/],
  [`#/payment/${paymentHash}`, /^Payment/],
  ['#/invoices', /^Invoices$/],
  ['#/offers', /^Offers$/],
  ['#/wallet', /^On-chain wallet$/],
  ['#/backup', /^Static channel backup$/],
  ['#/income', /^Payments received$/],
  ['#/connections', /^Wallet apps$/],
  ['#/webhooks', /^Webhooks$/],
  ['#/trade', /^Sold by route$/],
  ['#/streams', /^Stream channels$/],
  ['#/charts', /^Statecharts$/],
  ['#/chart/htlc', /^HTLC$/],
];

describeInBrowser("a node's dashboard", () => {
  let browser: Browser;
  let fake: FakeNode;
  let server: ApiServer;
  let visitor: Visitor;

  beforeAll(async () => {
    expect(existsSync(BUILT), `${BUILT} is there: run npm run build before`).toBe(true);
    browser = await startBrowser();
  });
  afterAll(() => browser?.close());

  const link = (): string => `${server.url}/#token=${TOKEN}`;
  const open = async (look: Look = {}, address = link()): Promise<void> => {
    visitor = await Visitor.open(browser, address, look);
  };
  const startNode = async (overrides: Partial<Api>, port = 0): Promise<void> => {
    fake = fakeNode(overrides);
    server = await serve(fake, undefined, port);
  };
  beforeEach(() => startNode(hostile));
  afterEach(async () => {
    await visitor?.leave();
    await server?.close();
    expect(visitor?.offences).toEqual([]);
  });

  it('takes the token out of the address at once, and keeps it for its tab', async () => {
    await open();
    await visitor.seesHeading(/img src/);
    expect(visitor.place).not.toContain('token');
    await visitor.page.reload();
    await visitor.seesHeading(/img src/);
    expect(visitor.page.url()).not.toContain(TOKEN);
    expect(fake.log).not.toContain(TOKEN);
  });

  it('shows how far a node has synced, and the time left', async () => {
    const text = 'reads the chain: block 906000 of 920000 (30%, about 23 min left)';
    await server.close();
    await startNode({ overview: async () => ({ ...exampleOutput('overview'), sync: { text, percent: 30 } }) });
    await open();
    await visitor.sees(`The node ${text}.`);
    expect(await visitor.page.getByRole('progressbar', { name: 'Syncing' }).getAttribute('value')).toBe('30');
  });

  it('shows a shop its invoices over TLS, and nothing else', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'runnel-dashboard-'));
    const remote = { listen: ['127.0.0.1:0'], names: [], certificateFile: undefined, keyFile: undefined };
    await server.close();
    fake = fakeNode();
    server = await serve(fake, undefined, 0, await remoteAccess({ remote, dataDir }, systemClock));
    const { secret } = fake.tokens.create({
      name: 'shop',
      can: ['invoice'],
      budget: undefined,
      expiresAtMs: undefined,
    });
    await open({}, `https://${server.remote?.addresses[0]}/#token=${secret}`);
    await visitor.sees('overview needs a token with the read permission; the token shop has only invoice');
    await visitor.sees('live');
    await visitor.goTo('#/invoices');
    await visitor.sees('coffee');
    // The browser reports each refusal.
    expect(visitor.offences.splice(0).filter((offence) => !offence.includes('403'))).toEqual([]);
    rmSync(dataDir, { recursive: true });
  });

  it('asks for a missing token, and asks again for a malformed or wrong one', async () => {
    await open({}, `${server.url}/`);
    await visitor.fills('Token', 'abc');
    await visitor.clicks('button', 'Open');
    await visitor.sees('expected 64 hex digits');
    await visitor.fills('Token', 'b2'.repeat(32));
    await visitor.clicks('button', 'Open');
    await visitor.sees('refused this token');
    await visitor.fills('Token', TOKEN);
    await visitor.clicks('button', 'Open');
    await visitor.seesHeading(/img src/);
    await visitor.clicks('button', 'Sign out');
    await visitor.sees('enter the token');
  });

  it('shows all that strangers have written as text, and loads nothing from elsewhere', async () => {
    await open();
    for (const [hash, heading] of places) {
      await visitor.goTo(hash);
      await visitor.seesHeading(heading);
      await expect.poll(() => visitor.page.getByText('Loading …').count()).toBe(0);
      expect(await visitor.page.locator('img').count()).toBe(0);
      expect(await visitor.page.evaluate('document.body.innerText')).not.toMatch(/\p{Cf}/u);
    }
    expect(await visitor.page.locator('script').count()).toBe(1);
  });

  it('is small: what its first view fetches fits into 200 kB', async () => {
    await open();
    await visitor.seesHeading(/img src/);
    const sizes = (await visitor.page.evaluate(
      `[...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')].filter(({ name }) => !name.includes('/v1/')).map(({ encodedBodySize }) => encodedBodySize)`,
    )) as number[];
    expect(sizes.length).toBeGreaterThan(3);
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(FIRST_VIEW_BYTES);
  });

  // Axe takes its time: in the dark it checks only the contrast.
  it.each([
    ['light', 'all'],
    ['dark', 'contrast'],
  ] as const)('has nothing for axe to find, %s (%s)', async (theme, rules) => {
    await open({ theme, calm: true });
    for (const [hash, heading] of places) {
      await visitor.goTo(hash);
      await visitor.seesHeading(heading);
      expect(await visitor.accessibilityProblems(rules), hash).toEqual([]);
    }
    await visitor.goTo('#/overview');
    await visitor.clicks('button', 'Send');
    expect(await visitor.accessibilityProblems(rules), 'a dialog').toEqual([]);
    await visitor.press('Escape');
    await visitor.clicks('button', 'Sign out');
    expect(await visitor.accessibilityProblems(rules), 'the form for the token').toEqual([]);
  });

  it('has nothing that is wider than the page, down to 360 pixels', async () => {
    await open();
    for (const [hash, heading] of places) {
      await visitor.goTo(hash);
      await visitor.seesHeading(heading);
      for (const width of [768, 360]) {
        await visitor.page.setViewportSize({ width, height: 800 });
        expect(
          await visitor.page.evaluate('document.documentElement.scrollWidth'),
          `${hash} at ${width}`,
        ).toBeLessThanOrEqual(width);
      }
    }
  });

  it('draws no text of a chart below 11 pixels', async () => {
    await open({ width: 1_440, height: 900 });
    for (const hash of [`#/channel/${channelId}`, '#/chart/htlc', '#/chart/payment']) {
      await visitor.goTo(hash);
      await visitor.page.locator('.chart-scroll .node').first().waitFor();
      expect(await visitor.textsBelow(11), hash).toEqual([]);
    }
  });

  it('goes back and forth, and to any place by its address', async () => {
    await open();
    await visitor.clicks('link', 'Payments');
    await visitor.seesHeading('Payments');
    await visitor.clicks('link', 'Statecharts');
    await visitor.seesHeading('Statecharts');
    await visitor.page.goBack();
    await visitor.seesHeading('Payments');
    await visitor.goTo('#/nowhere');
    await visitor.seesHeading('There is no such page');
    await visitor.page.goto(`${server.url}/#/channel/${channelId}/at/12`);
    await visitor.seesHeading('Entry 12');
  });

  it('shows a channel’s past state at an earlier entry, and its present state after Now', async () => {
    await server.close();
    const why = { text: 'The peer ended the channel.', evidence: [] };
    await startNode({
      showtoken: async () => ({ all: true }),
      channel: async () =>
        answer('channel', (channel) => ({
          ...channel,
          state: 'closed',
          connection: 'offline',
          shortChannelId: '103x1x0',
          fundingConfirmations: 321,
          why,
        })),
      moment: async () => answer('moment', (moment) => ({ ...moment, fundingConfirmations: 7 })),
    });
    await open();
    await visitor.goTo(`#/channel/${channelId}/at/12`);
    await visitor.seesHeading('Entry 12');
    const head = visitor.page.locator('.page-head');
    expect(await head.innerText()).toMatch(/open for payments/);
    await visitor.sees('7 (3 were needed)');
    // It is closed by now: there is nothing to close, nor was it over then.
    expect(await head.getByRole('button', { name: /close/i }).count()).toBe(0);
    expect(await visitor.page.getByText(why.text).count()).toBe(0);
    await visitor.clicks('button', 'Now');
    await visitor.sees(why.text);
    await visitor.sees('321 (3 were needed)');
    await visitor.sees('no limit');
    expect(await head.innerText()).toMatch(/closed/);
  });

  it('is used by keyboard: past the head, into the list of the mesh, and along a chart', async () => {
    await open();
    await visitor.seesHeading(/img src/);
    await visitor.press('Tab', 'Enter');
    expect(await visitor.page.evaluate('document.activeElement.id')).toBe('main');
    await visitor.goTo('#/mesh');
    await unfold(visitor.page, 'Find');
    await visitor.find('option', /this node/).focus();
    await visitor.press('ArrowDown');
    await expect.poll(() => visitor.place).toMatch(/node=0[23]/);
    await visitor.goTo('#/chart/htlc');
    await visitor.find('button', 'No HTLC').focus();
    await visitor.press('ArrowDown');
    await visitor.sees('This node offered the HTLC and has to sign it');
  });

  it('sends one close however often the button is clicked, and shows the node’s refusal', async () => {
    await server.close();
    let finish: () => void = () => {};
    const tries: unknown[] = [];
    await startNode({
      ...hostile,
      close: async (input) => {
        tries.push(input);
        await new Promise<void>((resolve) => (finish = resolve));
        throw new ApiError('refused', 'peer_offline', `the peer is offline ${HOSTILE}`, { hint: 'close it by force' });
      },
    });
    await open();
    await visitor.goTo(`#/channel/${channelId}`);
    await visitor.clicks('button', 'Close …');
    await visitor.sees(/^Local balance, before fees[0-9]/);
    await visitor.clicks('button', 'Close the channel');
    await visitor.sees('Working …');
    await visitor.find('button', 'Working …').click({ force: true });
    await visitor.find('button', 'Working …').click({ force: true });
    finish();
    await visitor.sees('the peer is offline');
    await visitor.sees('close it by force');
    expect(tries).toHaveLength(1);
  });

  it('pays an invoice, with amounts as they were typed', async () => {
    await open();
    await visitor.clicks('button', 'Send');
    await visitor.fills('To', contract.pay.example.input.invoice);
    await visitor.sees('The payee asks for 1 000 sat');
    await visitor.fills('Amount in sat', '1.2345');
    await visitor.clicks('button', 'Review');
    await visitor.sees('expected an amount in sat');
    await visitor.press('Escape');
    await visitor.clicks('button', 'Send');
    expect(await visitor.page.getByText('expected an amount in sat').count()).toBe(0);
    await visitor.fills('To', contract.pay.example.input.invoice);
    await visitor.fills('Amount in sat', '1500.25');
    await visitor.clicks('button', 'Review');
    await visitor.clicks('button', /^Pay at most/);
    await visitor.sees(/sat were paid before, .*Nothing was sent now/);
    expect(fake.calls.filter(({ name }) => name === 'pay')).toMatchObject([{ input: { amountMsat: 1_500_250n } }]);
  });

  it('pays an offer, and repeats its key after a call that has failed', async () => {
    await server.close();
    const offer = { kind: 'offer', networks: ['regtest'], amountMsat: 1_000n, quantityMax: 5n, description: HOSTILE };
    let calls = 0;
    await startNode({
      ...hostile,
      decode: async () =>
        ({ ...offer, expired: false, fallbackAddresses: [], blindedPaths: [], unknownFields: [] }) as never,
      pay: async () => {
        if (++calls === 1) throw new ApiError('unavailable', 'node_stopping', 'the node is stopping');
        return exampleOutput('pay');
      },
    });
    await open();
    await visitor.clicks('button', 'Send');
    await visitor.fills('To', contract.offer.example.output.offer);
    await visitor.fills('Quantity', '3');
    await visitor.fills('Note', 'with milk');
    await visitor.clicks('button', 'Review');
    await visitor.clicks('button', /^Pay at most/);
    await visitor.sees('the node is stopping');
    await visitor.clicks('button', 'Try again');
    await visitor.sees(/paid, for a fee/);
    const [first, second] = fake.calls.filter(({ name }) => name === 'pay').map(({ input }) => input);
    expect(fake.calls.filter(({ name }) => name === 'estimatepayment')).toMatchObject([
      { input: { quantity: 3, payerNote: 'with milk' } },
    ]);
    expect(first).toMatchObject({ maxFeeMsat: 10_000n, idempotencyKey: expect.any(String) });
    expect(second).toEqual(first);
  });

  it('adds up what was sold and bought, by as many routes as there are, and follows both', async () => {
    await server.close();
    let requests = 5;
    await startNode({
      ...hostile,
      sales: async ({ by, limit = 100, offset = 0 }) => {
        if (by === undefined) return { total: 1_000, sales: [] };
        if (by === 'day') return { total: 1, sales: [], sums: [{ day: today(), requests, amountMsat: 1_234_500n }] };
        const sums = Array.from({ length: limit }, (_, index) => ({
          shop: 'quotes',
          route: `/quote/${offset + index + 1}`,
          requests: 1,
          amountMsat: 1n,
        }));
        return { total: 1_000, sales: [], sums };
      },
    });
    await open();
    await visitor.clicks('link', 'Income');
    await visitor.clicks('link', 'Trade');
    await visitor.sees('/quote/10');
    await visitor.clicks('button', 'Smaller');
    await visitor.sees('/quote/20');
    await visitor.sees('11–20 of 1000');
    await visitor.sees(`${today()}: 1\u202f234.5 sat`);
    requests = 6;
    fake.events.publish({ type: 'sale', timeMs: 1, shop: 'quotes', requests: 1, amountMsat: 1n });
    await visitor.sees('6 requests');
    await visitor.page.getByLabel('Period').selectOption('7 days');
    await visitor.seesHeading('Bought in 7 days');
    expect(visitor.place).toBe('#/trade?days=7');
  });

  it('says how to begin where nothing was sold or bought', async () => {
    await server.close();
    const none = { total: 0, sales: [], purchases: [] };
    await startNode({ ...hostile, sales: async () => none, purchases: async () => none });
    await open();
    await visitor.goTo('#/trade');
    await visitor.sees('runnel token create shop --can invoice');
    await visitor.sees('runnel token create agent --can pay');
  });

  it('follows events, says when the connection is lost, and comes back with what is new', async () => {
    await open();
    await visitor.sees('live');
    const asked = (): number => fake.calls.filter(({ name }) => name === 'overview').length;
    await expect.poll(asked).toBeGreaterThan(0);
    const before = asked();
    fake.events.publish({ type: 'block', timeMs: 1, height: 110, hash: 'ab'.repeat(32) });
    await expect.poll(asked).toBeGreaterThan(before);
    const { port } = server;
    await server.close();
    await visitor.sees('The connection is lost');
    await startNode({ ...hostile, overview: async () => exampleOutput('overview') }, port);
    await visitor.seesHeading('alice');
    await visitor.sees('live');
  });
});
