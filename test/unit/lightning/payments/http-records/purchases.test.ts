import { afterEach, describe, expect, it, vi } from 'vitest';
import { purchasesApi } from '../../../../../src/api/answers/trade/purchases-api.ts';
import { EventHub, type NodeEvent } from '../../../../../src/api/events.ts';
import type { Token } from '../../../../../src/api/tokens/token.ts';
import type { Input } from '../../../../../src/features/all/contract.ts';
import { periodsMs } from '../../../../../src/lightning/payments/budgets/budget.ts';
import type { PurchaseTerms } from '../../../../../src/lightning/payments/http-records/purchases.ts';
import { someParts } from '../../../../harness/api/some-parts.ts';
import { FakeNet, finish, quietly, run, type FakeNode } from '../../../../harness/payments/fixtures.ts';

const CHALLENGE = 'L402 macaroon="AgEE", invoice="lnbcrt1…"';

let net: FakeNet;
let alice: FakeNode;
let bob: FakeNode;
afterEach(() => finish(net));

function start(localMsat = 100_000_000n): void {
  net = new FakeNet();
  net.open('alice', 'bob', localMsat, 100_000_000n);
  net.boot();
  [alice, bob] = [net.node('alice'), net.node('bob')];
}

const token = (name: string, ...can: Token['can']): Token =>
  alice.tokens.create({
    name,
    can,
    budget: can.includes('pay') ? { amountMsat: 50_000_000n, per: 'day' } : undefined,
    expiresAtMs: undefined,
  }).token;

function invoice(amountMsat: bigint): string {
  quietly(bob.hub.createInvoice({ amountMsat }));
  run(net);
  return bob.hub.listInvoices({ limit: 1 }).invoices[0]!.invoice!;
}

/** Pays for a URL, and resolves with how the request ended, once nothing more happens. */
async function buy(
  text: string,
  terms: Partial<PurchaseTerms> = {},
  payer?: Token,
): Promise<PromiseSettledResult<unknown>> {
  const purchase = { url: 'https://api.example/quote', challenge: CHALLENGE, ...terms };
  const request = Promise.allSettled([alice.hub.pay({ invoice: text, maxFeeMsat: 0n, purchase }, payer?.id)]);
  await net.settle();
  return (await request)[0];
}

const heard: NodeEvent[] = [];
function api() {
  const events = new EventHub();
  heard.length = 0;
  events.subscribe((event) => heard.push(event));
  return purchasesApi(someParts({ payments: alice.hub, options: { clock: net.clock, events } }));
}
const list = (input: Input<'purchases'> = {}, caller?: Token) => api().purchases(input, caller);

describe('a purchase', () => {
  it('is kept with its payment, without the secrets of its URL', async () => {
    start();
    await buy(invoice(10_000n), { url: 'https://me:word@API.example:443/quote?key=secret#part' });
    const { purchases, total } = await list();
    expect(total).toBe(1);
    expect(purchases).toMatchObject([
      {
        url: 'https://api.example/quote',
        host: 'api.example',
        status: 'succeeded',
        amountMsat: 10_000n,
        feeMsat: 0n,
        requests: 0,
        leftMsat: 10_000n,
        closed: false,
        challenge: CHALLENGE,
        preimage: expect.stringMatching(/^[0-9a-f]{64}$/),
      },
    ]);
    expect(JSON.stringify(alice.database.all('SELECT * FROM purchases'), (_, value) => String(value))).not.toMatch(
      /word|secret|part/,
    );
  });

  it('is there after a crash, whether its payment had ended or not', async () => {
    start();
    const text = invoice(10_000n);
    const purchase = { url: 'https://api.example/quote', challenge: CHALLENGE };
    quietly(alice.hub.pay({ invoice: text, purchase }));
    run(net, 1);
    alice.restart();
    expect((await list({ unspent: true })).purchases).toMatchObject([{ status: 'inFlight', challenge: CHALLENGE }]);
    run(net);
    expect((await list()).purchases).toMatchObject([{ status: 'succeeded', amountMsat: 10_000n }]);
  });

  it('stays as it is if its invoice is paid again, with other terms or without', async () => {
    start();
    const text = invoice(10_000n);
    await buy(text);
    expect(await buy(text, { url: 'https://other.example/', perDayMsat: 0n })).toMatchObject({
      value: { status: 'succeeded' },
    });
    const again = alice.hub.pay({ invoice: text });
    await net.settle();
    expect(await again).toMatchObject({ status: 'succeeded' });
    expect(await list()).toMatchObject({ total: 1, purchases: [{ host: 'api.example', challenge: CHALLENGE }] });
  });

  it('is taken up again when a person pays the invoice after it had failed', async () => {
    start(5_000n);
    const agent = token('agent', 'pay');
    const text = invoice(10_000n);
    await buy(text, {}, agent);
    expect((await list()).purchases).toMatchObject([{ status: 'failed', leftMsat: 0n }]);
    quietly(bob.hub.pay({ invoice: await invoiceOf(alice, 50_000n) }));
    run(net);
    quietly(alice.hub.pay({ invoice: text }));
    run(net);
    expect((await list({}, agent)).purchases).toMatchObject([
      { status: 'succeeded', leftMsat: 10_000n, challenge: CHALLENGE, tokenId: agent.id },
    ]);
  });

  it('shows its secrets only to the token that made it, and to the one that may do all', async () => {
    start();
    const [one, other, reader] = [token('one', 'pay'), token('other', 'pay'), token('reader', 'read')];
    await buy(invoice(10_000n), {}, one);
    expect((await list({}, one)).purchases).toMatchObject([{ challenge: CHALLENGE }]);
    expect((await list()).purchases).toMatchObject([{ challenge: CHALLENGE }]);
    expect(await list({}, other)).toMatchObject({ total: 0, purchases: [] });
    const [seen] = (await list({}, reader)).purchases;
    expect(seen).toMatchObject({ url: 'https://api.example/quote' });
    expect([seen?.challenge, seen?.preimage]).toEqual([undefined, undefined]);
  });
});

