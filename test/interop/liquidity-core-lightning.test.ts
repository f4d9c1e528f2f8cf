/** Tries Core Lightning's experimental LSPS2 in both roles. */
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import type { Contact } from '../../scripts/bench/liquidity/ldk-node.ts';
import type { Market, RunnelNode } from '../../scripts/bench/liquidity/market.ts';
import { CLN_MAINNET_DELAYS } from '../../src/devnet/cluster/foreign/cln/launch.ts';
import { findBitcoinCli } from '../../src/devnet/cluster/foreign/mixed.ts';
import { describeChain } from '../../src/devnet/cluster/foreign/shared-chain.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { CoreLightning } from '../harness/foreign/core-lightning.ts';
import { ForeignProcess } from '../harness/foreign/foreign-process.ts';
import { balancesOf, expectPaid, pricePaidBy, TIMEOUT_MS, withMarket } from '../harness/foreign/liquidity.ts';

const amountMsat = 100_000_123n;
/** Only a `lightningd` that was built with Rust has the two plugins, so it has a variable of its own. */
const program = process.env.RUNNEL_LIGHTNINGD_LSPS || undefined;
const suite = describe.skipIf(program === undefined || bitcoind === undefined);

async function start(market: Market, name: string, extraArgs: readonly string[]): Promise<CoreLightning> {
  const { group, folder } = market;
  const { rpc, url, cookieFile } = market.chain;
  const bitcoinCli = findBitcoinCli() ?? 'bitcoin-cli';
  const chain = await describeChain(rpc, { rpcPort: Number(new URL(url).port), cookieFile, bitcoinCli });
  const process = new ForeignProcess({ group, name, program: program!, folder, extraArgs });
  const node = await CoreLightning.start({ process, chain }, [...CLN_MAINNET_DELAYS, '--disable-plugin=cln-grpc']);
  market.follow(name, () => node.height());
  return node;
}

suite('Core Lightning buys from Runnel', { timeout: TIMEOUT_MS }, () => {
  let market: Market;
  let provider: RunnelNode;
  withMarket(async (started) => {
    market = started;
    provider = await market.runnelProvider();
  });

  it.each([
    { mode: 'fixed', asked: `${amountMsat}msat`, chosen: {} },
    { mode: 'variable', asked: 'any', chosen: { amountMsat } },
  ])('by LSPS2 with a $mode amount', async ({ mode, asked, chosen }) => {
    const { nodeId, address } = provider.contact;
    const buyer = await start(market, mode, ['--experimental-lsps-client']);
    await buyer.connect(nodeId, address);
    const request = { lsp_id: nodeId, amount_msat: asked, description: mode, label: mode };
    const { bolt11 } = await buyer.call('lsps-lsps2-invoice', request, z.object({ bolt11: z.string() }));
    await expectPaid(market.payer, { invoice: bolt11, ...chosen });
    const localMsat = amountMsat - (await pricePaidBy(buyer.nodeId, provider.client));
    await market.confirm();
    await expect.poll(() => buyer.channels()).toMatchObject([{ isUsable: true, localMsat }]);
  });
});

suite('Runnel cannot buy from Core Lightning', { timeout: TIMEOUT_MS }, () => {
  let market: Market;
  let provider: CoreLightning;
  let contact: Contact;
  withMarket(async (started) => {
    market = started;
    // The plugin gives its reasons only at this level.
    vi.stubEnv('CLN_PLUGIN_LOG', 'cln_lsps=debug');
    provider = await start(market, 'provider', [
      '--experimental-lsps2-service',
      `--experimental-lsps2-promise-secret=${'42'.repeat(32)}`,
      `--plugin=${join(import.meta.dirname, '../harness/foreign/lsps2-policy.mjs')}`,
    ]);
    contact = { nodeId: provider.nodeId, address: provider.address };
    await market.fund(await provider.newAddress());
    await market.openTo(contact);
  });

  it.each([
    { reason: 'it forwards no fixed amount', asked: { amountMsat }, chosen: {}, logged: /MppNotSupported/ },
    { reason: 'its channel has no anchors', asked: {}, chosen: { amountMsat }, logged: /ERROR.*anchors/ },
  ])('since $reason, and nobody loses money', async ({ asked, chosen, logged }) => {
    const { client: shop } = await market.runnelShop(contact, ['--liquidity-providers', contact.nodeId]);
    const { invoice, jit } = await shop.invoice(asked);
    expect(jit).toMatchObject({ provider: contact.nodeId, priceMsat: 2_000_000n });
    expect(await market.payer.pay({ invoice, ...chosen })).toMatchObject({ status: 'failed' });
    await expect.poll(() => logged.test(provider.process.log)).toBe(true);
    expect(await balancesOf(shop)).toEqual([]);
    expect(await market.chain.mempool()).toEqual([]);
  });
});
