/** Gets invoices from a web server on loopback. Every URL here leads to that server, also those that are refused. */
// @module-tag long
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { bech32 } from '@scure/base';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import type { NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import { onionHostOf } from '../../../../protocols/gossip/onion-address.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { encodeInvoice } from '../../../../protocols/invoice/encode.ts';
import {
  AddressResolver,
  type AddressResolverOptions,
} from '../../../../src/adapters/lightning-address/address-resolver.ts';
import { isPublicAddress } from '../../../../src/adapters/lightning-address/public-address.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import type { AddressRequest } from '../../../../src/lightning/payments/addresses/addresses.ts';
import type { AddressError } from '../../../../src/lightning/payments/addresses/errors.ts';
import { answerTo, startResolver, startWeb } from '../../../harness/addresses/servers.ts';
import { recordName, shopZones, txt, unsigned, wireName, Zone } from '../../../harness/addresses/signed-zones.ts';
import { FakeTor } from '../../../harness/tor/fake-tor.ts';

const METADATA = '[["text/plain","Tips for Bob ☕"],["text/identifier","bob@shop.test"]]';
const KEY = new Uint8Array(32).fill(1);
const invoiceOf = (
  amountMsat: bigint,
  described: object = { descriptionHash: sha256(Buffer.from(METADATA)) },
): string =>
  encodeInvoice(
    {
      currency: 'bcrt',
      amountMsat,
      timestamp: 1,
      paymentHash: KEY,
      paymentSecret: KEY,
      ...described,
    },
    (hash) => secp256k1.signRecoverable(hash, KEY),
  );
const TERMS = {
  tag: 'payRequest',
  callback: 'https://pay.shop.test/invoice?user=bob',
  minSendable: 1_000,
  maxSendable: 9_000,
  metadata: METADATA,
  commentAllowed: 8,
};

type Answer = (url: URL, response: ServerResponse) => unknown;
let first: Answer;
let second: Answer;
const web = await startWeb(['shop.test', 'pay.shop.test', 'inside.test'], (url, response) =>
  (url.pathname === '/invoice' ? second : first)(url, response),
);
const records = [
  ...['shop.test', 'inside.test', 'nameless.test'].map((name) => unsigned(name, 'A', Buffer.of(127, 0, 0, 1))),
  unsigned('pay.shop.test', 'CNAME', wireName('shop.test')),
  unsigned(recordName('bob'), 'TXT', txt('v=spf1 -all')),
];
const dns = await startResolver((question) => answerTo(question, records));
afterAll(() => [web, dns].forEach((server) => server.close()));
beforeEach(() => {
  web.requests.length = 0;
  first = () => TERMS;
  second = (url) => ({ pr: invoiceOf(BigInt(url.searchParams.get('amount')!)).toUpperCase(), routes: [] });
});

const resolverWith = (options: Partial<AddressResolverOptions> = {}): AddressResolver =>
  new AddressResolver({
    resolver: { type: 'ipv4', host: '127.0.0.1', port: dns.port },
    trustAnchors: [],
    privateHosts: ['shop.test', 'pay.shop.test', 'nameless.test'],
    authorities: web.cert,
    httpsPort: web.port,
    clock: systemClock,
    ...options,
  });

/** Returns the amount of the invoice, or the error as text. */
function outcome(
  code = 'bob@shop.test',
  wish: AddressRequest = { amountMsat: 2_000n },
  options: Partial<AddressResolverOptions> = {},
) {
  return resolverWith(options)
    .resolve(code, wish)
    .then(
      (found) => 'invoice' in found && decodeInvoice(found.invoice).amountMsat,
      (error: AddressError) => `${error.code}: ${error.message}`,
    );
}
const asked = (): string[] => web.requests.map(({ hostname, pathname, search }) => hostname + pathname + search);
const lnurl = (url: string): string => bech32.encode('lnurl', bech32.toWords(Buffer.from(url)), false);
const redirect =
  (location: string): Answer =>
  (_, response) =>
    void response.writeHead(302, { location }).end();

describe('an address with a signed record', () => {
  const { root, shop, chain } = shopZones();
  /** Looks up an address whose record is this link. */
  async function withRecord(link: string, code = 'bob@shop.test', options: Partial<AddressResolverOptions> = {}) {
    const all = [...chain, ...records.slice(0, -1), ...shop.signed(recordName('bob'), 'TXT', [txt(link)])];
    const { port, close } = await startResolver((question) => answerTo(question, all));
    onTestFinished(close);
    const resolver = { type: 'ipv4', host: '127.0.0.1', port } as const;
    return outcome(code, undefined, { resolver, trustAnchors: [root.anchor], ...options });
  }
  const ON_CHAIN = 'bitcoin:bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
  const linkTo = (url: string): string => `bitcoin:?lightning=${lnurl(url)}`;

  it.each([
    [ON_CHAIN, 'shop.test/.well-known/lnurlp/bob'],
    ['bitcoin:?sp=sp1qq', 'shop.test/.well-known/lnurlp/bob'],
    [linkTo('https://shop.test/tips'), 'shop.test/tips'],
  ])('without an offer, %s, leads to %s', async (link, page) => {
    expect([await withRecord(link), asked()[0]]).toEqual([2_000n, page]);
  });

  it("goes on to the domain's web server if the record's LNURL fails, and names both causes", async () => {
    first = (url) => (url.pathname === '/gone' ? { status: 'ERROR', reason: 'moved' } : TERMS);
    expect(await withRecord(linkTo('https://shop.test/gone'))).toBe(2_000n);
    first = (url) => ({ status: 'ERROR', reason: url.pathname });
    expect(await withRecord(linkTo('https://shop.test/gone'))).toMatch(/DNS record: .*gone.*LNURL-pay: .*lnurlp/);
  });

  it.each([ON_CHAIN, linkTo('https://shop.test/tips')])('asks no web server with ₿ in front, for %s', async (link) => {
    expect([await withRecord(link, '₿bob@shop.test'), asked()]).toEqual([
      expect.stringMatching(/^address_unusable: .*₿/),
      [],
    ]);
  });

  it('asks no web server if the record is not proven', async () => {
    const result = await withRecord(ON_CHAIN, undefined, { trustAnchors: [new Zone('').anchor] });
    expect([result, asked()]).toEqual([expect.stringContaining('address_unproven'), []]);
  });

  it("does not follow a public domain's record to a private host", async () => {
    const result = await withRecord(linkTo('https://inside.test/tips'), undefined, { privateHosts: ['inside.test'] });
    expect([result, asked()]).toEqual([expect.stringContaining('inside.test is in a private network'), []]);
  });
});

describe('an address with a port', () => {
  it('is asked at that port, unless its host is private and not listed', async () => {
    first = (url) => ({ ...TERMS, callback: `${url.origin}/invoice` });
    expect(await outcome(`bob@shop.test:${web.port}`, undefined, { httpsPort: undefined })).toBe(2_000n);
    web.requests.length = 0;
    for (const host of ['inside.test', 'localhost', '127.0.0.1'])
      expect(await outcome(`bob@${host}:${web.port}`)).toContain('address_forbidden');
    expect(await outcome(`₿bob@shop.test:${web.port}`)).toContain('has no BIP 353 record');
    expect(asked()).toEqual([]);
  });

  it('is asked over plain HTTP only on this machine, and only at its own origin', async () => {
    let callback = '';
    const server = createServer(({ url }, response) =>
      response.end(JSON.stringify(url?.startsWith('/invoice') ? { pr: invoiceOf(2_000n) } : { ...TERMS, callback })),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const own = { privateHosts: ['127.0.0.1', 'shop.test'], resolver: undefined };
    callback = `http://127.0.0.1:${port}/invoice`;
    expect(await outcome(`bob@127.0.0.1:${port}`, undefined, own)).toBe(2_000n);
    expect(await outcome(`bob@shop.test:${port}`)).toContain('address_unreachable');
    callback = `http://shop.test:${port}/invoice`;
    expect(await outcome(`bob@127.0.0.1:${port}`, undefined, own)).toContain('not a plain https URL');
  });
});

it('a server that rounds to whole sat is refused with both amounts', async () => {
  second = () => ({ pr: invoiceOf(2_000n) });
  expect(await outcome(undefined, { amountMsat: 2_500n })).toMatch(/expected 2.5 sat, got one for 2 sat.*whole sat/);
});

describe('an invoice comes', () => {
  it('with its success action, and not with one that is too large to keep', async () => {
    const actionOf = async (json: string) => {
      second = (_, response) => void response.end(`{"pr":"${invoiceOf(2_000n)}","successAction":${json}}`);
      const found = await resolverWith().resolve('bob@shop.test', { amountMsat: 2_000n });
      return 'invoice' in found && found.successAction;
    };
    expect(await actionOf('{"tag":"message","message":"Hi"}')).toBe('{"tag":"message","message":"Hi"}');
    expect([await actionOf('null'), await actionOf('{}')]).toEqual([undefined, undefined]);
    for (const json of [`{"message":"${'a'.repeat(8_192)}"}`, '['.repeat(100_000) + ']'.repeat(100_000)])
      await expect(actionOf(json)).rejects.toMatchObject({ code: 'address_bad_answer' });
  });

  it('for an address without a record of BIP 353, with the note', async () => {
    expect(await outcome('bob@shop.test', { amountMsat: 9_000n, payerNote: 'a&b=c ☕#' })).toBe(9_000n);
    expect(asked()).toEqual([
      'shop.test/.well-known/lnurlp/bob',
      'pay.shop.test/invoice?user=bob&amount=9000&comment=a%26b%3Dc%20%E2%98%95%23',
    ]);
  });

  it.each([lnurl('https://shop.test/Pay?id=A'), 'lnurlp://shop.test/Pay?id=A'])('for %s', async (code) => {
    expect(await outcome(code, { amountMsat: 1_000n })).toBe(1_000n);
    expect(asked()[0]).toBe('shop.test/Pay?id=A');
  });

  it('for a name with a tag, after a redirect, within limits that are written as text', async () => {
    first = (url, response) =>
      url.pathname === '/moved' ? { ...TERMS, minSendable: '9000' } : redirect('/moved')(url, response);
    expect(await outcome('bob+tips@shop.test', { amountMsat: 9_000n })).toBe(9_000n);
  });
});

it.each<[AddressRequest, string]>([
  [{}, 'accepts 1 sat to 9 sat: specify the amount'],
  [{ amountMsat: 999n }, 'accepts 1 sat to 9 sat'],
  [{ amountMsat: 9_001n }, 'accepts 1 sat to 9 sat'],
  [{ amountMsat: 1_000n, payerNote: '123456789' }, 'accepts a note of at most 8 characters'],
])('no invoice is asked for with %o', async (wish, message) => {
  expect(await outcome(undefined, wish)).toContain(`address_refused: shop.test ${message}`);
  expect(asked()).toHaveLength(1);
});

it.each([
  ['a plain description', { description: 'Tips' }],
  ['the hash of another description', { descriptionHash: sha256(Buffer.from('[]')) }],
])('takes an invoice with %s', async (_, described) => {
  const pr = invoiceOf(2_000n, described);
  second = () => ({ pr, routes: [] });
  expect(await resolverWith().resolve('bob@shop.test', { amountMsat: 2_000n })).toEqual({ invoice: pr });
});

it.each<[string, unknown, string]>([
  ['another amount', { pr: invoiceOf(2_001n) }, 'is an invoice for another amount'],
  ['a damaged invoice', { pr: invoiceOf(2_000n).slice(0, -1) }, 'has a broken invoice'],
  ['an offer', { pr: 'lno1qqqq' }, 'has no invoice'],
  ['a refusal', { status: 'ERROR', reason: 'No\u001b[2J' }, 'refuses, and says: "No\ufffd[2J"'],
])('nothing is paid if the server answers with %s', async (_, answer, message) => {
  second = () => answer;
  expect(await outcome()).toContain(message);
});

it.each<[string, Answer, string]>([
  ['a withdrawal', () => ({ ...TERMS, tag: 'withdrawRequest' }), 'not for paying'],
  ['no limits', () => ({ ...TERMS, maxSendable: null }), 'not an LNURL-pay response'],
  ['a list', () => [], 'not an LNURL response'],
  [
    'a page that is not found',
    (_, response) => void response.writeHead(404).end('<html>'),
    'does not know this address',
  ],
  [
    'a callback without TLS',
    () => ({ ...TERMS, callback: `http://shop.test:${web.port}/invoice` }),
    'not a plain https URL',
  ],
  ['a redirect without TLS', redirect(`http://shop.test:${web.port}/`), 'not a plain https URL'],
  ['redirects without end', redirect('/again'), 'redirects more than 3 times'],
  [
    'a change of the protocol',
    (_, response) => void response.writeHead(101, { connection: 'upgrade', upgrade: 'chat' }).end(),
    'does not answer: it closed the connection',
  ],
  ['too many bytes', (_, response) => void response.write(Buffer.alloc(300_000)), 'more than 262144 bytes'],
])('the look-up ends at %s', async (_, answer, message) => {
  first = answer;
  expect(await outcome()).toContain(message);
});

it('the look-up ends when an answer stalls', async () => {
  let timeUp = (): void => {};
  first = (_, response) => void response.write('{', () => timeUp());
  const clock = { now: Date.now, setTimer: (_: number, callback: () => void) => ((timeUp = callback), () => {}) };
  expect(await outcome(undefined, undefined, { clock })).toContain('shop.test does not answer: timed out');
});

describe('no request is made', () => {
  it.each([
    ['bob@inside.test', 'address_forbidden'],
    ['lnurlp://127.0.0.1/', 'address_forbidden'],
    ['lnurlp://2130706433/', 'address_forbidden'],
    ['lnurlp://[::ffff:127.0.0.1]/', 'address_forbidden'],
    ['₿bob@shop.test', 'has no BIP 353 record'],
    ['bob@nowhere.test', 'the DNS knows no host nowhere.test'],
    ['bob@shop.onion', 'start this node with --tor-mode onion'],
    ['bob@nameless.test', "does not match certificate's altnames"],
    [lnurl('https://shop.test/?tag=login&k1=00'), 'not for paying'],
    [lnurl('https://shop.test/').slice(0, -1), 'its checksum is wrong'],
  ])('for %s', async (code, message) => {
    expect(await outcome(code)).toContain(message);
    expect(asked()).toEqual([]);
  });

  it('to a server whose certificate no authority has signed', async () => {
    expect(await outcome(undefined, undefined, { authorities: undefined })).toContain('address_unreachable');
    expect(asked()).toEqual([]);
  });

  it.each<[string, Answer]>([
    ['redirect', redirect('https://inside.test/')],
    ['callback', () => ({ ...TERMS, callback: 'https://inside.test/invoice' })],
  ])('to a private host that a %s names', async (_, answer) => {
    first = answer;
    expect(await outcome()).toContain('address_forbidden: inside.test');
    expect(asked()).toHaveLength(1);
  });
});

it('tells public IP addresses from others, without touching any', () => {
  const own = ['9.9.9.1/24', '2a00:1::5/64'];
  const others = [
    ...'0.0.0.0 10.1.2.3 100.64.0.1 127.0.0.2 169.254.0.1 172.31.0.1 192.168.1.1 224.0.0.1 255.255.255.255'.split(' '),
    ...':: ::1 fe80::1 fd00::1 ff02::1 ::ffff:a00:1 64:ff9b::a00:1 2002:a00:1:: 2001:0:1::'.split(' '),
    '9.9.9.200',
    '2a00:0001:0000:0000:0000:0000:0000:0009',
  ];
  const open = ['9.9.10.1', '172.32.0.1', '2a00:2::1'];
  expect([...others, ...open].filter((address) => isPublicAddress(address, own))).toEqual(open);
});

describe("the system's resolvers", () => {
  /** Starts a resolver over UDP, whose answers `change` may alter. */
  async function router(change: (answer: Buffer) => unknown = () => {}, port = 0): Promise<NodeAddress> {
    const socket = createSocket('udp4').on('message', (question, from) => {
      const answer = answerTo(question, records);
      // This forged answer has another id, and says that the name does not exist.
      socket.send(answerTo(question, []).fill(~question.readUInt8(0) & 0xff, 0, 1), from.port, from.address);
      question.copy(answer, 0, 0, 2);
      change(answer);
      socket.send(answer, from.port, from.address);
    });
    await once(socket.bind(port, '127.0.0.1'), 'listening');
    onTestFinished(() => void socket.close());
    return { type: 'ipv4', host: '127.0.0.1', port: socket.address().port };
  }

  it('are those of the moment, are asked in turn, and need no TCP', async () => {
    let present: NodeAddress[] = [];
    const resolver = resolverWith({ resolver: () => present });
    const lookUp = (): Promise<unknown> => resolver.resolve('bob@shop.test', { amountMsat: 2_000n });
    await expect(lookUp()).rejects.toThrow('may be offline');
    present = [await router((answer) => answer.writeUInt8(0x85, 3))];
    await expect(lookUp()).rejects.toThrow('DNS error 5');
    present.push(await router());
    expect(await lookUp()).toHaveProperty('invoice');
  });

  it('are asked over TCP for an answer that is cut off', async () => {
    const cutting = await router((answer) => answer.writeUInt8(0x83, 2) && answer.fill(0, 4), dns.port);
    expect(await outcome(undefined, undefined, { resolver: () => [cutting] })).toBe(2_000n);
  });
});

describe('through Tor', () => {
  const ONION = onionHostOf(KEY);
  async function withTor(isStrict: boolean): Promise<{ tor: FakeTor; dialer: Dialer }> {
    const tor = await new FakeTor().start();
    onTestFinished(() => tor.stop());
    return { tor, dialer: new Dialer({ tor: { socks: tor.socks, isStrict } }) };
  }

  it.each([`bob@${ONION}`, `lnurlp://${ONION}/bob`, lnurl(`http://${ONION}/bob`)])(
    'an onion service gives an invoice over plain HTTP, without a resolver, for %s',
    async (code) => {
      const { tor, dialer } = await withTor(false);
      const hosts: unknown[] = [];
      const server = createServer(({ url = '', headers }, response) => {
        hosts.push(headers.host);
        const terms = { ...TERMS, callback: `http://${ONION}/invoice` };
        response.end(JSON.stringify(url.startsWith('/invoice') ? { pr: invoiceOf(2_000n) } : terms));
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      onTestFinished(() => void server.close());
      tor.routes.set(`${ONION}:80`, (server.address() as AddressInfo).port);
      expect(await outcome(code, undefined, { dialer, resolver: undefined })).toBe(2_000n);
      expect(hosts).toEqual([ONION, ONION]);
      expect(await outcome('bob@shop.test', undefined, { dialer, resolver: undefined })).toContain(
        'address_no_resolver',
      );
    },
  );

  it("the strict mode never asks the system's resolvers", async () => {
    const { tor, dialer } = await withTor(true);
    const resolver = (): never => expect.unreachable();
    expect(await outcome(undefined, undefined, { dialer, resolver })).toMatch(/^address_no_resolver: .*strict/);
    tor.routes.set(`shop.test:${web.port}`, web.port).set(`pay.shop.test:${web.port}`, web.port);
    expect(await outcome('lnurlp://shop.test/bob', undefined, { dialer, resolver })).toBe(2_000n);
  });

  it('the strict mode asks the resolver and the server, and still checks certificates and IP addresses', async () => {
    const { tor, dialer } = await withTor(true);
    const servers = ['shop.test', 'pay.shop.test', 'nameless.test'].map((name) => `${name}:${web.port}`);
    for (const server of servers) tor.routes.set(server, web.port);
    tor.routes.set(`127.0.0.1:${dns.port}`, dns.port);
    expect(await outcome(undefined, undefined, { dialer })).toBe(2_000n);
    expect(tor.requests.map(({ target }) => target)).toEqual([`127.0.0.1:${dns.port}`, servers[0], servers[1]]);
    expect(await outcome('bob@nameless.test', undefined, { dialer })).toContain(
      "does not match certificate's altnames",
    );
    expect(await outcome('lnurlp://127.0.0.1/', undefined, { dialer })).toContain('address_forbidden');
  });
});
