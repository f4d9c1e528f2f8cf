import { afterEach, expect, it } from 'vitest';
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
