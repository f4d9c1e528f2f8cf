import { afterEach, expect, it } from 'vitest';
import { VirtualClock } from '../../src/devnet/testing/virtual-clock.ts';
import { lightning, nodes, stopAll, until, type TestNode } from './network-node.ts';

const limits = { maxConnections: 2 };

afterEach(stopAll);

it.each([
  ['libp2p', () => ({ limits })],
  ['BOLT 8', () => lightning({ limits })],
])(
  'over %s a node with all its places taken admits a peer with a channel beside the strangers, and no other',
  async (transport, full) => {
    const [node] = (await nodes(1, full)) as [TestNode];
    const peers = (await nodes(4, transport === 'libp2p' ? undefined : () => lightning())) as [
      TestNode,
      TestNode,
      TestNode,
      TestNode,
    ];
    const [first, second, kept, stranger] = peers;
    node.handlers.isKept = (nodeId) => nodeId === kept.id;
    for (const peer of [first, second, kept]) await peer.network.connect(node.id, node.address);
    await until(() => expect(node.events).toHaveLength(3));
    expect(node.events.filter((event) => event.startsWith('+'))).toEqual(
      [first, second, kept].map(({ id }) => `+${id} in`),
    );
    // By BOLT 8 whoever dials has its link a moment before the other has looked for a place.
    await stranger.network.connect(node.id, node.address).catch(() => {});
    await until(() =>
      expect(stranger.events.filter((event) => event.startsWith('+'))).toHaveLength(
        stranger.events.filter((event) => event.startsWith('-')).length,
      ),
    );
    expect(node.events).toHaveLength(3);
  },
);

it.each(['libp2p', 'BOLT 8'])(
  'over %s a channel peer reconnects although its host has used up its rate',
  async (transport) => {
    const options = { clock: new VirtualClock(), limits: { maxInboundPerSecond: 1 } };
    const [node, kept] = (await nodes(2, () => (transport === 'libp2p' ? options : lightning(options)))) as [
      TestNode,
      TestNode,
    ];
    node.handlers.isKept = (nodeId) => nodeId === kept.id;
    await kept.network.connect(node.id, node.address);
    await kept.network.disconnect(node.id, 'for a moment');
    await until(() => expect(node.events).toHaveLength(2));
    await kept.network.connect(node.id, node.address);
    await until(() => expect(node.events).toHaveLength(3));
  },
);

it('a bootstrap peer gets a link, unless the node refuses one', async () => {
  const clock = new VirtualClock();
  const [blocked, welcome] = (await nodes(2)) as [TestNode, TestNode];
  const bootstrap = [blocked, welcome].map(({ id, address }) => ({ nodeId: id, address }));
  const [node] = (await nodes(1, () => ({ bootstrap, clock, limits: { pingTimeoutMs: 60_000 } }))) as [TestNode];
  await until(() => expect(node.events).toHaveLength(2));
  node.handlers.mayLink = (nodeId) => nodeId === welcome.id;
  for (const { nodeId } of bootstrap) await node.network.disconnect(nodeId, 'by the user');
  clock.advance(10_000);
  await until(() => expect(welcome.events).toHaveLength(3));
  expect(blocked.events).toHaveLength(2);
});
