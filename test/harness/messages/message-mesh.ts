import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';

/**
 * Makes a mesh with a channel for each pair of letters, which name its nodes. A pair with `?` after it is a channel that
 * is not announced, and a single letter a node without channels.
 */
export async function meshOf(pairs: string, seed = 'messages'): Promise<Mesh> {
  const mesh = await Mesh.create({ seed, nodes: [...new Set(pairs.match(/[a-z]/g))] });
  const channels = [...pairs.matchAll(/([a-z])([a-z])(\??)/g)];
  for (const [, a = '', b = '', mark] of channels)
    await mesh.outcome(mesh.openChannel(mesh.named(a), mesh.named(b), 200_000n, { announce: mark === '' }));
  await mesh.mine(7);
  const announced = channels.filter(([, , , mark]) => mark === '');
  const publicNodes = [...new Set(announced.flatMap(([, a = '', b = '']) => [a, b]))].map((name) => mesh.named(name));
  await mesh.until('all know the graph', () =>
    publicNodes.every(
      ({ node }) =>
        node.graph.channelCount === announced.length &&
        publicNodes.every(({ nodeId }) => node.gossip.store.nodeTimestamp(nodeId) !== undefined),
    ),
  );
  await mesh.settle();
  return mesh;
}

/** Returns the letters of these nodes. */
export const namesOf = (mesh: Mesh, nodeIds: readonly string[]): string =>
  nodeIds.map((id) => mesh.nodes.find(({ nodeId }) => nodeId === id)?.name).join('');
