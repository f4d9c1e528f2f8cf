/** Calls the servers of withdraw links and login links. Every URL here leads to a server of the test. */
import { secp256k1 } from '@noble/curves/secp256k1.js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import {
  AddressResolver,
  type AddressResolverOptions,
} from '../../../../src/adapters/lightning-address/address-resolver.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';
import { readLnurl } from '../../../../src/common/input/lnurl.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { logIn } from '../../../../src/features/lnurl/client/login.ts';
import { withLinkHint } from '../../../../src/features/lnurl/client/web.ts';
import { lnurlOf, startPlainWeb } from '../../../harness/addresses/lnurl.ts';
import { startWeb } from '../../../harness/addresses/servers.ts';

const webWith = (options: Partial<AddressResolverOptions> = {}): AddressResolver =>
  new AddressResolver({
    resolver: undefined,
    trustAnchors: [],
    privateHosts: ['127.0.0.1', 'localhost'],
    clock: systemClock,
    ...options,
  });
const K1 = 'e2af'.repeat(16);
const signer = createSigner(new Uint8Array(64).fill(7), 'regtest');

describe('a server on this machine', () => {
  it('is asked over plain HTTP only if it is listed', async () => {
    const { host, requests } = await startPlainWeb(() => ({ tag: 'withdrawRequest' }));
    const links = [lnurlOf(`http://${host}/w`), `lnurlw://${host}/w`].map(readLnurl);
    for (const [index, link] of links.entries()) {
      const refusal = await webWith({ privateHosts: [] })
        .open(link)
        .catch(withLinkHint)
        .catch(
          (error: { code: string; message: string; hint?: string }) => `${error.code} ${error.message} ${error.hint}`,
        );
      expect(refusal).toMatch(
        new RegExp(`^address_${index === 0 ? 'unusable' : 'forbidden'} .*addresses.private_hosts`),
      );
    }
    expect(requests).toEqual([]);
    for (const link of links) expect((await webWith().open(link)).fields).toEqual({ tag: 'withdrawRequest' });
  });

  it('may speak HTTPS for a link of LUD-17', async () => {
    const { port, cert, close } = await startWeb(['localhost'], () => ({ tag: 'withdrawRequest' }));
    onTestFinished(close);
    const { fields } = await webWith({ authorities: cert }).open(readLnurl(`lnurlw://localhost:${port}/w`));
    expect(fields).toEqual({ tag: 'withdrawRequest' });
  });
});

it("a callback keeps its own query as it is, gets k1 once, and must not leave the server's protection", async () => {
  const { host, requests } = await startPlainWeb(() => ({ status: 'OK' }));
  const response = await webWith().open(readLnurl(`lnurlw://${host}/w`));
  await response.callback(`http://${host}/cb?sig=a%20b~c`)({ k1: 'x&y', pr: 'lnbc1' });
  await response.callback(`http://${host}/cb?k1=abc`)({ k1: 'abc', pr: 'lnbc1' });
  expect(requests.map(({ search }) => search)).toEqual(['', '?sig=a%20b~c&k1=x%26y&pr=lnbc1', '?k1=abc&pr=lnbc1']);
  expect(() => response.callback(`http://${host.replace('127.0.0.1', 'localhost')}/cb`)).toThrow('not a plain https');
});

it('`pay` names the command for a withdraw link once the server has answered, and never fetches a login link', async () => {
  const { host, requests } = await startPlainWeb(() => ({ tag: 'withdrawRequest' }));
  const pay = (url: string) => webWith().resolve(lnurlOf(url), { amountMsat: 1_000n });
  await expect(pay(`http://${host}/auth?tag=login&k1=${K1}`)).rejects.toThrow('`runnel login`');
  expect(requests).toEqual([]);
  const refusal = { code: 'address_unusable', message: expect.stringContaining('`runnel claim`') };
  await expect(pay(`http://${host}/w`)).rejects.toMatchObject(refusal);
});

describe('a login', () => {
  it('sends a signature in DER with low S, by a key that depends on the domain alone', async () => {
    const { host, requests } = await startPlainWeb(() => ({ status: 'OK' }));
    const keys = new Set<string>();
    for (const k1 of Array.from({ length: 12 }, (_, index) => index.toString(16).repeat(64))) {
      const { key, ...rest } = await logIn(signer, webWith(), `keyauth://${host}/auth?tag=login&k1=${k1}&action=link`);
      const { search, searchParams } = requests.at(-1)!;
      const sig = searchParams.get('sig')!;
      expect([rest, search]).toEqual([
        { domain: '127.0.0.1', action: 'link' },
        `?tag=login&k1=${k1}&action=link&sig=${sig}&key=${key}`,
      ]);
      const strictly = { format: 'der', prehash: false, lowS: true } as const;
      expect(secp256k1.verify(bytesOf(sig), bytesOf(k1), bytesOf(key), strictly)).toBe(true);
      keys.add(key);
    }
    expect([keys.size, requests.length]).toEqual([1, 12]);
    const other = await logIn(signer, webWith(), `keyauth://${host.replace('127.0.0.1', 'localhost')}/?k1=${K1}`);
    expect(keys).not.toContain(other.key);
  });

  it('follows a redirect only within its domain', async () => {
    const { port, cert, close, requests } = await startWeb(['localhost', '127.0.0.1'], (url, response) => {
      if (url.pathname === '/done') return { status: 'OK' };
      return void response.writeHead(302, { location: `https:/${url.pathname}:${url.port}/done${url.search}` }).end();
    });
    onTestFinished(close);
    const via = (host: string) =>
      logIn(signer, webWith({ authorities: cert }), lnurlOf(`https://localhost:${port}/${host}?tag=login&k1=${K1}`));
    await expect(via('localhost')).resolves.toMatchObject({ domain: 'localhost' });
    await expect(via('127.0.0.1')).rejects.toThrow('redirects to another host');
    expect(requests.map(({ hostname }) => hostname)).toEqual(['localhost', 'localhost', 'localhost']);
  });

  it.each([
    [{ status: 'ERROR', reason: 'expired\u001b[2J' }, 'refuses, and says: "expired\ufffd[2J"'],
    [{ detail: 'Not Found' }, 'has not confirmed the login'],
  ])('fails if the server answers %j', async (answer, message) => {
    const { host } = await startPlainWeb(() => answer);
    await expect(logIn(signer, webWith(), `keyauth://${host}/?k1=${K1}`)).rejects.toThrow(message);
  });
});
