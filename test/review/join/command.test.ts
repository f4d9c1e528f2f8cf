/** `runnel join` before a fake node, a fake faucet and listeners on 127.0.0.1. No test starts a daemon. */
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { lockDataFolder } from '../../../src/adapters/files/lock.ts';
import { seedFileState } from '../../../src/adapters/files/seed-file.ts';
import { onionKeyOf } from '../../../src/adapters/tor/onion-key.ts';
import { makeGuest } from '../../../src/cli/join/data-folder.ts';
import type { LocalRun } from '../../../src/cli/local/local-verbs.ts';
import { encodeInvitation } from '../../../src/common/input/invitation.ts';
import { loadConfig } from '../../../src/daemon/config/config.ts';
import { readEntryPoints } from '../../../src/daemon/entry-points.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { dataDir, makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const nodeId = `02${'1'.repeat(64)}`;
const write = (name: string, text: string): void => writeFileSync(join(dataDir, name), text);
const linkTo = (address: string): string => encodeInvitation({ network: 'main', entryPoints: [{ nodeId, address }] });

async function listener() {
  const seen = { connections: 0 };
  const server = createServer((socket) => void (seen.connections++, socket.destroy())).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return { seen, server, port, address: `/ip4/127.0.0.1/tcp/${port}` };
}

async function running(more: object = {}, settings = ''): Promise<void> {
  const peers = [{ nodeId, connected: true, numChannels: 0 }];
  const info = { ...exampleOutput('getinfo'), network: 'main', ...more };
  await start({ getinfo: async () => info, peers: async () => ({ peers }) });
  const lock = lockDataFolder(dataDir);
  onTestFinished(() => lock.release());
  write('seed', '');
  write('runneld.toml', `network = "main"\n${settings}`);
}

it('dials nothing directly for a node that was started with --tor-mode strict', async () => {
  await running({ tor: { mode: 'strict', state: 'ready', onionAddresses: [] } });
  const { seen, address } = await listener();
  await runnel('join', linkTo(address));
  expect(seen.connections).toBe(0);
});

it("blames Tor, and not the link's port, if Tor does not run", async () => {
  const socks = await listener();
  await once(socks.server.close(), 'close');
  await running({}, `[tor]\nmode = "strict"\nsocks = "127.0.0.1:${socks.port}"\n`);
  expect((await runnel('join', linkTo((await listener()).address))).stderr).toContain('Tor');
});

it('says that a link with only an onion address needs Tor', async () => {
  await running();
  const onion = onionKeyOf(new Uint8Array(32).fill(1)).host.replace('.onion', '');
  expect((await runnel('join', linkTo(`/onion3/${onion}:9736`))).stderr).toContain('Tor');
});

it('stores no entry point that it has called wrong', { tags: ['long'], timeout: 120_000 }, async () => {
  await running();
  const stranger = { nodeId: `02${'2'.repeat(64)}`, address: (await listener()).address };
  const { stderr } = await runnel('join', encodeInvitation({ network: 'main', entryPoints: [stranger] }));
  expect(stderr).toContain('the address is at fault');
  expect(readEntryPoints(dataDir)).toEqual([]);
});

it('makes a guest as --passphrase-file and --words-out say', async () => {
  write('passphrase', 'correct horse battery staple\n');
  const options = { passphraseFile: join(dataDir, 'passphrase'), wordsOut: join(dataDir, 'words') };
  const call = { dataDir, namedDataDir: dataDir, options, surroundings: { environment: {} } } as unknown as LocalRun;
  const cluster = { host: '127.0.0.1', chainPort: 1, faucetPort: 2, secret: '5a'.repeat(12) };
  await makeGuest(call, loadConfig({ dataDir, environment: {} }).config, cluster, 'dana');
  expect([seedFileState(dataDir), existsSync(options.wordsOut)]).toEqual(['encrypted', true]);
});
