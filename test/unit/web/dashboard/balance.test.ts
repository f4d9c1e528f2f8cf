/** The overview's balance counts each satoshi once, after every step of a node. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { sumOf } from '../../../../protocols/units.ts';
import { overviewOf } from '../../../../src/api/answers/overview-api.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { spliceOrder } from '../../../../src/devnet/testing/simulated/splices.ts';
import { balanceParts } from '../../../../src/web/dashboard/views/overview/balance-parts.ts';
import { channelsOf } from '../../../harness/backup/lossy-mesh.ts';

const MOST_FEES_MSAT = 5_000_000n;
const asText = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);

it('changes only by fees while channels open, splice and close', async () => {
  const policyOf = () => ({ minimumDepth: 3, toSelfDelay: 6, irrevocableDepth: 6 });
  const mesh = await Mesh.create({ seed: 'one balance', nodes: ['alice', 'bob'], policyOf, hasBlockNotices: true });
  onTestFinished(() => mesh.end());
  mesh.allowsHardship = true;
  const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
  const shownMsat = () =>
    sumOf(balanceParts(JSON.parse(JSON.stringify(atOnce(overviewOf(alice.node)), asText))).map(([, msat]) => msat));
  const channel = () => channelsOf(alice).at(-1)!;

  async function follow(what: string, act: () => Promise<unknown>): Promise<void> {
    const beforeMsat = shownMsat();
    const changes = new Set<bigint>();
    const until = (): boolean => (changes.add(shownMsat() - beforeMsat), false);
    const acting = act();
    for (let blocks = 0; blocks < 10; blocks++) {
      await mesh.clock.run({ untilMs: mesh.clock.now() + 1_000, until, maxTimers: 100_000 });
      mesh.chain.mine(1);
    }
    await mesh.outcome(acting);
    await mesh.everybodySees();
    expect(
      [...changes].filter((msat) => msat > 0n || msat < -MOST_FEES_MSAT),
      what,
    ).toEqual([]);
    expect(shownMsat(), what).toBeLessThan(beforeMsat);
  }

  await follow('opening', () => mesh.openChannel(alice, bob, 1_000_000n));
  for (const way of ['in', 'toWallet'] as const)
    await follow(way, () =>
      alice.node.splicer.splice(channel(), spliceOrder(alice.node, channel(), way, 100_000n, 1_000)),
    );
  await follow('closing', () => mesh.close(alice, channel().index));
});
