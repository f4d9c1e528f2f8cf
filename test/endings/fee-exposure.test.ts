import { describe, expect, it } from 'vitest';
import { FeeEstimateUnavailableError } from '../../src/bitcoin/chain/errors.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { replayChannel } from '../../src/lightning/channels/replay.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, tell } from '../harness/endings/endings.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { mineOnly, mineUntil } from '../harness/mesh/adversity.ts';

async function opened(amountSat: bigint) {
  const mesh = await Mesh.create({ seed: 'feerate', nodes: ['opener', 'accepter'] });
  const [opener, accepter] = mesh.nodes as [MeshNode, MeshNode];
  await openBetween(mesh, opener, accepter, amountSat, 0n);
  const propose = async (feeratePerKw: number): Promise<number> => {
    await tell(mesh, opener, accepter, { type: 'setFeerate', feeratePerKw });
    await mesh.runFor(1_000);
    return channelOf(accepter, opener).data.feeratePerKw;
  };
  /** The opener's own bounds no longer hold it back. */
  const turnDishonest = () => tell(mesh, opener, accepter, { type: 'feeEstimate', feeratePerKw: 250_000 });
  /** The opener keeps its commitment, pays its balance, and mines that commitment. Returns the accepter's loss. */
  const cheat = async (): Promise<bigint> => {
    const { commitment } = copyCommitment(channelOf(opener, accepter), opener.node.options.signer, () => undefined);
    await propose(1_000);
    await mesh.outcome(mesh.pay(opener, accepter, 320_000_000n));
    await mesh.runFor(1_000);
    const [balanceMsat, beforeSat] = [channelOf(accepter, opener).data.toLocalMsat, walletSat(accepter)];
    expect(balanceMsat).toBe(320_000_000n);
    opener.crash();
    await mineOnly(mesh, [commitment]);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    return balanceMsat / 1_000n - (walletSat(accepter) - beforeSat);
  };
  return { mesh, opener, accepter, propose, turnDishonest, cheat };
}

it('an accepter refuses a feerate of 250 times its estimate', async () => {
  const mesh = await Mesh.create({ seed: 'feerate', nodes: ['opener', 'accepter'] });
  const [opener, accepter] = mesh.nodes as [MeshNode, MeshNode];
  await openBetween(mesh, opener, accepter, 330_000n, 0n);
  await tell(mesh, opener, accepter, { type: 'setFeerate', feeratePerKw: 250_000 });
  await mesh.runFor(1_000);
  const taken = channelOf(accepter, opener).data.feeratePerKw;
  // What that state costs once it is revoked.
  const { commitment } = copyCommitment(channelOf(opener, accepter), opener.node.options.signer, () => undefined);
  await tell(mesh, opener, accepter, { type: 'setFeerate', feeratePerKw: 1_000 });
  await mesh.runFor(1_000);
  await mesh.outcome(mesh.pay(opener, accepter, 320_000_000n));
  await mesh.runFor(1_000);
  const [balanceMsat, beforeSat] = [channelOf(accepter, opener).data.toLocalMsat, walletSat(accepter)];
  opener.crash();
  await mineOnly(mesh, [commitment]);
  await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
  expect(walletSat(accepter) - beforeSat).toBeGreaterThanOrEqual(balanceMsat / 1_000n);
  expect(taken).toBe(1_000);
});

it('an opener that cheats with the highest feerate that it can get burns no more than that fee', async () => {
  const { mesh, opener, accepter, propose, turnDishonest, cheat } = await opened(330_000n);
  await turnDishonest();
  for (const feeratePerKw of [250_000, 12_501]) {
    expect(await propose(feeratePerKw)).toBe(1_000);
    await mesh.until('both are back', () => channelOf(opener, accepter).isUsable);
    await mesh.runFor(1_000);
  }
  expect(await propose(12_500)).toBe(12_500);
  const lostSat = await cheat();
  expect(lostSat).toBeGreaterThan(0n);
  expect(lostSat).toBeLessThanOrEqual(14_050n);
});

describe('honest nodes', () => {
  const journalOf = (node: MeshNode, peer: MeshNode) =>
    node.node.channelStore.journal(channelOf(node, peer).index, 0, 1_000);

  it('follow a sudden spike and its end without a refusal, and their journals replay', async () => {
    const { mesh, opener, accepter } = await opened(5_000_000n);
    const feerates: number[] = [];
    const estimates: (number | undefined)[] = [];
    const floors: number[] = [];
    for (const mempoolMinimum of [40_000, 40_000, 0, 0]) {
      await mesh.chain.setFees({ mempoolMinimum, estimate: 1_000 });
      await mesh.mine(1);
      await mesh.runFor(1_000);
      feerates.push(channelOf(accepter, opener).data.feeratePerKw);
      estimates.push(channelOf(accepter, opener).data.feeEstimatePerKw);
      floors.push(await mesh.outcome(opener.node.options.chain.floorFeeratePerKw()));
    }
    // Bitcoin peers tell a light node only the step of 10% in which their floor lies, and it takes the upper end.
    const floor = Mesh.usualChainBackend === 'p2p' ? 41_867 : 40_000;
    expect(floors[1]).toBe(floor);
    expect(feerates).toEqual([10_000, Math.ceil(floor * 1.25), 1_000, 1_000]);
    expect([estimates[1], estimates[3]]).toEqual([floor, undefined]);
    expect(channelOf(opener, accepter).data.refusedFeeratePerKw).toBeUndefined();
    expect(replayChannel(journalOf(accepter, opener))).toMatchObject({ ok: true });
    expect(replayChannel(journalOf(opener, accepter))).toMatchObject({ ok: true });
  });

  it('agree at the second attempt on a feerate that rose between two blocks', async () => {
    const { mesh, opener, accepter, propose } = await opened(5_000_000n);
    await mesh.chain.setFees({ estimate: 40_000 });
    opener.node.feeEstimate.refresh();
    await mesh.runFor(1_000);
    await propose(40_000);
    await mesh.until('both are back', () => channelOf(opener, accepter).isUsable);
    await mesh.runFor(1_000);
    expect(await propose(40_000)).toBe(40_000);
  });

  it('agree on up to 100 sat/vB while the accepter has no estimate', async () => {
    const { mesh, opener, accepter, propose, turnDishonest } = await opened(5_000_000n);
    accepter.node.options.chain.feeratePerKw = (blocks) => Promise.reject(new FeeEstimateUnavailableError(blocks));
    await mesh.mine(1);
    await mesh.runFor(1_000);
    await turnDishonest();
    expect([await propose(25_000), await propose(25_001)]).toEqual([25_000, 25_000]);
    expect(channelOf(accepter, opener).lifecycle).toBe('normal');
  });
});
