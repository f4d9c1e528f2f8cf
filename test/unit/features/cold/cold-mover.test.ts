// @module-tag long
import { describe, expect, it } from 'vitest';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import type { ColdRule } from '../../../../src/features/cold/settings.ts';
import { bookFaults, netsOf, summaryOf } from '../../../harness/books/books.ts';
import { coldPayments, nameCold, RULE } from '../../../harness/cold/cold-wallet.ts';
import { openBetween } from '../../../harness/endings/endings.ts';
import { alarmsOf, apiOf, channelWith, pays } from '../../../harness/opening/trio.ts';

const MINUTE_MS = 61_000;

/** The shop has four coins, and Alice has opened a channel to it. */
async function setUp(seed: string, coinSat: bigint, pushSat: bigint, rule: Partial<ColdRule> = {}, estimate = 500) {
  const mesh = await Mesh.create({ seed, nodes: ['alice'] });
  const [alice, shop] = [mesh.named('alice'), mesh.add('shop')] as [MeshNode, MeshNode];
  shop.start();
  await mesh.runFor(100);
  mesh.chain.fund([1, 2, 3, 4].map(() => ({ script: shop.node.wallet.newAddress().script, amountSat: coinSat })));
  await mesh.everybodySees();
  await openBetween(mesh, alice, shop, 2_900_000n, pushSat * 1_000n);
  await mesh.chain.setFees({ estimate });
  await nameCold(mesh, shop, { rule: { ...RULE, ...rule } });
  await mesh.runFor(MINUTE_MS);
  const status = () => mesh.outcome(apiOf(shop).cold({}));
  const mine = async (blocks: number, leastFeeratePerKw = 0): Promise<void> => {
    for (let block = 0; block < blocks; block++) mesh.chain.mineAbove(leastFeeratePerKw);
    await mesh.everybodySees();
    await mesh.runFor(MINUTE_MS);
  };
  return { mesh, alice, shop, status, mine };
}

