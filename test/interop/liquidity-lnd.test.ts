/** lnd, which knows nothing of liquidity providers, pays shops that have neither coins nor channels. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startMesh, type TestMesh } from '../../src/devnet/testing/testing.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { balancedBooks, balancesOf, expectPaid, pricePaidBy, TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import { lnd } from '../harness/foreign/programs.ts';

const EMPTY_SHOP = { empty: true, peers: ['alice'], liquidity: { maxPriceSat: 10_000n } };
const FIRST_MSAT = 30_000_123n;
const SECOND_MSAT = 10_000_456n;
/** Neither channel of lnd can carry this alone. */
const SPLIT_MSAT = 210_000_789n;

describe.skipIf(lnd.path === undefined || bitcoind === undefined)('an empty shop', { timeout: TIMEOUT_MS }, () => {
  let mesh: TestMesh;
  const priceOf = (shop: string): Promise<bigint> => pricePaidBy(mesh.node(shop).nodeId, mesh.node('provider'));

  async function sell(shop: string, amountMsat: bigint) {
    const { invoice, inboundWarning, jit } = await mesh.node(shop).invoice({ amountMsat });
    expect(inboundWarning).toBeUndefined();
    await expectPaid(mesh.node('lnd'), { invoice });
    return jit;
  }

  beforeAll(async () => {
    compilePrograms();
    mesh = await startMesh({
      processes: true,
      nodes: [
        'alice',
        { name: 'lnd', implementation: 'lnd' },
        { name: 'provider', provider: { capitalSat: 20_000_000n } },
        { name: 'shop', ...EMPTY_SHOP },
        { name: 'kiosk', ...EMPTY_SHOP },
      ],
      channels: [
        { from: 'lnd', to: 'alice', capacitySat: 200_000n, pushMsat: 0n },
        { from: 'lnd', to: 'provider', capacitySat: 200_000n, pushMsat: 0n },
        { from: 'alice', to: 'provider' },
      ],
    });
  }, TIMEOUT_MS);
  afterAll(() => mesh?.stop(), TIMEOUT_MS);

  it('finds the provider by gossip, and is paid by lnd at the price that it showed', async () => {
    const shop = mesh.node('shop');
    expect((await shop.books()).closingMsat).toBe(0n);
    expect(await balancesOf(shop)).toEqual([]);
    expect((await shop.peers()).peers.map(({ nodeId }) => nodeId)).toEqual([mesh.node('alice').nodeId]);
    const jit = await sell('shop', FIRST_MSAT);
    const priceMsat = await priceOf('shop');
    expect(jit).toMatchObject({ provider: mesh.node('provider').nodeId, priceMsat });
    await expect.poll(() => balancesOf(shop)).toEqual([FIRST_MSAT - priceMsat]);
  });

  it('gets a second payment in full, over the same channel', async () => {
    expect(await sell('shop', SECOND_MSAT)).toBeUndefined();
    await expect
      .poll(() => balancesOf(mesh.node('shop')))
      .toEqual([FIRST_MSAT + SECOND_MSAT - (await priceOf('shop'))]);
  });

  it('buys one channel for one fee when the payment has several parts', async () => {
    const jit = await sell('kiosk', SPLIT_MSAT);
    await expect.poll(() => balancesOf(mesh.node('kiosk'))).toEqual([SPLIT_MSAT - jit!.priceMsat]);
  });

  it("has books that agree with the provider's to the millisatoshi", async () => {
    await mesh.settle();
    expect(await mesh.faults()).toEqual([]);
    for (const name of ['shop', 'kiosk', 'provider']) await balancedBooks(mesh.node(name));
    const { pricesMsat } = await mesh.node('provider').liquiditySales();
    const [shop, kiosk] = [await mesh.node('shop').books(), await mesh.node('kiosk').books()];
    expect(shop.closingMsat + kiosk.closingMsat + pricesMsat).toBe(FIRST_MSAT + SECOND_MSAT + SPLIT_MSAT);
  });

  it('books the price as a fee, which the provider books as income', async () => {
    const [shopMsat, kioskMsat] = [await priceOf('shop'), await priceOf('kiosk')];
    expect(await balancedBooks(mesh.node('shop'))).toEqual({
      receipt: FIRST_MSAT + SECOND_MSAT,
      liquidityFee: -shopMsat,
    });
    expect(await balancedBooks(mesh.node('kiosk'))).toEqual({ receipt: SPLIT_MSAT, liquidityFee: -kioskMsat });
    expect(await balancedBooks(mesh.node('provider'))).toMatchObject({ liquidityIncome: shopMsat + kioskMsat });
  });
});
