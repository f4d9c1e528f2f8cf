// @module-tag long
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { parseDescriptor } from '../../../../src/bitcoin/cold/descriptor.ts';
import { renderClosingTree } from '../../../../src/cli/render/closing.ts';
import { formatSat } from '../../../../src/common/amounts.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { bookFaults, netsOf, summaryOf } from '../../../harness/books/books.ts';
import { coldPayments, descriptorOf, nameCold, type ColdType } from '../../../harness/cold/cold-wallet.ts';
import { walletSat } from '../../../harness/endings/books.ts';
import { isClosed, mine, mineUntil, openBetween } from '../../../harness/endings/endings.ts';
import { apiOf, channelWith } from '../../../harness/opening/trio.ts';
import { Guarded, stolenSat } from '../../../harness/towers/guarded.ts';
import { Hosted } from '../../../harness/towers/hosted.ts';

/** Alice has opened a channel to the shop, in which it has 300,000 sat. Only then does the shop name cold storage. */
async function setUp(seed: string, type: ColdType = 'wpkh', legacyClose = false) {
  const mesh = await Mesh.create({
    seed,
    nodes: ['alice', 'shop'],
    legacyClose,
    policyOf: () => ({ toSelfDelay: 10 }),
  });
  const [alice, shop] = mesh.nodes as [MeshNode, MeshNode];
  await openBetween(mesh, alice, shop, 1_000_000n, 300_000_000n);
  await nameCold(mesh, shop, { descriptor: descriptorOf(type) });
  const channel = hexOf(channelWith(shop, alice).data.channelId!);
  const close = async (closer: MeshNode, force = false): Promise<void> => {
    await mesh.outcome(apiOf(closer).close({ channel, force }));
    await mesh.runFor(2_000);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(shop, alice));
  };
  return { mesh, alice, shop, channel, close };
}

describe('a node with cold storage', () => {
  it.each([
    ['shop', 'wpkh', false],
    ['alice', 'tr', false],
    ['alice', 'wsh', true],
  ] as const)('pays a close by %s to %s (legacy: %s), and books it so', async (closer, type, legacyClose) => {
    const { mesh, shop, close } = await setUp('cold close', type, legacyClose);
    const beforeSat = walletSat(shop);
    await close(mesh.named(closer));
    const nets = netsOf(await summaryOf(mesh, shop));
    const paidSat = 300_000n + (nets.closeFee ?? 0n) / 1_000n;
    expect([coldPayments(mesh, type), walletSat(shop)]).toEqual([[[0, paidSat]], beforeSat]);
    expect([nets.coldStorage, nets.withdrawal]).toEqual([-paidSat * 1_000n, undefined]);
    expect([mesh.problems, journalFaults(mesh), await bookFaults(mesh, 1)]).toEqual([[], [], []]);
  });

  it.each(['shop', 'alice'])(
    'sweeps there after a force close by %s, and books only the fee as a cost',
    async (closer) => {
      const { mesh, shop, channel, close } = await setUp('cold sweep', 'tr');
      await close(mesh.named(closer), true);
      const [[index, paidSat] = [], ...others] = coldPayments(mesh, 'tr');
      expect([index, others]).toEqual([0, []]);
      expect(paidSat).toBeGreaterThan(298_000n);
      const nets = netsOf(await summaryOf(mesh, shop));
      expect(nets.coldStorage).toBe(-paidSat! * 1_000n);
      expect(nets.sweepFee).toBeGreaterThan(-3_000_000n);
      const { closingTree } = await apiOf(shop).channel({ channel });
      expect(renderClosingTree(closingTree!)).toMatch(
        new RegExp(`to cold storage: \\w+, fee ${formatSat(300_000n - paidSat!)}`),
      );
      expect(await bookFaults(mesh, 1)).toEqual([]);
    },
  );

  it('pays a close to the wallet while another channel lacks its fee reserve', async () => {
    const mesh = await Mesh.create({ seed: 'cold reserve', nodes: ['alice', 'bob'] });
    const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
    const shop = mesh.add('shop');
    await nameCold(mesh, shop);
    for (const peer of [alice, bob]) await openBetween(mesh, peer, shop, 1_000_000n, 300_000_000n);
    for (const peer of [alice, bob]) {
      await mesh.outcome(mesh.close(peer, channelWith(peer, shop).index));
      await mesh.runFor(2_000);
      await mine(mesh);
    }
    expect([walletSat(shop), coldPayments(mesh)]).toEqual([300_000n, [[0, 300_000n]]]);
  });

  it('stays within the gap limit, skips what others have paid, and goes on there after a restore', async () => {
    const mesh = await Mesh.create({ seed: 'cold gap', nodes: ['shop'] });
    const shop = mesh.named('shop');
    const descriptor = parseDescriptor(descriptorOf('wpkh'), 'regtest');
    const scripts = Array.from({ length: 10 }, (_, index) => hexOf(descriptor.scriptAt(index)));
    const indexes = (...purposes: string[]) =>
      purposes.map((purpose) => scripts.indexOf(hexOf(shop.node.wallet.cold.scriptFor(purpose)!)));
    await nameCold(mesh, shop, { gapLimit: 3, firstIndex: 1 });
    expect(indexes('a', 'b', 'a', 'c', 'd')).toEqual([1, 2, 1, 3, 3]);
    const { height } = mesh.chain;
    mesh.chain.fund([5, 3].map((index) => ({ script: descriptor.scriptAt(index), amountSat: 1_000n })));
    await mesh.everybodySees();
    expect(indexes('a', 'c', 'd')).toEqual([1, 6, 7]);
    shop.crash();
    shop.loseData();
    shop.recovery = { scanFromHeight: height };
    await nameCold(mesh, shop, { gapLimit: 3, firstIndex: 1 });
    expect(indexes('a')).toEqual([6]);
  });
});

describe('a penalty', () => {
  it.each(['the node', 'its own tower', "somebody else's tower"])('by %s goes to cold storage', async (punisher) => {
    const isHosted = punisher === "somebody else's tower";
    const guarded = isHosted ? (await Hosted.watched('cold penalty')).guarded : await Guarded.open('cold penalty');
    const { mesh, bob, mallory, attic } = guarded;
    await nameCold(mesh, bob, { descriptor: descriptorOf('tr') });
    const channel = hexOf(guarded.channel.data.channelId!);
    if (punisher === 'its own tower') await attic.watchFor(bob);
    const kept = await guarded.keepAndPay();
    if (punisher === 'its own tower')
      expect((await mesh.outcome(apiOf(bob).checktowers({}))).checks).toMatchObject([{ passed: true }]);
    if (punisher !== 'the node') await mesh.outcome(bob.stop());
    await guarded.cheat(kept);
    await mine(mesh);
    const paidSat = stolenSat(kept) - mesh.chain.feeSat(guarded.penaltyOf(kept)!.transaction);
    expect(coldPayments(mesh, 'tr')).toContainEqual([0, paidSat]);
    bob.start();
    await mesh.everybodySees();
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    const { pending } = await apiOf(bob).channel({ channel });
    expect(pending?.totals.lostSat).toBe(0n);
    const nets = netsOf(await summaryOf(mesh, bob));
    expect(nets.coldStorage).toBe(
      coldPayments(mesh, 'tr').reduce((sum, [, amountSat]) => sum - amountSat * 1_000n, 0n),
    );
    expect(nets.penalty).toBeGreaterThan(0n);
    expect([guarded.problems, await bookFaults(mesh, 1)]).toEqual([[], []]);
  });
});
