/** lnd's API of real daemons: the folder, the command, the dashboard, and what a daemon without the feature loads. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { ProcessHost } from '../../src/devnet/testing/processes/host.ts';
import { processMesh } from '../../src/devnet/testing/processes/mesh.ts';
import type { TestMesh } from '../../src/devnet/testing/testing.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { LndClient } from '../harness/lnd-api/client.ts';

const { getInfo, addInvoice, listChannels, listInvoices, subscribeInvoices } = Lightning.method;

let mesh: TestMesh;
let dataDir: string;
beforeAll(async () => {
  compilePrograms();
  const host = await ProcessHost.start(topologyOf({ nodes: ['alice', 'bob'], channels: [] }), {
    seed: 'lnd',
    chain: undefined,
    lndApi: true,
  });
  mesh = await processMesh(host);
  dataDir = host.state.dataDir('alice');
});
afterAll(() => mesh?.stop());

const fileOf = (kind: string): string => join(dataDir, 'lnd/data/chain/bitcoin/regtest', `${kind}.macaroon`);
const clientOf = (kind: string): LndClient =>
  new LndClient({ ...mesh.node('alice').lnd, macaroon: readFileSync(fileOf(kind), 'hex') });
const runnel = (...args: string[]): string =>
  execFileSync(process.execPath, [programPath('runnel'), '--datadir', dataDir, ...args], { encoding: 'utf8' });
function restartWith(setting: string): Promise<void> {
  writeFileSync(join(dataDir, 'runneld.toml'), `[lnd]\n${setting}\n`);
  return mesh.restart('alice');
}

it("writes lnd's folder, whose three macaroons have their own rights", async () => {
  const { socket, rest, cert } = mesh.node('alice').lnd;
  expect(JSON.parse(readFileSync(join(dataDir, 'lnd/endpoints.json'), 'utf8'))).toEqual({ grpc: socket, rest });
  expect([socket, rest]).toEqual([
    expect.stringMatching(/^localhost:\d+$/),
    expect.stringMatching(/^https:\/\/127\.0\.0\.1:\d+$/),
  ]);
  expect(readFileSync(join(dataDir, 'lnd/tls.cert'), 'base64')).toBe(cert);
  expect(statSync(fileOf('admin')).mode & 0o077).toBe(0);
  const may = (kind: string) =>
    Promise.all(
      [listChannels, addInvoice].map((method) =>
        clientOf(kind)
          .call(method)
          .then(
            () => true,
            () => false,
          ),
      ),
    );
  expect(await Promise.all(['admin', 'readonly', 'invoice'].map(may))).toEqual([
    [true, true],
    [true, false],
    [false, true],
  ]);
  expect((await clientOf('readonly').rest('GET /v1/getinfo')).json.alias).toBe('alice');
});

it('keeps the access through a restart and a revert, and replaces a revoked macaroon at the next start', async () => {
  const access = mesh.node('alice').lnd;
  await mesh.revert(await mesh.snapshot());
  expect(mesh.node('alice').lnd).toEqual(access);
  const leaked = clientOf('invoice');
  expect(runnel('token', 'list')).toMatch(/lnd-admin +full access/);
  runnel('token', 'revoke', 'lnd-invoice');
  await mesh.restart('alice');
  expect(mesh.node('alice').lnd).toEqual(access);
  await expect(leaked.call(addInvoice)).rejects.toThrow('was revoked');
  await Promise.all([clientOf('invoice').call(addInvoice), new LndClient(access).call(getInfo)]);
});

it("continues lnd's indexes, also after the setting is gone", async () => {
  const add = async (memo: string): Promise<bigint> => (await clientOf('admin').call(addInvoice, { memo })).addIndex;
  expect(await add('before')).toBeLessThan(4_990n);
  for (const [place, setting] of ['indexes_after = 5000', 'indexes_after = 5000', ''].entries()) {
    await restartWith(setting);
    expect(await add(`new ${place}`)).toBe(5_001n + BigInt(place));
  }
  const { invoices } = await clientOf('admin').call(listInvoices, { indexOffset: 4_990n });
  expect(invoices.map(({ memo }) => memo)).toEqual(['new 0', 'new 1', 'new 2']);
  const resumed = clientOf('admin').stream(subscribeInvoices, { addIndex: 4_990n, settleIndex: 4_000n });
  expect((await resumed.next()).memo).toBe('new 0');
  resumed.cancel();
});

it('lets only the pages of listed origins read what REST answers', async () => {
  const ask = async (method: string, origin: string) => {
    const { ca, access } = clientOf('admin');
    const asked = request(`${access.rest}/v1/getinfo`, { method, ca, headers: { origin }, agent: false }).end();
    const [response] = (await once(asked, 'response')) as [IncomingMessage];
    const allowed = (what: string) => response.resume().headers[`access-control-allow-${what}`];
    return [response.statusCode, allowed('origin'), allowed('headers')];
  };
  const [page, app, headers] = [
    'https://app.example',
    'capacitor://localhost',
    'Content-Type, Accept, Grpc-Metadata-Macaroon',
  ];
  expect(await ask('OPTIONS', page)).toEqual([501, undefined, undefined]);
  await restartWith(`rest_origins = ["${page}/", "${app}"]`);
  expect(await ask('OPTIONS', page)).toEqual([200, page, headers]);
  expect(await ask('GET', app)).toEqual([500, app, headers]);
  expect(await ask('OPTIONS', `${page}.other.example`)).toEqual([200, undefined, headers]);
  await restartWith('rest_origins = ["*"]');
  expect(await ask('OPTIONS', 'https://other.example')).toEqual([200, 'https://other.example', headers]);
});

it('`runnel lnd create` prints a link and a QR code', async () => {
  const text = runnel('lnd', 'create', 'phone', '--budget-sat', '10000', '--per', 'day', '--qr');
  expect(text).toMatch(/may see all transactions and receive and spend 10\s000 sat per day/);
  expect(text).toMatch(/[▀▄█]{3}/);
  const { host, searchParams } = new URL(/lndconnect:\S+/.exec(text)![0]);
  const macaroon = Buffer.from(searchParams.get('macaroon')!, 'base64url').toString('hex');
  const app = new LndClient({ ...mesh.node('alice').lnd, rest: `https://${host}`, macaroon });
  expect((await app.rest('GET /v1/getinfo')).json.alias).toBe('alice');
  expect(runnel('lnd', 'create', '--link-host', 'node.example')).toMatch(/^lndconnect:\/\/node\.example:\d+\?/);
});

it("a daemon loads lnd's definitions and servers only if a port is on", () => {
  /** Returns the code that the daemon may ever load, if it never imports the chunks that match. */
  function reachable(skipped: RegExp): string {
    const texts = new Map([[programPath('runneld'), '']]);
    for (const path of texts.keys()) {
      texts.set(path, readFileSync(path, 'utf8'));
      for (const [, name] of texts.get(path)!.matchAll(/\b(?:from|import)[\s(]*"(\.\/[^"]+)"/g))
        if (!skipped.test(name!) && !texts.has(join(path, '..', name!))) texts.set(join(path, '..', name!), '');
    }
    return [...texts.values()].join('\n');
  }
  const marks = (text: string): boolean[] =>
    ['fileDesc', 'grpc-status', 'BinaryWriter'].map((mark) => text.includes(mark));
  expect(marks(reachable(/^$/))).toEqual([true, true, true]);
  expect(marks(reachable(/open-lnd/))).toEqual([false, false, false]);
});

