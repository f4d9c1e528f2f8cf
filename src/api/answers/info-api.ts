import { isEnding } from '../../../machines/channel/lifecycle.ts';
import { bytesOf, displayHash, hexOf } from '../../../protocols/hex.ts';
import { peerIdFromNodeId } from '../../../protocols/ids.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import type { ChainFeed } from '../../lightning/chain/chain-feed.ts';
import type { ChainFollower } from '../../lightning/chain/chain-follower.ts';
import type { Waking } from '../../lightning/chain/waking.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { Network } from '../../lightning/network/network.ts';
import type { LightningOptions } from '../../lightning/options.ts';
import type { PeerManager } from '../../lightning/peers/peer-manager.ts';
import type { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import type { NodeApi } from '../contract.ts';
import type { TorInfo } from '../contract/node.ts';
import { alarmsOf } from './closing/pending-api.ts';
import { graphSyncOf, type GraphSyncParts } from './graph-sync-view.ts';
import type { RaisedAlarms } from './reads.ts';

/** The parts of a node that `getinfo` uses. */
export interface InfoApiParts extends RaisedAlarms, GraphSyncParts {
  readonly nodeId: NodeId;
  readonly options: Pick<LightningOptions, 'chainName' | 'chainHash' | 'profile' | 'dialable' | 'rates'> & {
    readonly tor?: (() => TorInfo) | undefined;
    readonly network: Pick<Network, 'listenAddresses' | 'reachability'>;
    readonly chain: Pick<Chain, 'light'>;
  };
  readonly waking: Pick<Waking, 'isChainOld'>;
  readonly feed: Pick<ChainFeed, 'tip' | 'height'>;
  readonly follower: Pick<ChainFollower, 'tip'>;
  readonly channels: Pick<ChannelManager, 'all' | 'get'>;
  readonly peers: Pick<PeerManager, 'list'>;
  readonly graph: Pick<ChannelGraph, 'nodeCount' | 'channelCount'>;
}

export const infoApi = (node: InfoApiParts): Pick<NodeApi, 'getinfo'> => ({ getinfo: () => getinfo(node) });

async function getinfo(node: InfoApiParts): ReturnType<NodeApi['getinfo']> {
  const { network, chainName, chainHash, profile, dialable = (address) => [address] } = node.options;
  const { light } = node.options.chain;
  const tor = node.options.tor?.();
  // In the strict mode the node listens on loopback, for Tor alone.
  const listened = network
    .listenAddresses()
    .filter((address) => tor?.mode !== 'strict' || address.startsWith('/onion3/'));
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
    addresses: [...new Set([...profile.announce, ...listened.flatMap(dialable), ...(tor?.onionAddresses ?? [])])],
    ...(tor && { tor }),
    ...((node.options.rates?.sources.length ?? 0) > 0 && { hasRates: true }),
    ...(reachability && { reachability: { status: reachability.status, relays: [...reachability.relays] } }),
    numPeers: node.peers.list().filter(({ isConnected }) => isConnected).length,
    numActiveChannels: active.length,
    numInactiveChannels: normal.length - active.length,
    numPendingChannels: channels.length - normal.length,
    numClosingChannels: channels.filter(({ lifecycle }) => isEnding(lifecycle)).length,
    numGraphNodes: node.graph.nodeCount,
    numGraphChannels: node.graph.channelCount,
    ...graphSyncOf(node),
    alarms: alarmsOf(node),
  };
}
