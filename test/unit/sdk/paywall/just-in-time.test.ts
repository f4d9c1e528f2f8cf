import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { payer } from '../../../../src/sdk/pay/payer.ts';
import { paywall } from '../../../../src/sdk/paywall/paywall.ts';

it("a paywall's first payment buys the channel of an empty node, and counts in full", async () => {
  const mesh = await startMesh({
    nodes: [
      'alice',
      { name: 'hub', provider: { capitalSat: 20_000_000n } },
      { name: 'shop', empty: true, peers: ['alice'], liquidity: { maxPriceSat: 10_000n } },
    ],
    channels: [['alice', 'hub']],
  });
  const [alice, shop] = [mesh.node('alice'), mesh.node('shop')];
  const folder = mkdtempSync(join(tmpdir(), 'runnel-paywall-'));
  const pay = paywall({
    node: shop.url,
    token: (await shop.createtoken({ can: ['invoice', 'refund'] })).token,
    folder,
  });
  onTestFinished(async () => {
    await pay.close();
    await mesh.stop();
    rmSync(folder, { recursive: true });
  });
  const handler = pay.fetch({ msat: 20_000_000n }, () => new Response('42'));
  const { fetch } = payer({
    node: alice.url,
    token: alice.token,
    budget: { perDaySat: 25_000n, perRequestSat: 25_000n },
    fetch: (input, init) => handler(new Request(input, init)),
  });

  expect(await (await fetch('http://localhost/report')).text()).toBe('42');
  const { invoices } = await shop.invoices({ status: 'paid' });
  const feeMsat = invoices[0]?.liquidityFeeMsat ?? 0n;
  expect(feeMsat).toBeGreaterThan(0n);
  expect(invoices).toMatchObject([{ receivedMsat: 20_000_000n - feeMsat }]);
});
