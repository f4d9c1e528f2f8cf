/** Tests the work that nodes are spared: migrations at their start, and the depths of blocks that come together. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { FUNDING_TIMEOUT_BLOCKS } from '../../machines/channel/resolution/deadlines.ts';
import { imageOf } from '../../src/adapters/sqlite/database-image.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';

async function twoNodes(): Promise<Mesh> {
  const mesh = await Mesh.create({ seed: 'start', nodes: ['alice', 'bob'], policyOf: () => ({ minimumDepth: 3 }) });
  onTestFinished(() => mesh.end());
  return mesh;
}

it('a node finds all of its migrations done, since NODE_MIGRATIONS lists them', async () => {
  const mesh = await twoNodes();
  const [started, unused] = [mesh.named('alice').database, mesh.world.databases.take()];
  const applied = 'SELECT * FROM migrations ORDER BY rowid';
  expect(unused.all(applied)).toEqual(started.all(applied));
  expect(imageOf(unused).schema.toSorted()).toEqual(imageOf(started).schema.toSorted());
});

it('an accepter that was down keeps a channel whose funding confirmed after its time', async () => {
  const mesh = await twoNodes();
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.runFor(1_000);
  for (const node of mesh.nodes) await mesh.outcome(node.stop());
  for (let block = 0; block < FUNDING_TIMEOUT_BLOCKS; block++) mesh.chain.mineOnly([]);
  mesh.chain.mine(3);
  bob.start();
  await mesh.until('bob has caught up', () => bob.isReady);
  expect(bob.node.channels.get(0)).toMatchObject({ lifecycle: 'confirming', data: { confirmation: { depth: 3 } } });
});

it.each([
  { blocks: [1, 1, 1, 1, 1, 1, 1], depths: [1, 2, 3, 4, 5, 6] },
  { blocks: [6], depths: [1, 6] },
  { blocks: [2, 2, 20], depths: [1, 2, 4, 24] },
])('a channel hears of the depths $depths if blocks come as $blocks, and is announced', async ({ blocks, depths }) => {
  const mesh = await twoNodes();
  await mesh.outcome(mesh.openChannel(mesh.named('alice'), mesh.named('bob'), 1_000_000n));
  await mesh.runFor(1_000);
  for (const count of blocks) await mesh.mine(count);
  await mesh.runFor(1_000);
  for (const { node } of mesh.nodes) {
    const events = node.channelStore.journal(0, 0, 100).map(({ entry }) => entry.event);
    expect(events.flatMap((event) => (event.type === 'fundingDepth' ? [event.depth] : []))).toEqual(depths);
    expect(node.channels.get(0)?.value.announcement).toBe('announced');
  }
});
