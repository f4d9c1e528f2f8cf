/** The checks of exchange rates, against sources that lie, stall and fail. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createLogger } from '../../../../src/adapters/process/pino-logger.ts';
import { EXCHANGES } from '../../../../src/adapters/rates/source-text.ts';
import { MAX_ANSWER_BYTES, sourcesOf } from '../../../../src/adapters/rates/sources.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { Alarms } from '../../../../src/common/alarms/alarms.ts';
import type { RateOptions } from '../../../../src/daemon/config/rate-functions.ts';
import { meshRates } from '../../../../src/devnet/testing/mesh-rates.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { Rates } from '../../../../src/lightning/rates/rates.ts';
import { listenFor } from '../../../harness/paywall/listen.ts';
import { FakeTor } from '../../../harness/tor/fake-tor.ts';

const MINUTE_MS = 60_000;
const NOW = 1_795_000_000;

/** `after` lets some minutes pass, and returns the rate of the dollar or the code of the refusal. */
function ratesOf(options: RateOptions) {
  const clock = new VirtualClock(NOW * 1_000);
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  const logger = createLogger({ level: 'error', format: 'json' }, { write() {} });
  const parts = { database, clock, logger, rates: meshRates(options) };
  const rates = new Rates(parts, new Alarms({ logger }), new AbortController().signal);
  const after = (minutes: number): Promise<string> => {
    clock.advance(minutes * MINUTE_MS);
    return rates.get('USD').then(
      ({ rate }) => rate,
      ({ code }: { code: string }) => code,
    );
  };
  return { rates, clock, after };
}

/** Makes a source that gives these answers, one for each question. */
const inTurn =
  (...answers: (number | undefined)[]) =>
  () =>
    answers.shift();

it.each([
  [[100_000, 101_000], 1, '100000.00'],
  [[100_000, 103_000], 1, 'rate_disputed'],
  [[100_000, 100_500, 9_000_000], 1, '100500.00'],
  [[100_000, 100_500, 9], 1, '100000.00'],
  [[100_000, 100_500, 9], 3, 'rate_disputed'],
  [[100_000, undefined, undefined], 1, '100000.00'],
  [[100_000, undefined, undefined], 2, 'rate_unavailable'],
])('the answers %j with min_sources %i give %s', async (answers, minSources, outcome) => {
  expect(await ratesOf({ sources: answers.map((rate) => () => rate), minSources }).after(0)).toBe(outcome);
});

it('bounds hold for the first rate, and against acceptrate', async () => {
  const { rates, after } = ratesOf({
    sources: [inTurn(200_001, 49_999, 50_000)],
    bounds: ['50000-200000usd', '1..2eur'],
  });
  expect(await after(0)).toBe('rate_out_of_bounds');
  await expect(rates.accept('USD')).rejects.toThrow('outside the range 50\u202f000.00 USD to 200\u202f000.00 USD');
  expect(await after(1)).toBe('50000.00');
});

it('a source gets no further by small steps, and a lasting move is believed in the end', async () => {
  const { after } = ratesOf({ sources: [inTurn(100_000, 109_000, 118_000, 118_000)] });
  expect([await after(0), await after(1), await after(1), await after(240)]).toEqual([
    '100000.00',
    '109000.00',
    'rate_jumped',
    '118000.00',
  ]);
});

it('cents in place of dollars are refused also after a year without sales', async () => {
  const { after } = ratesOf({ sources: [inTurn(100_000, 10_000_000)] });
  expect([await after(0), await after(365 * 1_440)]).toEqual(['100000.00', 'rate_jumped']);
});

it('the last rate bridges an outage for ten minutes, unless an answer has put it in doubt', async () => {
  const { after } = ratesOf({ sources: [inTurn(100_000)] });
  expect([await after(0), await after(9.9), await after(0.2)]).toEqual(['100000.00', '100000.00', 'rate_unavailable']);
  const doubted = ratesOf({ sources: [inTurn(100_000, 50_000)] }).after;
  expect([await doubted(0), await doubted(1), await doubted(1)]).toEqual([
    '100000.00',
    'rate_jumped',
    'rate_unavailable',
  ]);
});

