// @module-tag long
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { loadConfig } from '../../../src/daemon/config/config.ts';
import { startNode } from '../../../src/daemon/start-node.ts';
import { startChainServer, type ChainServer } from '../../../src/devnet/regtest/server.ts';
import { TestChain } from '../../harness/chain/fixtures.ts';
import { noteLog } from '../../harness/node/node-parts.ts';

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'runnel-first-start-'))));
afterEach(() => rmSync(folder, { recursive: true }));

it("writes nothing without bitcoind's login, so that a passphrase can still be chosen", async () => {
  const { config } = loadConfig({ dataDir: folder });
  await expect(startNode(config, noteLog().logger)).rejects.toThrow(/login.*is missing.*--chain-rpc-cookie-file/s);
  expect(readdirSync(folder)).toEqual([]);
});

describe('a start that finds a seed, but no block', () => {
  const NOT_NEW = expect.stringContaining('the seed is not new');
  let server: ChainServer;
  beforeEach(async () => {
    const { chain, clock } = TestChain.funded(1);
    server = await startChainServer({ chain, clock, folder, port: 0 });
  });
  afterEach(() => server.close());

  /** Starts a node and stops it, and returns what it logged. Without a chain, it stops while it waits for one. */
  async function startOnce(name: string, hasChain = true): Promise<string[]> {
    const dataDir = join(folder, name);
    mkdirSync(dataDir, { recursive: true });
    const flags = {
      'chain.rpc_url': `http://127.0.0.1:${server.port}`,
      // A node whose cookie file is missing waits for bitcoind to write it.
      'chain.rpc_cookie_file': hasChain ? server.cookieFile : join(folder, 'none'),
      listen: '/ip4/127.0.0.1/tcp/0',
      'lightning.listen': '127.0.0.1:0',
    };
    const { config } = loadConfig({ dataDir, flags });
    const { logger, lines } = noteLog();
    const node = await startNode(config, logger);
    if (hasChain) await node.up;
    await node.stop();
    return lines;
  }

  it('takes it for new if an interrupted start made it, and for an old one otherwise', async () => {
    expect(await startOnce('first', false)).toContainEqual(expect.stringContaining('made a new seed'));
    mkdirSync(join(folder, 'second'));
    copyFileSync(join(folder, 'first/seed'), join(folder, 'second/seed'));
    expect(await startOnce('first')).not.toContainEqual(NOT_NEW);
    expect(await startOnce('second')).toContainEqual(NOT_NEW);
  });
});
