import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { dearestOf, PriceTable, readRules, ruleOf } from '../../../../../src/sdk/paywall/proxy/price-table.ts';
import { priceText, readPrice } from '../../../../../src/sdk/paywall/proxy/price-text.ts';
import { mayOverrideMethod, pathReadings } from '../../../../../src/sdk/paywall/proxy/readings.ts';

describe('a price', () => {
  it.each([
    ['2', { msat: 2_000n }],
    [' "250 msat" ', { msat: 250n }],
    ['Free', { msat: 0n }],
    ['Up to 1 000 sats', { maxMsat: 1_000_000n }],
    ['0.5sat/s', { msatPerSecond: 500n }],
    ['2 sats per second', { msatPerSecond: 2_000n }],
    ['1\u00a0msat / byte', { msatPerByte: 1n }],
  ])('is read from %j, and from what the proxy prints', (text, price) => {
    expect(readPrice(text)).toEqual(price);
    expect(readPrice(priceText(price))).toEqual(price);
  });

  it.each(['', '-1', '$5', '5 usx', 'up to 5 usd', '1,000', '1.000', '0.5 msat', '1sat/minute', 'up to 1sat/byte'])(
    'is not guessed from %j',
    (text) => expect(() => readPrice(text)).toThrow('expected'),
  );
});

describe('a table of prices', () => {
  const lines = {
    '/*': 'free',
    '/': '1',
    '/api/*': '5',
    '/api/health': 'free',
    '/café': '6',
    'GET /items': '2',
    'POST /items': '3',
    '/items/:id': '4',
    'DELETE /items/:id': '9',
    'POST /chat': '7',
    '/shop/dear': '8',
    '/api/radio': '1/s',
  };
  const table = new PriceTable(Object.entries(lines).map(([route, price]) => ruleOf(route, readPrice(price))));

  function satFor(method: string | undefined, path: string): number | 'refused' {
    const readings = pathReadings(path);
    const rule = readings && dearestOf(table.candidates(method, readings));
    return rule === undefined ? 'refused' : Number(rule.tariff.rateMsat / 1_000n);
  }

  it.each([
    ['GET', '/', 1],
    ['GET', '/other', 0],
    ['GET', '/apiary', 0],
    ['GET', '/.well-known/x', 0],
    ['GET', '/api/health', 0],
    ['GET', '/api/a%2Fb', 5],
    ['GET', '/api/radio', 1],
    ['GET', '/caf%C3%A9', 6],
    ['GET', '/items', 2],
    ['POST', '/items', 3],
    ['GET', '/items/1', 4],
    ['DELETE', '/items/1', 9],
  ])('takes the closest line for %s %s', (method, path, sat) => expect(satFor(method, path)).toBe(sat));

  it.each([
    ['GET', '/api', 5],
    ['GET', '/API/health/x', 5],
    ['GET', '/api/HEALTH', 5],
    ['GET', '/api/health/', 5],
    ['GET', '/api%2fx', 5],
    ['GET', '/api%5cx', 5],
    ['GET', '/%2561pi/x', 5],
    ['GET', '/ap%C4%B1/x', 5],
    ['GET', '/api;a=b/x', 5],
    ['GET', '/api%3f/x', 5],
    ['GET', '/cafe%CC%81', 6],
    ['GET', '/items//1', 4],
    ['DELETE', '/items;%2f/1', 9],
    ['GET', '/chat', 7],
    ['GET', '/shop;%2fx\\de%61r', 8],
    ['POST', '/chat.json', 7],
    ['POST', '/chat/more', 7],
    ['POST', '/chat%20', 7],
    [undefined, '/items/1', 9],
  ])('takes the dearest line that a server may read in %s %s', (method, path, sat) => {
    expect(satFor(method, path)).toBe(sat);
  });

  it.each(['//x/api', '/\\x/api', '/x/../api', '/x/.%2e/api', '/x%2f..%2fapi', '/./api', '/api%00', '/api/RADIO'])(
    'refuses %s',
    (path) => expect(satFor('GET', path)).toBe('refused'),
  );

  it('knows the ways to name another method', () => {
    const body = (type: string) => ({ 'content-length': '9', 'content-type': type });
    expect(mayOverrideMethod('GET', '', { x_http_method_override: 'DELETE' })).toBe(true);
    expect(mayOverrideMethod('POST', '?a=1&%5Fmethod=DELETE', {})).toBe(true);
    expect(mayOverrideMethod('POST', '', body('application/x-www-form-urlencoded'))).toBe(true);
    expect(mayOverrideMethod('POST', '?method=fast', body('application/json'))).toBe(false);
  });
});

describe('a file of prices', () => {
  async function read(content: string | Buffer): Promise<string[]> {
    const folder = mkdtempSync(join(tmpdir(), 'runnel-prices-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'prices'), content);
    return (await readRules(join(folder, 'prices'))).map(
      (rule) => `${rule.method} ${rule.path} ${priceText(rule.price)}`,
    );
  }

  it.each([
    ['YAML', '# Quotes\nget  /quote/:symbol: 0.25\n'],
    ['JSON', '{ "GET /quote/:symbol": "250msat" }'],
    ['UTF-16 from Windows', Buffer.from('\ufeffGET /quote/:symbol: 250 msat\r\n', 'utf16le')],
  ])('is read as %s', async (_form, content) => {
    expect(await read(content)).toEqual(['GET /quote/:symbol 0.25 sat a request']);
  });

  it.each([
    ['quote: 1', 'line 2: quote: expected a route'],
    ['GTE /quote: 1', 'line 2: GTE /quote: expected a route'],
    ['/quote?a=1: 1', 'without a query'],
    ['/*.pdf: 1', 'stand for a whole segment'],
    ['/quote:', 'line 2: /quote: expected a price'],
    ['/quote: 1.000', 'expected 1 or 1000'],
    ['/a: 2', '/a is given twice'],
  ])('names what is wrong with %j', async (line, message) => {
    await expect(read(`/a: 1\n${line}\n`)).rejects.toThrow(message);
  });
});
