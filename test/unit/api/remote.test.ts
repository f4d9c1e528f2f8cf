import { subscribe, unsubscribe } from 'node:diagnostics_channel';
// @module-tag long
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect as connectTcp, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runCommandLine } from '../../../src/cli/main.ts';
import { ownCertificate } from '../../../src/daemon/certificate.ts';
import type { ApiServer } from '../../../src/daemon/http/server.ts';
import { remoteAccess } from '../../../src/daemon/run-daemon.ts';
import { createClient, fingerprintOf } from '../../../src/sdk/client/client.ts';
import { fakeNode, serve, TOKEN, type FakeNode } from '../../harness/api/fake-node.ts';
import { SettableClock } from '../../harness/settable-clock.ts';

const REMOTE = { listen: ['127.0.0.1:0'], names: ['node.example'], certificateFile: undefined, keyFile: undefined };

let dataDir: string;
let fake: FakeNode;
let server: ApiServer;
let clock: SettableClock;

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'runnel-remote-'));
  clock = new SettableClock(Date.now());
  fake = fakeNode();
  server = await serve(fake, clock, 0, await remoteAccess({ remote: REMOTE, dataDir }, clock));
});
afterEach(async () => {
  await server.close();
  rmSync(dataDir, { recursive: true });
});

const address = (): string => server.remote?.addresses[0] ?? '';
const fingerprint = (): string => server.remote?.fingerprint ?? '';

/** Asks as a browser would, which knows the certificate. */
function statusOf(headers: Record<string, string>): Promise<number | undefined> {
  const { cert } = ownCertificate(dataDir, [], clock.now());
  return new Promise((resolve, reject) => {
    const sent = { authorization: `Bearer ${TOKEN}`, ...headers };
    request(`https://${address()}/v1/info`, { ca: cert, servername: 'localhost', headers: sent }, (response) => {
      response.resume().on('end', () => resolve(response.statusCode));
    })
      .on('error', reject)
      .end();
  });
}

async function runnel(args: string[], environment: Record<string, string> = {}) {
  let [stdout, stderr] = ['', ''];
  const status = await runCommandLine(args, {
    environment: { RUNNEL_DIR: join(dataDir, 'none'), ...environment },
    out: (text) => void (stdout += text),
    err: (text) => void (stderr += text),
  });
  return { status, stdout, stderr };
}

describe('a client on another machine', () => {
  it('calls methods and hears events of the node whose key it knows', async () => {
    const client = createClient({ url: `https://${address()}`, token: TOKEN, fingerprint: fingerprint() });
    expect((await client.getinfo()).alias).toBe('alice');
    expect((await client.invoice({ description: 'Käse' })).status).toBe('open');
    expect(fake.calls.at(-1)?.input).toEqual({ description: 'Käse' });
    const events = await client.events(['block']);
    fake.events.publish({ type: 'block', timeMs: 1, height: 7, hash: 'cd'.repeat(32) });
    expect((await events.next()).value).toMatchObject({ height: 7 });
    events.close();
    const calls = await client.calls();
    expect((await calls.getinfo()).alias).toBe('alice');
    calls.close();
  });

  it('is told the limit of headers', async () => {
    const client = createClient({ url: `https://${address()}`, token: 'a'.repeat(20_000), fingerprint: fingerprint() });
    await expect(client.getinfo()).rejects.toMatchObject({ code: 'request_too_large', details: { maxBytes: 16_384 } });
  });

  it('sends nothing to a node with another key, or without a reason to trust it', async () => {
    const url = `https://${address()}`;
    // This leaves an open connection, which a client that expects another key must not use.
    await createClient({ url, token: TOKEN, fingerprint: fingerprint() }).getinfo();
    fake.calls.length = 0;
    const inTheClear = createClient({ url: server.url, token: TOKEN, fingerprint: fingerprint() });
    await expect(inTheClear.getinfo()).rejects.toMatchObject({ code: 'unreachable' });
    for (const known of [{ fingerprint: '00'.repeat(32) }, {}]) {
      const client = createClient({ url, token: TOKEN, ...known });
      await expect(client.getinfo()).rejects.toMatchObject({ code: 'untrusted' });
      await expect(client.events()).rejects.toMatchObject({ code: 'untrusted' });
      await expect(client.calls()).rejects.toMatchObject({ code: 'untrusted' });
    }
    expect(fake.calls).toEqual([]);
  });

  it('notices nothing when the certificate is renewed, which needs no restart', async () => {
    const serial = (): Promise<string> =>
      new Promise((resolve, reject) => {
        const socket = connect({ host: '127.0.0.1', port: Number(address().split(':')[1]), rejectUnauthorized: false });
        socket.on('error', reject).on('secureConnect', () => {
          resolve(socket.getPeerCertificate().serialNumber);
          socket.destroy();
        });
      });
    const before = await serial();
    clock.aheadMs = 800 * 86_400_000;
    clock.advance(3_600_000);
    expect(await serial()).not.toBe(before);
    expect(fake.log).toContain('the API has a new certificate');
    const client = createClient({ url: `https://${address()}`, token: TOKEN, fingerprint: fingerprint() });
    expect((await client.getinfo()).alias).toBe('alice');
  });
});

