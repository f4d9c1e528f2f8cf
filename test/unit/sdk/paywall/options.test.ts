import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { paywall, type PaywallOptions, type Price } from '../../../../src/sdk/paywall/paywall.ts';

let folder: string;
/** Stands where the node would be, so that no other program is asked. */
const nobody = createServer((_request, response) => void response.writeHead(503).end());
beforeAll(async () => {
  nobody.listen(0, '127.0.0.1');
  await once(nobody, 'listening');
});
afterAll(() => void nobody.close());
const address = (): string => `http://127.0.0.1:${(nobody.address() as AddressInfo).port}`;

beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'runnel-paywall-'))));
afterEach(() => rmSync(folder, { recursive: true }));

const open = (options: object) =>
  paywall({
    node: address(),
    token: 'ab'.repeat(32),
    folder,
    onProblem: () => undefined,
    ...options,
  } as PaywallOptions);

describe('options of a paywall', () => {
  it('take an address and a token as they are pasted', async () => {
    const pay = open({ node: ` "${address()}" \n`, token: ` ${'AB'.repeat(32)}\r\n` });
    await pay.close();
  });

  it.each([
    [{ node: undefined }, 'node: expected the address'],
    [{ node: '127.0.0.1:9737' }, 'node: expected the address'],
    [
      { token: undefined },
      'token: expected 64 hex digits from `runnel token create --can invoice,refund`; got nothing',
    ],
    [{ node: { url: 'http://127.0.0.1:9737', token: 'ab' } }, 'pass `url` and `token`'],
    [{ token: 'ab' }, 'got 2 characters'],
    [{ name: 'a|b' }, 'name: expected'],
    [{ behindProxy: -1 }, 'behindProxy: expected'],
    [{ pauseSeconds: '5' }, 'pauseSeconds: expected'],
    [{ streams: 'off' }, 'streams: expected true or false; got off'],
    [{ creditMsat: 5 }, 'creditMsat: expected a bigint such as 250n, got the number 5: write 5n'],
  ])('names what is wrong in %j', (options, message) => {
    expect(() => open(options)).toThrow(message);
  });
});

describe('a price', () => {
  it.each([
    [{}, 'got none'],
    [{ msat: 1n, msatPerByte: 1n }, 'got msat and msatPerByte'],
    [{ msat: 250 }, 'write 250n'],
    [250n, 'expected an object such as { msat: 250n }; got 250'],
    [{ msat: -1n }, 'expected a bigint of 0n or more, got -1'],
  ])('is refused at the start: %o', async (price, message) => {
    const pay = open({});
    expect(() => pay.fetch(price as unknown as Price, () => new Response())).toThrow(message);
    await pay.close();
  });
});
