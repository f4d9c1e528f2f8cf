import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { salesApi } from '../../../../../src/api/answers/trade/purchases-api.ts';
import { EventHub, type NodeEvent } from '../../../../../src/api/events.ts';
import { systemClock } from '../../../../../src/common/runtime/clock.ts';
import type { Database } from '../../../../../src/common/storage/database.ts';
import type { Input } from '../../../../../src/features/all/contract.ts';
import { Sales } from '../../../../../src/lightning/payments/http-records/sales.ts';
import { someParts } from '../../../../harness/api/some-parts.ts';

const QUARTER = 15;
/** A whole quarter of an hour, in minutes. */
const START = 29_916_660;

let database: Database;
let heard: NodeEvent[];
let api: ReturnType<typeof salesApi>;
beforeEach(() => {
  database = openDatabase({ path: ':memory:' });
  const events = new EventHub();
  heard = [];
  events.subscribe((event) => heard.push(event));
  api = salesApi(someParts({ sales: new Sales(database), options: { clock: systemClock, events } }));
});
afterEach(() => database.close());

let sequence = 0;
const report = (rows: Input<'reportsales'>['rows'], terms: Partial<Input<'reportsales'>> = {}) =>
  api.reportsales({ shop: 'quotes', sequence: ++sequence, rows, ...terms });
const row = (route: string, minute: number, requests: number, msat: bigint) => ({ route, minute, requests, msat });

describe('a report of sales', () => {
  it('counts once, however often it comes', async () => {
    const rows = [row('GET /quote', START, 2, 500n)];
    expect(await report(rows, { sequence: 7 })).toEqual({ counted: true });
    expect(await report(rows, { sequence: 7 })).toEqual({ counted: false });
    expect(await report(rows, { sequence: 6 })).toEqual({ counted: false });
    expect(await report(rows, { sequence: 1, source: 'a second server' })).toEqual({ counted: true });
    expect(await report(rows, { sequence: 1, shop: 'other' })).toEqual({ counted: true });
    expect((await api.sales({ shop: 'quotes' })).sales).toMatchObject([{ requests: 4, amountMsat: 1_000n }]);
    expect(heard).toMatchObject([
      { type: 'sale', shop: 'quotes', requests: 2, amountMsat: 500n },
      { type: 'sale', shop: 'quotes' },
      { type: 'sale', shop: 'other' },
    ]);
  });

  it('is refused if more was sold than there is', async () => {
    const all = 2_100_000_000_000_000_000n;
    await report([row('GET /quote', START, 1, all)]);
    await expect(report([row('GET /quote', START, 1, 1n)])).rejects.toMatchObject({ code: 'amount_invalid' });
    expect((await api.sales({ by: 'shop' })).sums).toEqual([{ shop: 'quotes', requests: 1, amountMsat: all }]);
  });

  it('may name any number of routes, of which a shop has at most a thousand and one', async () => {
    for (const start of [0, 600]) {
      await report(Array.from({ length: 600 }, (_, index) => row(`/${start + index}`, START, 1, 1n)));
    }
    const { total, sums } = await api.sales({ by: 'route' });
    expect(total).toBe(1_001);
    expect(sums?.[0]).toMatchObject({ route: 'other routes', requests: 200 });
  });
});

describe('the list of sales', () => {
  it('has a line for each route and quarter of an hour, newest first, page by page', async () => {
    await report([
      row('GET /quote', START + 1, 1, 250n),
      row('GET /quote', START + 14, 2, 500n),
      row('GET /radio', START + 14, 1, 9n),
      row('GET /quote', START + QUARTER, 4, 1_000n),
    ]);
    const first = await api.sales({ limit: 2 });
    const rest = await api.sales({ limit: 2, cursor: first.next });
    expect([first.total, rest.next]).toEqual([3, undefined]);
    const time = START * 60;
    expect([...first.sales, ...rest.sales]).toEqual([
      { shop: 'quotes', route: 'GET /quote', time: time + QUARTER * 60, requests: 4, amountMsat: 1_000n },
      { shop: 'quotes', route: 'GET /radio', time, requests: 1, amountMsat: 9n },
      { shop: 'quotes', route: 'GET /quote', time, requests: 3, amountMsat: 750n },
    ]);
    expect((await api.sales({ since: (time + 1) * 1_000 })).total).toBe(1);
  });

  it('adds up by route, shop and day', async () => {
    const day = 24 * 60;
    await report([row('GET /quote', START, 1, 250n), row('GET /quote', START + day, 1, 250n)]);
    await report([row('GET /quote', START, 5, 100n), row('GET /radio', START, 1, 900n)], { shop: 'music' });
    expect((await api.sales({ by: 'route' })).sums).toEqual([
      { shop: 'music', route: 'GET /radio', requests: 1, amountMsat: 900n },
      { shop: 'quotes', route: 'GET /quote', requests: 2, amountMsat: 500n },
      { shop: 'music', route: 'GET /quote', requests: 5, amountMsat: 100n },
    ]);
    expect((await api.sales({ by: 'shop' })).sums).toEqual([
      { shop: 'music', requests: 6, amountMsat: 1_000n },
      { shop: 'quotes', requests: 2, amountMsat: 500n },
    ]);
    expect((await api.sales({ by: 'day', shop: 'quotes' })).sums).toMatchObject([
      { requests: 1, amountMsat: 250n },
      { requests: 1, amountMsat: 250n },
    ]);
    expect(await api.sales({ by: 'shop', offset: 5 })).toEqual({ total: 2, sales: [], sums: [] });
    expect(await api.sales({ by: 'day', until: 0 })).toEqual({ total: 0, sales: [], sums: [] });
  });
});
