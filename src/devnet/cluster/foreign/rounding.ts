/** Makes up for lnd, which tells the balances of a channel in whole satoshis only. */
import type { Msat } from '../../../../protocols/units.ts';
import type { NodeSnapshot } from '../snapshot.ts';

const MSAT_PER_SAT = 1_000n;

const rounds = ({ implementation }: NodeSnapshot): boolean => implementation === 'lnd';

/** Gives each lnd the balances that its peers tell, where those are within a satoshi of its own. */
export function withExactBalances(nodes: readonly NodeSnapshot[]): NodeSnapshot[] {
  const exact = nodes.filter((node) => !rounds(node)).flatMap(({ channels }) => channels);
  return nodes.map((node) => {
    if (!rounds(node)) return node;
    const channels = node.channels.map((own) => {
      const other = exact.find(({ channelId }) => channelId === own.channelId);
      if (other === undefined || !isWithin(other.remoteMsat - own.localMsat, MSAT_PER_SAT - 1n)) return own;
      return { ...own, localMsat: other.remoteMsat, remoteMsat: other.localMsat };
    });
    return { ...node, channels };
  });
}

/** Returns by how much the change of a node's balance may be off. Of a channel between two lnds, nobody tells more. */
export function roundingMsat(node: NodeSnapshot, nodes: readonly NodeSnapshot[]): Msat {
  if (!rounds(node)) return 0n;
  const rounded = node.channels.filter(({ nodeId }) => nodes.some((peer) => peer.id === nodeId && rounds(peer)));
  return BigInt(rounded.length) * (MSAT_PER_SAT - 1n);
}

export const isWithin = (differenceMsat: Msat, mostMsat: Msat): boolean =>
  differenceMsat <= mostMsat && -differenceMsat <= mostMsat;