describe('the rule for cold storage', () => {
  it('splices out what a shop earns, each time to a fresh address, and books no expense but the fees', async () => {
    const { mesh, alice, shop, status, mine } = await setUp('cold shop', 25_000n, 0n);
    expect((await status()).waitsFor).toEqual(['hot funds to exceed 500\u202f000 sat']);
    for (const saleSat of [250_000n, 200_000n, 30_000n, 250_000n, 240_000n]) {
      expect(await pays(mesh, alice, shop, saleSat * 1_000n)).toBe('succeeded');
      await mesh.runFor(MINUTE_MS);
      await mine(1);
      const { walletSat, channelsSat } = await status();
      expect(walletSat + channelsSat).toBeLessThanOrEqual(500_000n);
    }
    await mine(20);
    const payments = coldPayments(mesh);
    expect(payments.map(([index]) => index)).toEqual([0, 1, 2]);
    expect(payments[0]).toEqual([0, 100_000n]);
    const { walletSat, channelsSat, movedSat, moves } = await status();
    const nets = netsOf(await summaryOf(mesh, shop));
    expect([walletSat, moves, nets.withdrawal, nets.coldStorage]).toEqual([
      100_000n,
      [],
      undefined,
      -movedSat * 1_000n,
    ]);
    expect(channelsSat + movedSat - nets.spliceFee! / 1_000n).toBe(970_000n);
    expect([mesh.problems, journalFaults(mesh), await bookFaults(mesh, 2)]).toEqual([[], [], []]);
  });

  it('sends surplus coins first, and leaves the wallet its share', async () => {
    const { mesh, shop, status, mine } = await setUp('cold coins', 300_000n, 300_000n);
    await mine(20);
    expect(coldPayments(mesh)).toEqual([[0, 1_000_000n]]);
    expect(channelWith(shop, mesh.named('alice')).data.formerFundings).toBeUndefined();
    const nets = netsOf(await summaryOf(mesh, shop));
    expect([nets.coldStorage, nets.withdrawal]).toEqual([-1_000_000_000n, undefined]);
    expect((await status()).walletSat).toBe(200_000n + nets.walletFee! / 1_000n);
    expect(await bookFaults(mesh, 1)).toEqual([]);
  });

  it('keeps the fee reserve and makes no move for a trifle, even with a limit of nothing', async () => {
    const { mesh, shop, status, mine } = await setUp('cold all', 300_000n, 90_000n, {
      keepHotSat: 0n,
      keepWalletSat: 0n,
    });
    await mine(20);
    expect(coldPayments(mesh)).toHaveLength(1);
    const { availableSat, neededSat } = shop.node.wallet.feeReserve();
    expect([availableSat >= neededSat, availableSat < 20_000n]).toEqual([true, true]);
    expect((await status()).waitsFor).toEqual([
      expect.stringMatching(/^the wallet to have 100\u202f000 sat to spare/),
      expect.stringMatching(/^channel \w+ to have 100\u202f000 sat to spare/),
    ]);
  });

  it('waits for low feerates, and raises an alarm after three days', async () => {
    const { mesh, shop, status, mine } = await setUp('cold dear', 25_000n, 900_000n, {}, 3_000);
    expect(await status()).toMatchObject({ moves: [], waitsFor: ['feerates to fall from 12.0 sat/vB to 5.0 sat/vB'] });
    await mine(432);
    expect(alarmsOf(shop)).toEqual(['cold_waiting']);
    await mesh.chain.setFees({ estimate: 1_250 });
    await mine(1);
    await mine(1);
    expect([coldPayments(mesh), alarmsOf(shop)]).toEqual([[[0, 500_000n]], []]);
  });

  it.each([
    ['splice', 25_000n, 900_000n],
    ['withdrawal', 250_000n, 0n],
  ])('replaces a stuck %s up to the fee limit, also after a restart', async (_, coinSat, pushSat) => {
    const { mesh, shop, status, mine } = await setUp('cold stuck', coinSat, pushSat);
    const feerates: number[] = [];
    for (let round = 0; round < 5; round++) {
      const { moves } = await status();
      expect(moves).toMatchObject([{ amountSat: 500_000n }]);
      feerates.push(Math.floor(moves[0]!.feeratePerKw / 50) * 50);
      if (round === 1) await nameCold(mesh, shop, { rule: RULE });
      await mine(12, 5_000);
    }
    expect(feerates).toEqual([500, 750, 1_100, 1_100, 1_100]);
    expect((await status()).waitsFor).toEqual([expect.stringMatching(/the fee limit allows no RBF attempt$/)]);
    await mine(1);
    expect([coldPayments(mesh), await bookFaults(mesh, 1)]).toEqual([[[0, 500_000n]], []]);
  });

  it("leaves a stuck move alone once the owner's withdrawal spends its change", async () => {
    const { mesh, shop, status, mine } = await setUp('cold built on', 250_000n, 0n, { keepHotSat: 200_000n });
    const address = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
    const { txid } = await mesh.outcome(apiOf(shop).withdraw({ address, amountSat: 150_000n, feeratePerKw: 300 }));
    const waiting = () => shop.node.wallet.unconfirmedTransactions().map((each) => each.getId());
    const before = [(await status()).moves[0]?.txid, txid];
    expect(waiting()).toEqual(before);
    await mine(12, 5_000);
    await mesh.runFor(3 * MINUTE_MS);
    expect(waiting()).toEqual(before);
    expect((await status()).waitsFor).toEqual([expect.stringMatching(/another transaction spends its change$/)]);
  });

  it('waits for an absent peer, and leaves one that fails alone for longer each time', async () => {
    const { mesh, alice, status, mine } = await setUp('cold refused', 25_000n, 900_000n, {}, 3_000);
    alice.crash();
    await mesh.runFor(1_000);
    await mesh.chain.setFees({ estimate: 500 });
    await mine(1);
    expect((await status()).waitsFor[0]).toMatch(/^the wallet to have/);
    expect((await status()).waitsFor[1]).toMatch(/the channel is offline$/);
    let attempts = 0;
    alice.loses = (type) => type === 'splice_ack' && ++attempts > 0;
    alice.start();
    await mesh.runFor(20 * MINUTE_MS);
    expect([attempts, (await status()).waitsFor[1]]).toEqual([
      1,
      expect.stringContaining(`block ${mesh.chain.height + 6} `),
    ]);
    await mine(6);
    await mesh.runFor(5 * MINUTE_MS);
    expect([attempts, (await status()).waitsFor[1]]).toEqual([
      2,
      expect.stringContaining(`block ${mesh.chain.height + 12} `),
    ]);
  });
});
