/** The nodes that a node knows, as the API's methods ask for them. */
import { encodeAlias } from '../../../protocols/gossip/node-announcement.ts';
import type { KnownNodes } from '../../../src/api/answers/refs/find-node.ts';

const SELF = `02${'11'.repeat(32)}`;

/** Returns nodes that have announced these aliases, by their ids. There are no peers and no channels. */
export function knownNodes(aliases: Readonly<Record<string, string>> = {}): KnownNodes {
  const alias = (nodeId: string): Uint8Array | undefined =>
    aliases[nodeId] === undefined ? undefined : encodeAlias(aliases[nodeId]);
  return {
    nodeId: SELF,
    graph: { nodeIds: () => Object.keys(aliases).values() },
    peers: { list: () => [] },
    chosenPeers: new Set(),
    channels: { all: () => [].values() },
    gossip: { store: { alias } },
  };
}
