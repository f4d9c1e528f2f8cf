/** Tests what other nodes hear of a node after it has started again. */
import { expect, it, onTestFinished } from 'vitest';
import { decodeAlias } from '../../protocols/gossip/node-announcement.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';

const MINUTE_MS = 60_000;
const WEEK_MS = 7 * 24 * 60 * MINUTE_MS;

/** Returns alice, who has a channel with bob, and what carol has heard of her, who is connected to bob alone. */
async function setUp() {
  const mesh = await Mesh.create({ seed: 'announcement', nodes: ['alice', 'bob', 'carol'] });
  onTestFinished(() => mesh.end());
  const [alice, bob, carol] = [mesh.named('alice'), mesh.named('bob'), mesh.named('carol')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.outcome(mesh.connect(carol, bob));
  await mesh.mine(6);
  await mesh.runFor(2 * MINUTE_MS);
  const { store } = carol.node.gossip;
  const heard = () => ({ alias: decodeAlias(store.alias(alice.nodeId)!), time: store.nodeTimestamp(alice.nodeId)! });
  const restart = async (forMs: number): Promise<void> => {
    await mesh.outcome(alice.stop());
    alice.start();
    await mesh.runFor(forMs);
  };
  return { alice, heard, restart };
}

it('a node that starts with another alias makes it known', async () => {
  const { alice, heard, restart } = await setUp();
  expect(heard().alias).toBe('alice');
  alice.options = { profile: { alias: 'alicia', rgbColor: Uint8Array.of(1, 2, 3), announce: [] } };
  await restart(11_000);
  expect(heard().alias).toBe('alicia');
});

it('a node that starts as it was says nothing of itself, until a week after the last time', async () => {
  const { alice, heard, restart } = await setUp();
  const before = heard();
  await restart(2 * MINUTE_MS);
  expect(heard()).toEqual(before);
  alice.clockSkewMs = WEEK_MS - 10 * MINUTE_MS;
  await restart(2 * MINUTE_MS);
  expect(alice.node.gossip.store.nodeTimestamp(alice.nodeId)).toBe(before.time);
  await restart(6 * MINUTE_MS);
  expect(alice.node.gossip.store.nodeTimestamp(alice.nodeId)).toBe(before.time + WEEK_MS / 1_000);
});
