/** Makes up a graph with a third as many nodes as channels, as on mainnet. The store checks no signatures. */
import { compare } from 'uint8arrays';
import { scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { fillStore, tell } from '../gossip/gossip-bench.ts';
import { gossipKeys, type ChannelPlan, type GossipKeys } from '../gossip/signed-gossip.ts';

const POLICY = {
  timestamp: 0,
  disabled: false,
  cltvExpiryDelta: 40,
  htlcMinimumMsat: 1n,
  htlcMaximumMsat: 4_000_000_000n,
  feeBaseMsat: 1_000,
  feeProportionalMillionths: 100,
};

const blank = (): Uint8Array => new Uint8Array(64).fill(1);
const keysOf = (name: string): GossipKeys => ({ ...gossipKeys(name), sign: blank, signWithBitcoinKey: blank });

/** This node of the graph has no channel with the measured node. */
export const FAR_NODE = keysOf('graph 7').publicKey;

/** `peers` are the best connected nodes of the graph. */
export function fillGraph(dataDir: string, numChannels: number, peers: readonly NodeId[]): void {
  const nodes = [
    ...peers.map((id) => ({ ...keysOf(id), publicKey: bytesOf(id) })),
    ...range(0, Math.floor(numChannels / 3)).map((index) => keysOf(`graph ${index}`)),
  ];
  const random = new Seeded('graph');
  const plans = range(0, numChannels).map((index): ChannelPlan => {
    const one = index % nodes.length;
    const drawn = Math.floor(random.next() ** 3 * (nodes.length - 1));
    const ends = [one, drawn < one ? drawn : drawn + 1].map((place) => nodes[place] as GossipKeys);
    return {
      shortChannelId: scidFromParts({ blockHeight: 1, transactionIndex: index + 1, outputIndex: 0 }),
      capacitySat: 5_000_000n,
      script: new Uint8Array(),
      ends: ends.sort((a, b) => compare(a.publicKey, b.publicKey)) as [GossipKeys, GossipKeys],
      policies: [POLICY, POLICY],
    };
  });
  fillStore(dataDir, tell(plans));
}
