import { isPendingClose } from '../../../machines/channel/lifecycle.ts';
import { bytesOf, displayHash, hexOf } from '../../../protocols/hex.ts';
import { peerIdFromNodeId } from '../../../protocols/ids.ts';
import { totalOf, type ContributionRule } from '../../lightning/channels/opening/contributions.ts';
import type { SyncProgress } from '../../lightning/gossip/sync-progress.ts';
import type { NodeApi } from '../contract.ts';
import type { GraphSync } from '../contract/sync.ts';
import type { ApiNode } from '../core-parts.ts';
import { alarmsOf } from './closing/pending-api.ts';

export const infoApi = (node: ApiNode): Pick<NodeApi, 'getinfo'> => ({ getinfo: () => getinfo(node) });

async function getinfo(node: ApiNode): ReturnType<NodeApi['getinfo']> {
  const { network, chainName, chainHash, profile } = node.options;
  const { dualFunding, contributions } = node.options;
  const { light } = node.options.chain;
  const tor = node.options.tor?.();
  const tip = node.feed.tip;
  const channels = [...node.channels.all()];
  const reachability = network.reachability?.();
  const best = await node.follower.tip();
  const normal = channels.filter(({ lifecycle }) => lifecycle === 'normal');
  const active = normal.filter(({ isUsable }) => isUsable);
  return {
    nodeId: node.nodeId,
    peerId: peerIdFromNodeId(bytesOf(node.nodeId)).toString(),
    alias: profile.alias,
    color: `#${hexOf(profile.rgbColor)}`,
    network: chainName,
    blockHeight: node.feed.height,
    // A node that has not reached its chain yet knows only the chain's first block.
    blockHash: tip?.hash ?? displayHash(chainHash),
    syncedToChain: tip !== undefined && tip.hash === best?.hash && !node.waking.isChainOld,
    chainBackend: light === undefined ? 'bitcoind' : 'p2p',
    ...(light && { bitcoinPeers: light.peers().map(({ address, hasFilters }) => ({ address, hasFilters })) }),
    addresses: ownAddresses(node),
    ...(tor && { tor }),
    ...(node.remoteSigner && { signer: node.remoteSigner.info() }),
    ...((node.options.rates?.sources.length ?? 0) > 0 && { hasRates: true }),
    ...(dualFunding === true && { dualFunding: ruleView(contributions) }),
    ...(reachability && { reachability: { status: reachability.status, relays: [...reachability.relays] } }),
    numPeers: node.peers.list().filter(({ isConnected }) => isConnected).length,
    numActiveChannels: active.length,
    numInactiveChannels: normal.length - active.length,
    numPendingChannels: channels.length - normal.length,
    numClosingChannels: channels.filter(({ lifecycle }) => isPendingClose(lifecycle)).length,
    numGraphNodes: node.graph.nodeCount,
    numGraphChannels: node.graph.channelCount,
    ...graphSyncOf(node),
    alarms: alarmsOf(node),
  };
}

/** Returns the addresses at which others can dial this node. */
export function ownAddresses({ options }: ApiNode): string[] {
  const { network, profile, dialable = (address) => [address] } = options;
  const tor = options.tor?.();
  // In the strict mode the node listens on loopback, for Tor alone.
  const listened = network
    .listenAddresses()
    .filter((address) => tor?.mode !== 'strict' || address.startsWith('/onion3/'));
  return [...new Set([...profile.announce, ...listened.flatMap(dialable), ...(tor?.onionAddresses ?? [])])];
}

const ruleView = (rule: ContributionRule = { amountsSat: new Map() }) => ({
  contribute: [...rule.amountsSat].map(([peer, amountSat]) => ({ peer, amountSat })),
  totalSat: totalOf(rule),
});

export interface GraphSyncParts {
  readonly gossip: { readonly progress: Pick<SyncProgress, 'progress'> };
}

/** Returns the field `graphSync`, or no field unless the graph is loading. */
export function graphSyncOf({ gossip }: GraphSyncParts): { graphSync?: GraphSync } {
  const { progress } = gossip.progress;
  if (progress === undefined) return {};
  const { numFetched, numWanted } = progress;
  if (numFetched === undefined || numWanted === undefined)
    return { graphSync: { text: 'asks its peers for the list of channels' } };
  const percent = Math.min(99, Math.floor((100 * numFetched) / numWanted));
  return { graphSync: { text: `loads the graph: ${numFetched} of ${numWanted} channels (${percent}%)`, percent } };
}