describeInBrowser('the dashboard', () => {
  it("shows a node's connection details in each form", async () => {
    const browser = await startBrowser();
    try {
      const visitor = await Visitor.open(browser, mesh.dashboard!, { calm: true });
      await visitor.goTo('#/overview');
      await visitor.page.getByRole('button', { name: 'lnd API …' }).first().click();
      const shown = (what: string): Promise<string> => visitor.page.getByLabel(`The ${what}`).inputValue();
      const { socket, rest, macaroon, cert } = mesh.node('alice').lnd;
      expect([await shown('gRPC address'), await shown('REST URL'), await shown('Admin macaroon')]).toEqual([
        socket,
        rest,
        fileOf('admin'),
      ]);
      if (process.env.RUNNEL_SCREENSHOTS)
        await visitor.page.screenshot({ path: join(process.env.RUNNEL_SCREENSHOTS, 'lnd-api.png') });
      for (const [form, what, text] of [
        ['Hex', 'Admin macaroon', macaroon],
        ['Base64', 'TLS certificate', cert],
      ] as const) {
        await visitor.page.getByLabel('Show the credentials as').selectOption(form);
        await expect.poll(() => shown(what)).toBe(text);
      }
      expect(visitor.offences).toEqual([]);
    } finally {
      await browser.close();
    }
  });
});
