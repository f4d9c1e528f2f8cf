/** Nostr Wallet Connect with the built programs. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { openNode } from '../../src/daemon/embedded/open-node.ts';
import { ProcessHost } from '../../src/devnet/testing/processes/host.ts';
import { processMesh } from '../../src/devnet/testing/processes/mesh.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { PAIR } from '../harness/mesh/test-meshes.ts';
import { albyApp, listening, rawApp } from '../harness/nwc/apps.ts';
import { startRelay } from '../harness/nwc/relay.ts';
import { scanTerminal } from '../harness/qr.ts';

let host: ProcessHost;

beforeAll(async () => {
  compilePrograms();
  host = await ProcessHost.start(topologyOf({ channels: PAIR }), { seed: 'nwc', chain: undefined });
});
afterAll(() => host?.stop());

const nwc = async (words: string): Promise<string> =>
  (await promisify(execFile)(host.state.commandPath('alice'), ['nwc', ...words.split(' ')])).stdout;

it("an app scans the code of a cluster's node, and pays once through kill -9 and a warp", async () => {
  const mesh = await processMesh(host);
  const keysend = { pubkey: mesh.node('bob').nodeId, amount: 1_000_000 };
  const printed = await nwc('create --budget-sat 10000 --per day');
  const uri = scanTerminal(printed)!;
  expect(printed).toContain(`${uri}\n\nThe connection nwc-1 may receive and spend 10\u202f000 sat per day.`);
  const phone = albyApp(uri);
  await phone.payKeysend(keysend);
  expect(await nwc('list')).toMatch(/nwc-1 .* 9\u202f000 sat .*ws:\/\/127\.0\.0\.1:\d+ +connected/s);

  const relay = await startRelay();
  const other = rawApp(JSON.parse(await nwc(`create --budget-sat 5000 --relay ${relay.url} --json`)).uri, relay);
  const request = other.request('pay_keysend', keysend);
  await other.send(request);
  await mesh.restart('alice');
  await mesh.warp('2d');
  await listening(mesh.node('alice'));
  relay.deliver(request);
  await other.drain();
  expect((await mesh.node('alice').payments()).total).toBe(2);
  expect(await phone.getBalance()).toEqual({ balance: 10_000_000 });
  expect(await nwc('revoke nwc-1')).toBe('The connection nwc-1 is revoked.\n');
  await expect(phone.payKeysend(keysend)).rejects.toMatchObject({ code: 'UNAUTHORIZED' });
});

it('openNode asks for a relay, and dials the one of its settings only for a connection', async () => {
  const relay = await startRelay();
  const { url: rpcUrl, cookieFile: rpcCookieFile } = host.cluster.chain;
  const open = async (relays: string[]) => {
    const node = await openNode({
      dataDir: join(host.state.path, 'embedded'),
      listen: [],
      lightning: { listen: [] },
      chain: { rpcUrl, rpcCookieFile },
      nwc: { relays },
    });
    onTestFinished(() => node.close());
    return node;
  };
  const bare = await open([]);
  const hint = expect.stringMatching(/with relays, such as wss:.*nwc\.relays/);
  await expect(bare.createnwc()).rejects.toMatchObject({ code: 'nwc_relay_missing', hint });
  await bare.close();

  const node = await open([relay.url]);
  expect([await node.nwcs(), relay.dials]).toEqual([{ connections: [] }, 0]);
  const { invoice } = await albyApp((await node.createnwc()).uri).makeInvoice({ amount: 1_000 });
  expect((await node.invoices()).invoices).toMatchObject([{ invoice, tokenId: 1 }]);
});