it('shows the key of the certificate in use, also after somebody else has renewed it', async () => {
  const files = { certificateFile: join(dataDir, 'tls.cert'), keyFile: join(dataDir, 'tls.key') };
  const remote = { listen: ['127.0.0.1:0'], names: [], ...files };
  const other = await serve(fake, clock, 0, await remoteAccess({ remote, dataDir }, clock));
  const before = other.remote?.fingerprint;
  rmSync(files.keyFile);
  ownCertificate(dataDir, [], clock.now());
  clock.advance(3_600_000);
  expect(other.remote?.fingerprint).not.toBe(before);
  const client = createClient({ url: `https://${other.remote?.addresses[0]}`, token: TOKEN, ...other.remote });
  expect((await client.getinfo()).alias).toBe('alice');
  await other.close();
});

it('stops although a stranger keeps a connection without a word', async () => {
  const other = await serve(fake, clock, 0, await remoteAccess({ remote: REMOTE, dataDir }, clock));
  const accepted: Socket[] = [];
  const note = (message: unknown): void => void accepted.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', note);
  onTestFinished(() => void unsubscribe('net.server.socket', note));
  const stranger = connectTcp(Number(other.remote?.addresses[0]?.split(':')[1]), '127.0.0.1');
  const gone = once(stranger, 'close');
  await once(stranger, 'connect');
  // The server accepts connections in their order, so it has the stranger's too once it has answered this request.
  await createClient({ url: `https://${other.remote?.addresses[0]}`, token: TOKEN, ...other.remote }).getinfo();
  const atServer = accepted.find(({ remotePort }) => remotePort === stranger.localPort);
  const closed = other.close();
  clock.advance(5_000);
  // The timeout of the TLS handshake would end the connection too, but only later.
  expect(atServer?.destroyed).toBe(true);
  await Promise.all([closed, gone]);
});

describe('the names of the node', () => {
  it.each(['node.example', 'NODE.example:9738', 'localhost:1', '192.0.2.7', '[2001:db8::1]:443'])(
    'let in %s, also from a page of that name',
    async (host) => {
      expect(await statusOf({ host })).toBe(200);
      expect(await statusOf({ host, origin: `https://${host}` })).toBe(200);
    },
  );

  it.each(['evil.example', 'node.example.evil.example', 'node.example:x', '[node.example]'])(
    'keep out %j, which a rebound name would send',
    async (host) => {
      expect(await statusOf({ host })).toBe(403);
    },
  );

  it('keep out pages of other names', async () => {
    for (const origin of ['https://evil.example', 'http://node.example', 'null'])
      expect(await statusOf({ host: 'node.example', origin })).toBe(403);
  });
});

describe('runnel --host', () => {
  it('takes token and fingerprint from flags and variables, and secrets from no flag', async () => {
    const tokenFile = join(dataDir, 'shop.token');
    writeFileSync(tokenFile, `${TOKEN}\n`);
    const colons = fingerprint().toUpperCase().match(/../g)!.join(':');
    const flags = ['--host', address(), '--token-file', tokenFile];
    const variables = { RUNNEL_HOST: address(), RUNNEL_TOKEN: TOKEN, RUNNEL_FINGERPRINT: fingerprint() };
    const results = await Promise.all([
      runnel(['getinfo', ...flags, '--fingerprint', colons]),
      runnel([...flags, '--certificate', join(dataDir, 'tls.cert'), 'getinfo']),
      runnel(['getinfo'], variables),
      runnel(['getinfo', '--host', server.url], { RUNNEL_TOKEN_FILE: tokenFile }),
      runnel(['getinfo', '--host', server.url], variables),
    ]);
    for (const result of results) expect(result).toMatchObject({ status: 0, stderr: '' });
    expect(await runnel(['getinfo', '--datadir', dataDir], variables)).toMatchObject({
      status: 3,
      stderr: expect.stringContaining(`no node runs in the data folder ${dataDir}`),
    });
    const { stdout, stderr } = await runnel(['dashboard'], variables);
    expect(stdout).toBe(`https://${address()}/#token=${TOKEN}\n`);
    expect(stderr).toContain('The browser will warn that the certificate is self-signed');
  });

  it('says what is missing or wrong', async () => {
    const known = { RUNNEL_TOKEN: TOKEN, RUNNEL_FINGERPRINT: fingerprint() };
    const cases: [string[], Record<string, string>, number, string][] = [
      [['--host', address()], {}, 2, 'expected a token for the node'],
      [['--host', address()], { RUNNEL_TOKEN: TOKEN }, 4, '--fingerprint'],
      [
        ['--host', address()],
        { RUNNEL_TOKEN: 'b2'.repeat(32), RUNNEL_FINGERPRINT: fingerprint() },
        4,
        "this node's token",
      ],
      [['--host', address()], { ...known, RUNNEL_FINGERPRINT: '00'.repeat(32) }, 4, `got one with ${fingerprint()}`],
      [['--host', 'node.example'], known, 2, 'expected host:port'],
      [['--host', 'http://node.example:80'], known, 2, 'expected host:port'],
      [['--host', '127.0.0.1:1'], known, 3, 'no node answers at https://127.0.0.1:1'],
    ];
    for (const [args, environment, status, message] of cases) {
      const result = await runnel(['getinfo', ...args], environment);
      expect([args, result]).toEqual([args, { status, stdout: '', stderr: expect.stringContaining(message) }]);
    }
    expect(fingerprintOf(ownCertificate(dataDir, [], clock.now()).cert)).toBe(fingerprint());
  });
});
