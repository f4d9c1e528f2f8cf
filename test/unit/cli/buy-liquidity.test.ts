/** The command line buys channels, before a whole node. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { exitStatus } from '../../../src/cli/exit.ts';
import { makeFolder, run, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { meshFor } from '../../harness/mesh/test-meshes.ts';

beforeEach(makeFolder);
afterEach(stop);

async function openShop() {
  const mesh = await meshFor({
    nodes: [
      'alice',
      { name: 'provider', provider: { capitalSat: 5_000_000n } },
      { name: 'shop', empty: true, peers: ['alice'], liquidity: { maxPriceSat: 10_000n } },
    ],
    channels: [['alice', 'provider', 1_000_000n]],
  });
  const { shop } = mesh;
  await start({
    invoice: (input) => shop.invoice(input),
    liquidityQuotes: (input) => shop.liquidityQuotes(input),
    liquidityBuy: (input) => shop.liquidityBuy(input),
    liquidityPurchases: (input) => shop.liquidityPurchases(input),
  });
  return mesh;
}

it('shows the price before anything is bought', async () => {
  const { shop } = await openShop();
  expect((await runnel('liquidity', 'quotes', '1000000')).stdout).toMatch(/provider \(\w+\) +[\d\u202f]+ sat +30 days/);
  const questions: string[] = [];
  const refused = await run(['liquidity', 'buy', '1000000'], {
    ask: async (question) => void questions.push(question),
  });
  expect([refused.status, questions]).toEqual([
    exitStatus.failed,
    [expect.stringMatching(/asks [\d\u202f]+ sat for a channel/)],
  ]);
  expect((await runnel('liquidity', 'buy', '1000000', '--max-price', '5')).stderr).toContain('the limit is 5 sat');
  expect((await shop.liquidityPurchases({})).purchases).toEqual([]);
  expect((await runnel('invoice', '50000')).stderr).toMatch(/buys a channel from provider.*deducts [\d\u202f]+ sat/);
});

it('gives a script the invoice at once', async () => {
  await openShop();
  const { status, stdout } = await runnel('liquidity', 'buy', '1000000', '--json');
  expect(status).toBe(exitStatus.inFlight);
  expect((await runnel('liquidity', 'list')).stdout).toContain(JSON.parse(stdout).invoice);
});
