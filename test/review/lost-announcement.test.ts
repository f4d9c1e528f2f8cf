import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { channelOf } from '../harness/endings/endings.ts';
import { restart } from '../harness/losses/attacks.ts';

it('announces a channel after a restart, if the node had stopped between the signatures and the broadcast', async () => {
  const mesh = await Mesh.create({ seed: 'lost announcement', nodes: ['hub', 'peer'] });
  onTestFinished(() => mesh.end());
  const [hub, peer] = [mesh.named('hub'), mesh.named('peer')];
  for (const { node } of mesh.nodes) node.gossip.publish = () => {};
  await mesh.outcome(mesh.openChannel(hub, peer, 1_000_000n));
  await mesh.until('the funding transaction is broadcast', () => mesh.chain.hasUnconfirmed);
  await mesh.mine(6);
  await mesh.runFor(1_000);
  const { value, data } = channelOf(hub, peer);
  expect([value.announcement, hub.node.graph.channelCount]).toEqual(['announced', 0]);
  await restart(mesh, hub);
  const direction = hub.nodeId < peer.nodeId ? 0 : 1;
  expect(peer.node.graph.policy(data.shortChannelId!, direction)).toMatchObject({ disabled: false });
});