describe('a server', () => {
  const PATHS = '/{currency}?key=secret#price&time=at';
  const json =
    (body: unknown): RequestListener =>
    (_, response) =>
      response.end(JSON.stringify(body));

  it.each([
    ['bitstamp', '/api/v2/ticker/btcusd/', { timestamp: String(NOW), last: '97000.5', open: '1' }],
    ['coinbase', '/v2/prices/BTC-USD/spot', { data: { amount: '97000.5', base: 'BTC', currency: 'USD' } }],
    ['coingecko', 'vs_currencies=usd', { bitcoin: { usd: 97_000.5, last_updated_at: NOW } }],
    ['kraken', 'pair=XBTUSD', { error: [], result: { XXBTZUSD: { a: ['1'], c: ['97000.50000', '0.01'] } } }],
  ])('that answers as %s does is understood', async (name, path, body) => {
    const server = createServer(json(body));
    const asked = once(server, 'request');
    const source = (EXCHANGES.get(name) ?? '').replace(/^https:\/\/[^/]+/, await listenFor(server));
    expect(await ratesOf({ sources: [source] }).after(0)).toBe('97000.50');
    expect(((await asked)[0] as IncomingMessage).url).toContain(path);
  });

  it.each<[string, RequestListener]>([
    ['601 s old', json({ price: 97_000, at: NOW - 601 })],
    ['ahead of', json({ price: 97_000, at: '2099-01-01T00:00:00Z' })],
    ['neither Unix time', json({ price: 97_000, at: null })],
    ['nothing at at', json({ price: 97_000 })],
    ['nothing at price', json(null)],
    ['below 1', json({ price: 0.000_01, at: NOW })],
    ['not a number', json({ price: -97_000, at: NOW })],
    ['not a number', json({ price: [97_000], at: NOW })],
    ['not a number', json({ price: '97,000', at: NOW })],
    ['more than 1048576 bytes', json('x'.repeat(MAX_ANSWER_BYTES))],
    ['not JSON', (_, response) => response.end('<html>')],
    ['status 302', (_, response) => response.writeHead(302, { location: '/' }).end()],
    ['hang up', (_, response) => response.destroy()],
  ])('is refused with "%s", and the key in its URL stays secret', async (reason, listener) => {
    const { rates } = ratesOf({ sources: [(await listenFor(createServer(listener))) + PATHS] });
    const message = await rates.get('USD').catch(String);
    expect(message).toContain(reason);
    expect(message).not.toContain('secret');
  });

  it('that stalls loses its connection after five seconds', async () => {
    const server = createServer((_, response) => response.write('{'));
    const { rates, clock } = ratesOf({ sources: [(await listenFor(server)) + PATHS] });
    const message = rates.get('USD').catch(String);
    const [{ socket }] = (await once(server, 'request')) as [IncomingMessage];
    clock.advance(5_000);
    expect(await message).toContain('has not answered within 5 s');
    await expect.poll(() => socket.destroyed).toBe(true);
  });

  it.each([
    [97_000, 1],
    ['broken', 4],
  ])('whose rate is %s gets %i requests from a minute of sales', async (price, expected) => {
    let requests = 0;
    const server = createServer(json({ price, at: NOW })).on('request', () => requests++);
    const { after, clock } = ratesOf({ sources: [(await listenFor(server)) + PATHS] });
    for (let second = 0; second < 60; second++, clock.advance(1_000))
      await Promise.all(Array.from({ length: 20 }, () => after(0)));
    expect(requests).toBe(expected);
  });

  it('for one currency gives no rate for another', async () => {
    const url = await listenFor(createServer(json({ data: [{ price: 97_000 }] })));
    const { rates, after } = ratesOf({ sources: [`${url}#$.data[0].price&currency=usd`] });
    expect(await after(0)).toBe('97000.00');
    await expect(rates.get('JPY')).rejects.toThrow('no rate for JPY');
  });

  it('is reached through Tor in the strict mode, by its name', async () => {
    const tor = await new FakeTor().start();
    onTestFinished(() => tor.stop());
    const { port } = new URL(await listenFor(createServer(json({ price: 97_000, at: NOW }))));
    tor.routes.set(`localhost:${port}`, Number(port));
    const dialer = new Dialer({ tor: { socks: tor.socks, isStrict: true } });
    const [source] = sourcesOf([`http://localhost:${port}${PATHS}`], dialer);
    expect(await source?.ask('USD', new AbortController().signal)).toEqual({ rate: 97_000, time: NOW });
    expect(tor.requests).toMatchObject([{ target: `localhost:${port}`, isName: true }]);
  });
});

it.each<[RateOptions, string]>([
  [{ sources: ['http://rates.example/{currency}#price'] }, 'expected https'],
  [{ sources: ['https://rates.example/{currency}'] }, 'the path of the rate'],
  [{ sources: ['https://rates.example/usd#price'] }, '&currency=usd'],
  [{ sources: ['https://rates.example/{currency}#price&tmie=at'] }, 'expected only &time'],
  [{ sources: ['fixed:100000'] }, 'with its currency'],
  [{ bounds: ['9-1usd'] }, 'the lowest and the highest'],
])('the settings %j are refused', (options, cause) => {
  expect(() => meshRates(options)).toThrow(cause);
});
