/** LNURLs as people paste them, and what `pay` and `decode` say about each kind. */
import { describe, expect, it, vi } from 'vitest';
import { decodeApi } from '../../../../src/api/answers/payments/decode-api.ts';
import { loginRequestOf, readLnurl, textInLnurl } from '../../../../src/common/input/lnurl.ts';
import { codeIn } from '../../../../src/common/input/payment-code.ts';
import { contract } from '../../../../src/features/all/contract.ts';
import { lnurlOf } from '../../../harness/addresses/lnurl.ts';

vi.mock('../../../../src/common/input/lnurl.ts', { spy: true });

const URL =
  'https://shop.test/Withdraw/AbC123?q=Xy&id=3fc3645b439ce8e7f2553a69e5267081d96dcd340693afabe04be7b0ccd178df';
const CODE = lnurlOf(URL);
const RAW = URL.replace('https', 'lnurlw');
const K1 = 'e2af'.repeat(16);
const LOGIN = `https://shop.test/auth?tag=login&k1=${K1}&action=register`;

it.each<[string, string]>([
  ['plain', CODE],
  ['from a QR code', `LIGHTNING:${CODE.toUpperCase()}`],
  ['in quotes', ` “lightning:${CODE}”\n`],
  ['as the fallback of a URL', `https://shop.test/gift?id=1&lightning=${CODE.toUpperCase()}&from=bob`],
  ['within a sentence', `Scan ${CODE} to get your sats`],
  ['in lines of Windows', CODE.replace(/.{60}/g, '$&\r\n')],
  ['in a quoted mail with a greeting', `> Here:\n> ${CODE.replace(/.{72}/g, '$&\n> ')}\n> Enjoy\n> Bob`],
  ['behind a scheme of LUD-17', `lnurlw:${CODE.toUpperCase()}`],
  ['by LUD-17', RAW],
  ['by LUD-17 in capitals', RAW.replace('lnurlw://shop.test', 'LIGHTNING:LNURLW://SHOP.TEST')],
  ['by LUD-17 in quotes and lines', `"${RAW.replace(/.{40}/g, '$&\r\n')}"`],
  ['by LUD-17 within bech32', lnurlOf(RAW)],
])('a withdraw link is found %s', (_, link) => {
  expect(readLnurl(contract.claim.input.parse({ link }).link).url.href).toBe(URL);
});

it('two different links are not taken for one', () => {
  expect(contract.claim.input.safeParse({ link: `${CODE}\n${lnurlOf(LOGIN)}` }).success).toBe(false);
});

it.each([1, 20])('words of %i letters after an LNURL cause only a few tests of its checksum', (length) => {
  vi.mocked(textInLnurl).mockClear();
  codeIn(`lnurl1${'q'.repeat(1_000)}${` ${'q'.repeat(length)}`.repeat(60)}`, ['lnurl']);
  expect(vi.mocked(textInLnurl).mock.calls.length).toBeOneOf([1, 2, 3, 4]);
});

it('a link of LUD-17 to an onion service uses plain HTTP', () => {
  expect(readLnurl('lnurlw://shop.onion/w').url.href).toBe('http://shop.onion/w');
  expect(readLnurl('lnurlp://shop.onion:443/p').url.href).toBe('http://shop.onion:443/p');
});

describe('a login link', () => {
  const requestOf = (link: string) => loginRequestOf(readLnurl(contract.login.input.parse({ link }).link));

  it.each([lnurlOf(LOGIN), LOGIN.replace('https', 'keyauth'), LOGIN.replace('https', 'keyauth').toUpperCase()])(
    'is read from %s',
    (link) => expect(requestOf(link)).toEqual({ domain: 'shop.test', k1: K1, action: 'register' }),
  );

  it('names its domain in punycode, without port and last dot', () => {
    expect(requestOf(lnurlOf(`https://Shоp.test.:8443/?tag=login&k1=${K1}`)).domain).toBe('xn--shp-ted.test');
  });

  it.each([
    [`keyauth://shop.test/?k1=${K1.slice(2)}`, 'expected a k1 of 32 bytes'],
    [CODE, '`runnel claim`'],
    ['lnurlp://shop.test/bob', '`runnel pay`'],
    [RAW, '`runnel claim`'],
  ])('is not %s', (link, message) => expect(() => requestOf(link)).toThrow(message));
});

it.each([
  [RAW, '`runnel claim`'],
  [LOGIN.replace('https', 'KEYAUTH'), '`runnel login`'],
  ['lnurlc://shop.test/channel', 'open it in a wallet that supports it'],
])('`pay` refuses %s with advice', (invoice, advice) => {
  expect(contract.pay.input.safeParse({ invoice }).error?.issues[0]?.message).toContain(advice);
});

describe('`decode`', () => {
  const { decode } = decodeApi({ options: { clock: Date }, payments: { decode: () => expect.unreachable() } });
  const decoded = (invoice: string) => decode(contract.decode.input.parse({ invoice }));

  it.each([
    [CODE, { kind: 'lnurl' }, /`runnel pay`.*`runnel claim`/],
    [RAW, { kind: 'withdrawLink' }, /`runnel claim`/],
    [lnurlOf(`${URL}&tag=withdrawRequest`), { kind: 'withdrawLink' }, /`runnel claim`/],
    [lnurlOf(LOGIN), { kind: 'loginLink', action: 'register' }, /`runnel login`/],
    [LOGIN.replace('https', 'lnurlw'), { kind: 'loginLink', action: 'register' }, /`runnel login`/],
    ['lnurlp://shop.test/bob', { kind: 'payLink' }, /`runnel pay`/],
    [lnurlOf(`${URL}&tag=constructor`), { kind: 'otherLink' }, /does not support/],
  ])('shows the kind and the host of %s, and no secret', async (link, facts, advice) => {
    expect(await decoded(link)).toEqual({ ...facts, host: 'shop.test', advice: expect.stringMatching(advice) });
  });

  it.each([CODE.slice(0, -1), lnurlOf('hello')])('refuses %s', async (link) => {
    await expect(decoded(link)).rejects.toMatchObject({ code: 'invalid_request' });
  });
});
