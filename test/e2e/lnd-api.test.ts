/** lnd's API of real daemons: the folder, the command, the dashboard, and what a daemon without the feature loads. */
import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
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

const { getInfo, addInvoice, listChannels } = Lightning.method;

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
