/** Breaks a splice and its replacement at each of their steps, while payments go on. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { faultsOf } from '../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { replacementOrder, spliceOrder, spliceWays } from '../../src/devnet/testing/simulated/splices.ts';
import { channelsOf } from '../harness/backup/lossy-mesh.ts';

const ignore = (): void => {};
const channelOf = (node: MeshNode) => channelsOf(node)[0]!;
const endOf = (mesh: Mesh): string => mesh.story().split('\n').slice(-60).join('\n');

async function setUp(minimumDepth = 1) {
  const mesh = await Mesh.create({
    seed: 'splices',
    nodes: ['alice', 'bob'],
    policyOf: () => ({ minimumDepth }),
    watchesConduct: true,
    hasBlockNotices: true,
  });
  onTestFinished(() => mesh.end());
  const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
  await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n, { pushMsat: 500_000_000n }));
  await mesh.settle();
  return { mesh, alice, bob };
}

/** Alice splices, replaces that if she can, and a block locks it. */
async function spliceOnce(mesh: Mesh, alice: MeshNode, round: number): Promise<void> {
  const way = spliceWays[round % spliceWays.length]!;
  const order = spliceOrder(alice.node, channelOf(alice), way, 10_000n, 1_000);
  alice.node.splicer.splice(channelOf(alice), order).catch(ignore);
  await mesh.runFor(500);
  if (alice.isUp) alice.node.splicer.splice(channelOf(alice), replacementOrder(channelOf(alice), 0)).catch(ignore);
  await mesh.runFor(500);
  await mesh.mine(1);
  await mesh.runFor(100);
}

describe('a splice', () => {
  it.each(['alice', 'bob'])('keeps every invariant if %s is killed at any of its effects', async (name) => {
    const { mesh, alice, bob } = await setUp();
    const doomed = mesh.named(name);
    let effect = 0;
    for (let isKilled = true; isKilled;) {
      const splicing = spliceOnce(mesh, alice, effect);
      doomed.crashAfter((effect += 1));
      await splicing;
      isKilled = !doomed.isUp;
      await mesh.settle();
      expect(faultsOf(mesh), `effect ${effect}\n${endOf(mesh)}`).toEqual([]);
    }
    expect(effect).toBeGreaterThan(20);
    expect(channelOf(bob).data.formerFundings!.length).toBeGreaterThan(effect / 2);
  });

  it.each([1, 3])('is locked at a depth of %d, while the old funding is too young to be announced', async (depth) => {
    const { mesh, alice, bob } = await setUp(depth);
    await mesh.outcome(
      alice.node.splicer.splice(channelOf(alice), { kind: 'in', amountSat: 50_000n, feeratePerKw: 1_000 }),
    );
    await mesh.runFor(500);
    // Bob has Alice's lock when he sees the block.
    bob.chainLagMs = 200;
    for (let block = 0; block < depth; block++) await mesh.mine(1);
    await mesh.runFor(1_000);
    expect([channelOf(bob)?.data.fundingSatoshis, faultsOf(mesh)]).toEqual([2_050_000n, []]);
  });

  it('keeps every invariant if the link breaks at any of its messages', async () => {
    const { mesh, alice, bob } = await setUp();
    const broken = new Set<string>();
    for (let round = 0, isCut = true; isCut; round++) {
      let count = 0;
      isCut = false;
      alice.loses = bob.loses = (type) => {
        if (!/^(stfu|splice_|tx_|start_batch|commitment_signed)/.test(type) || count++ !== round) return isCut;
        broken.add(type);
        return (isCut = true);
      };
      mesh.pay(bob, alice, 1_000_000n).catch(ignore);
      await spliceOnce(mesh, alice, 0);
      alice.loses = bob.loses = () => false;
      mesh.cut(alice, bob);
      await mesh.runFor(100);
      await mesh.settle();
      expect(faultsOf(mesh), `message ${round}\n${endOf(mesh)}`).toEqual([]);
    }
    expect([...broken]).toEqual(
      expect.arrayContaining(['stfu', 'tx_complete', 'tx_signatures', 'tx_ack_rbf', 'splice_locked']),
    );
  });
});