async function invoiceOf(node: FakeNode, amountMsat: bigint): Promise<string> {
  const made = node.hub.createInvoice({ amountMsat });
  await net.settle();
  return (await made).invoice!;
}

describe('what is left of a purchase', () => {
  it('is what its payer last noted, in whatever order the notes arrive', async () => {
    start();
    const one = token('one', 'pay');
    await buy(invoice(10_000n), {}, one);
    const { paymentHash } = (await list()).purchases[0]!;
    const { updatepurchase } = api();
    const later = { paymentHash, requests: 3, spentMsat: 750n, leftMsat: 9_250n };
    await updatepurchase(later, one);
    expect(heard).toMatchObject([{ type: 'purchase', tokenId: one.id, requests: 3, leftMsat: 9_250n }]);
    await updatepurchase({ ...later, requests: 2, spentMsat: 500n, leftMsat: 9_500n }, one);
    expect((await list()).purchases).toMatchObject([{ requests: 3, spentMsat: 750n, leftMsat: 9_250n }]);
    await updatepurchase({ ...later, leftMsat: 99_250n, closed: true });
    expect((await list()).purchases).toMatchObject([{ leftMsat: 10_000n, closed: true }]);
    expect((await list({ unspent: true })).total).toBe(0);
    const other = token('other', 'pay');
    await expect(updatepurchase(later, other)).rejects.toMatchObject({ code: 'purchase_unknown', kind: 'notFound' });
  });
});

describe('the sums', () => {
  it('add up what succeeded, by host, URL and day', async () => {
    start();
    const firstDay = net.clock.now();
    await buy(invoice(10_000n));
    await buy(invoice(20_000n), { url: 'https://api.example/forecast' });
    net.clock.advance(periodsMs.day);
    await buy(invoice(5_000n), { url: 'https://other.example/quote' });
    await buy(invoice(200_000_000n));
    const { sums, total } = await list({ by: 'host' });
    expect(total).toBe(2);
    expect(sums).toMatchObject([
      { host: 'api.example', purchases: 2, amountMsat: 30_000n, feeMsat: 0n, leftMsat: 30_000n },
      { host: 'other.example', purchases: 1, amountMsat: 5_000n },
    ]);
    expect((await list({ by: 'route' })).sums?.map(({ url }) => url)).toEqual([
      'https://api.example/forecast',
      'https://api.example/quote',
      'https://other.example/quote',
    ]);
    const days = (await list({ by: 'day' })).sums;
    expect(days?.map(({ amountMsat }) => amountMsat)).toEqual([5_000n, 30_000n]);
    const { year, month, day } = Object.fromEntries(
      new Intl.DateTimeFormat('en', { year: 'numeric', month: '2-digit', day: '2-digit' })
        .formatToParts(firstDay)
        .map(({ type, value }) => [type, value]),
    );
    expect(days?.[1]?.day).toBe(`${year}-${month}-${day}`);
    const page = await list({ by: 'route', limit: 2 });
    const rest = await list({ by: 'route', limit: 2, cursor: page.next });
    expect([...(page.sums ?? []), ...(rest.sums ?? [])]).toHaveLength(3);
    expect(rest.next).toBeUndefined();
  });

  it('of which something is left are found without reading the others', () => {
    start();
    const reads = [vi.spyOn(alice.database, 'get'), vi.spyOn(alice.database, 'all')];
    alice.hub.purchases.list({ isUnspent: true, host: 'api.example', tokenId: 1 });
    const queries = reads.flatMap(({ mock }) => mock.calls);
    for (const read of reads) read.mockRestore();
    expect(queries).toHaveLength(2);
    for (const [sql, ...parameters] of queries) {
      const [plan] = alice.database.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, ...parameters);
      expect(plan?.detail).toMatch(/INDEX purchases_unspent \(host=\?\)/);
    }
  });
});
