// @module-tag long
import { ChannelEventUpdate_UpdateType as UpdateType, Lightning } from 'lightning/generated/lightning_pb.js';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const CHANNELS = 6;

test('SubscribeChannelEvents does not look at every closing channel for each output of another', async () => {
  const channels = Array.from({ length: CHANNELS }, (_, index) => ['alice', index < 3 ? 'bob' : 'carol'] as const);
  const { mesh, host } = await startInProcess(topologyOf({ channels }), { seed: 'many closes', date: START_MS });
  onTestFinished(() => mesh.stop());
  const alice = new LndClient(mesh.node('alice').lnd);
  const events = alice.stream(Lightning.method.subscribeChannelEvents);
  await alice.call(Lightning.method.listPeers);
  for (const { channelId } of (await mesh.node('alice').channels()).channels)
    await mesh.node('alice').close({ channel: channelId, force: true });
  // Each view of a closing channel asks for its peer's alias.
  const views = vi.spyOn(host.simulated('alice').node.gossip.store, 'alias');
  await mesh.mine(1);
  for (let closed = 0; closed < CHANNELS;) if ((await events.next()).type === UpdateType.CLOSED_CHANNEL) closed++;
  await alice.call(Lightning.method.listPeers);
  expect(views.mock.calls.length).toBeGreaterThanOrEqual(CHANNELS);
  expect(views.mock.calls.length).toBeLessThanOrEqual(6 * CHANNELS);
});
