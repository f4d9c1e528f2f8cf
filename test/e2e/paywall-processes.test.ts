import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startMesh } from '../../src/devnet/testing/testing.ts';
import { payer } from '../../src/sdk/pay/payer.ts';

const PRICE_MSAT = 250n;

/**
 * The primary of node:cluster keeps a connection open and unread if the worker to which it hands it is killed just then.
 * So the buyer gives up on a silent one, and its payer repeats the request.
 */
const impatient: typeof fetch = (address, init) =>
  fetch(
    address,
    new Headers(init?.headers).has('authorization') ? { ...init, signal: AbortSignal.timeout(8_000) } : init,
  );

it('serves a buyer from all workers of node:cluster, and charges each request once though leaders are killed', async () => {
  const mesh = await startMesh({ channels: [['buyer', 'shop']] });
  const folder = mkdtempSync(join(tmpdir(), 'runnel-processes-'));
  const [node, shop] = [mesh.node('buyer'), mesh.node('shop')];
  const app = spawn(process.execPath, ['test/harness/paywall/cluster-app.mjs'], {
    env: { ...process.env, NODE: shop.url, TOKEN: shop.token, FOLDER: folder },
    stdio: ['ignore', 'pipe', 'inherit'],
    detached: true,
  });
  onTestFinished(async () => {
    process.kill(-app.pid!, 'SIGKILL');
    await once(app, 'close');
    await mesh.stop();
    rmSync(folder, { recursive: true, force: true });
  });
  const url = String(await once(app.stdout, 'data')).trim();
  const buyer = payer({ node: node.url, token: node.token, creditSat: 200n, fetch: impatient });
  const ask = async (): Promise<string> => (await buyer.fetch(url)).text();
  const leader = (): number => Number(readFileSync(join(folder, 'runnel.pid'), 'utf8'));

  const pids = [];
  for (let request = 0; request < 6; request++) pids.push(await ask());
  expect(new Set(pids).size).toBe(3);

  const killed = new Set<number>();
  let sent = 0;
  const askMany = async (): Promise<void> => {
    while (sent < 400) {
      if (++sent % 150 === 0) process.kill([...killed.add(leader())].at(-1)!, 'SIGKILL');
      pids.push(await ask());
    }
  };
  await Promise.all(Array.from({ length: 10 }, askMany));
  expect(killed.size).toBe(2);
  expect(pids.filter((pid) => /^\d+$/.test(pid))).toHaveLength(406);
  const { payment } = await buyer.fetch(url);
  expect(payment?.leftMsat).toBe(200_000n - 407n * PRICE_MSAT);
  await buyer.close();
  expect((await node.payments({})).payments).toHaveLength(1);
});
