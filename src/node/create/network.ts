import type { ChannelData } from '../../../machines/channel/data.ts';
import { hasOwnFunds } from '../../../machines/channel/dual-funding/funding-views.ts';
import type { ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { p2wsh } from '../../../machines/commitment/scripts.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { NodeId, Sat } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import type {
  ChainParts,
  ChannelParts,
  CoreParts,
  NetworkParts,
  NodeOptions,
  StreamRows,
} from '../../api/core-parts.ts';
import { verifiesChannels } from '../../bitcoin/chain/chain.ts';
import type { StorageError } from '../../common/storage/database.ts';
import { Backups } from '../../lightning/backup/backups.ts';
import { Waking } from '../../lightning/chain/waking.ts';
import { relaysZeroFee } from '../../lightning/chain/zero-fee-relay.ts';
import { channelStandings, localChannels, type InboundFeeOf } from '../../lightning/channels/local-channels.ts';
import { newAlias } from '../../lightning/channels/opening/aliases.ts';
import { ChannelAccepter, type ChannelAccepterOptions } from '../../lightning/channels/opening/channel-accepter.ts';
import { ChannelOpener } from '../../lightning/channels/opening/channel-opener.ts';
import { zeroFeeRefusal } from '../../lightning/channels/opening/zero-fee-refusal.ts';
import { Discovery } from '../../lightning/discovery/discovery.ts';
import type { Stake } from '../../lightning/gossip/direct-gossip.ts';
import { GossipService, type GossipServiceOptions } from '../../lightning/gossip/gossip-service.ts';
import { createAnnouncer } from '../../lightning/gossip/own/announcing.ts';
import { ChannelUpdates } from '../../lightning/gossip/own/channel-updates.ts';
import { OwnAnnouncements } from '../../lightning/gossip/own/own-announcements.ts';
import { PeerAliases } from '../../lightning/gossip/peer-aliases.ts';
import type { LightGossip } from '../../lightning/gossip/unchecked.ts';
import { ChannelHook } from '../../lightning/hooks/channel-hook.ts';
import { Backlog } from '../../lightning/peers/backlog.ts';
import { initFeatures, nodeFeatures, asChosen, withAttestation } from '../../lightning/peers/offered-features.ts';
import { peerLog } from '../../lightning/peers/peer-log.ts';
import { PeerManager } from '../../lightning/peers/peer-manager.ts';
import { PeerStore } from '../../lightning/peers/peer-store.ts';
import { BalanceFees } from '../../lightning/policies/balance-fees.ts';
import { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import { LiquidityStore } from '../../lightning/routing/liquidity/liquidity-store.ts';
import { MissionControl } from '../../lightning/routing/liquidity/mission-control.ts';
import { Router } from '../../lightning/routing/router.ts';

type Earlier = ChannelParts &
  StreamRows &
  ChainParts &
  Pick<CoreParts, 'nodeId' | 'dispatcher' | 'risk' | 'tasks'> &
  Pick<ChannelAccepterOptions, 'isJit' | 'refuseChannels'> & { readonly isOwnLsp: (nodeId: NodeId) => boolean };

export function createNetwork(options: NodeOptions, earlier: Earlier): NetworkParts {
  const { database, clock, chainHash, network, logger, randomBytes, peerTiming, feeUpdateRate, weights } = options;
  const { nodeId: self, dispatcher, channels, policies, closingScript, feed, funding } = earlier;
  const onStorageError = (error: StorageError): void =>
    logger.warn({ err: error }, 'data about the network could not be saved');
  const store = new PeerStore(database);
  const chosenPeers = new Set<NodeId>(store.named());
  const isKept = (nodeId: NodeId): boolean => {
    if (!peers.isWanted(nodeId)) return false;
    // At this point the peer is "wanted", meaning that we keep reconnecting to it. Return true if we also have money at
    // stake with the peer. If a wanted peer has no Lightning channel with us, money is involved in another way: we are
    // either paying the peer through a stream channel, or buying a channel from the peer.
    const theirs = channels.ofPeer(nodeId);
    return theirs.length === 0 || theirs.some(({ data }) => hasStake(data));
  };
  const isTrusted = (nodeId: NodeId): boolean => isKept(nodeId) || chosenPeers.has(nodeId);
  const isNeeded = (nodeId: NodeId): boolean =>
    peers.isWanted(nodeId) || chosenPeers.has(nodeId) || channels.ofPeer(nodeId).length > 0;
  const log = peerLog(logger, clock, isKept);
  const peers: PeerManager = new PeerManager({
    peerLog: log,
    network,
    clock,
    logger,
    store,
    // Use a getter to compute our feature bits on demand. They depend on the chain backend's version, which is not
    // known yet at this point.
    get features() {
      return asChosen(withAttestation(initFeatures, options), options);
    },
    chainHash,
    ...(peerTiming && { timing: peerTiming }),
    isUrgent: (nodeId) => channels.ofPeer(nodeId).some(({ htlcs }) => htlcs.size > 0),
    onForgotten: (nodeId) => chosenPeers.delete(nodeId),
  });
  const graph = new ChannelGraph();
  const liquidity = new MissionControl(clock);
  const inboundFeeOf: InboundFeeOf = (channel) => updates.theirs(channel)?.inboundFee;
  const router = new Router({
    self,
    chainHash,
    graph,
    liquidity,
    ...(weights && { weights }),
    localChannels: (peer) => localChannels(channels, peer, inboundFeeOf),
    clock,
    schedule: options.schedule,
    channelStandings: () => channelStandings(channels, inboundFeeOf),
  });
  const light: LightGossip | undefined = verifiesChannels(options.chain)
    ? undefined
    : { ownOutput: (shortChannelId) => ownOutput(channels, shortChannelId), isTrusted };
  const stakeOf = (nodeId: NodeId): Stake => {
    if (!isKept(nodeId)) return 'none';
    return channels.ofPeer(nodeId).some(({ htlcs }) => htlcs.size > 0) ? 'htlcs' : 'channel';
  };
  const isChosen = (nodeId: NodeId): boolean => isTrusted(nodeId) || discovery?.has(nodeId) === true;
  const peerAliases = new PeerAliases({
    database,
    hasLiveChannel: (nodeId) => channels.ofPeer(nodeId).length > 0,
    formerPeers: earlier.channelStore.formerPeers(),
    onStorageError,
  });
  const onNodeForgotten = (nodeId: NodeId, alias: Uint8Array): void => peerAliases.nodeForgotten(nodeId, alias);
  const gossip = createGossip(options, { self, graph, router, light, stakeOf, isChosen, onNodeForgotten });
  const isOfNoUse = (nodeId: NodeId): boolean => gossip.isOfNoUse(nodeId);
  const { peerSources: sources } = options;
  const discovery: Discovery | undefined =
    sources &&
    new Discovery({ ...options, sources, peers, graph, store: gossip.store, isTrusted, isNeeded, isOfNoUse });
  const waking = new Waking(options, { channels, dispatcher, feed, follower: earlier.follower, peers, discovery });
  feed.isMissed = () => waking.postponesDeadlines;
  const updates = new ChannelUpdates({
    self,
    chainHash,
    channels,
    gossip: gossip.store,
    sign: (hash) => options.signer.node.signGossip(hash),
    database,
    clock,
    onStorageError,
  });
  const announcer = createAnnouncer({
    ...options,
    self,
    gossip,
    graph,
    updates,
    sendToPeer: (peer, message) => peers.send(peer, [message]),
  });
  const announcements = new OwnAnnouncements(policies, announcer);
  const opening = {
    feeEstimate: () => earlier.feeEstimate.feeratePerKw,
    channels,
    dispatcher,
    clock,
    chainHash,
    featuresWith: (nodeId: NodeId) => peers.channelFeatures(nodeId),
    refuseChannels: earlier.refuseChannels,
    slotsFor(nodeId: NodeId, format: ChannelFormat, spentSat: Sat) {
      // A validating signer computes its own reserve from `max_accepted_htlcs`.
      const knowsLimit = !options.signer.isRemote && hasFeature(peers.features(nodeId), 'option_htlc_output_limit');
      return earlier.reserve.newSlots(format, knowsLimit, spentSat);
    },
    newScript: () => closingScript.current(),
    newAlias: () => newAlias(channels, randomBytes),
    blockHeight: () => feed.height,
  };
  const channelHook = new ChannelHook({ ...options, alarms: earlier.alarms, tasks: earlier.tasks });
  const couldCloseAnother = (): boolean => earlier.reserve.couldCloseAnotherZeroFee(opening.feeEstimate());
  return {
    peers,
    discovery,
    waking,
    isKept,
    isNeeded,
    backlog: new Backlog(dispatcher, isKept),
    peerLog: log,
    chosenPeers,
    opener: new ChannelOpener({
      ...opening,
      logger,
      randomBytes,
      peers,
      needsChange: ({ amountSat, fundingFeeratePerKw: feeratePerKw, choice }) =>
        funding.needsChange({ amountSat, feeratePerKw, script: p2wsh(new Uint8Array()) }, choice),
      isZeroFeeWith: (nodeId) =>
        options.opensZeroFee === true &&
        relaysZeroFee(options) &&
        hasFeature(peers.features(nodeId), 'zero_fee_commitments'),
      fund: (requests, choice) => funding.fund(requests, choice),
    }),
    channelHook,
    accepter: new ChannelAccepter({
      ...opening,
      hook: channelHook,
      channelPolicy: options.channelPolicy,
      isJit: earlier.isJit,
      maxUnfunded: options.maxUnfunded,
      fundsTogether: (nodeId) => peers.fundsTogether(nodeId),
      zeroFeeRefusal: (nodeId) =>
        zeroFeeRefusal(options, { isOwnLsp: earlier.isOwnLsp, couldCloseAnother, peerLog: log }, nodeId),
      risk: earlier.risk,
      zeroConfPeers: options.zeroConfPeers ?? [],
      send: (nodeId, messages) => peers.send(nodeId, messages),
    }),
    backups: new Backups({
      onWritten: (numChannels) => options.events.publish({ type: 'backup', timeMs: options.clock.now(), numChannels }),
      ...options,
      ...earlier,
      chain: earlier.startChain,
      file: options.backupFile,
      gossip,
      peers,
    }),
    graph,
    liquidity,
    liquidityStore: new LiquidityStore({ database, clock, onStorageError }),
    router,
    gossip,
    peerAliases,
    updates,
    announcer,
    announcements,
    balanceFees: new BalanceFees({
      channels,
      policies,
      clock,
      dispatcher,
      ...(feeUpdateRate && { rate: feeUpdateRate }),
      announce: (channel) => announcements.update(channel),
      knownFees: (channel) => announcements.delayed(channel.index)?.known,
    }),
  };
}

/**
 * Returns true if real money is at stake in the channel. Not every channel has money in it: anybody can open a channel
 * for free by naming a funding outpoint that does not exist.
 */
const hasStake = (data: ChannelData): boolean =>
  hasOwnFunds(data) || data.isZeroConf === true || data.shortChannelId !== undefined;

/**
 * Looks up one of our own channels by `scid`. Returns the channel's funding output if the output is confirmed and
 * unspent.
 */
function ownOutput(channels: ChannelParts['channels'], scid: bigint): ReturnType<LightGossip['ownOutput']> {
  for (const { data } of channels.withId(scid)) {
    const { shortChannelId, funding, confirmation, fundingSpend } = data;
    if (shortChannelId !== scid || funding === undefined || confirmation === undefined || fundingSpend !== undefined)
      continue;
    return { txid: displayTxid(funding.txid), amountSat: confirmation.amountSat, script: confirmation.script };
  }
  return undefined;
}

function createGossip(
  { chain, gossipChain, chainHash, database, network, clock, signatures, givenGraph, logger }: NodeOptions,
  {
    router,
    ...parts
  }: Pick<GossipServiceOptions, 'self' | 'graph' | 'light' | 'stakeOf' | 'isChosen' | 'onNodeForgotten'> & {
    readonly router: Router;
  },
): GossipService {
  return new GossipService({
    ...parts,
    chainHash,
    chain: gossipChain ?? chain,
    database,
    network,
    apply: (change) => router.applyGossip(change),
    clock,
    knownFeatures: nodeFeatures,
    signatures,
    givenGraph,
    // Log a stack trace only for internal errors. For other gossip problems, a trace would not help.
    onProblem: (error) =>
      logger.warn(error.code === 'gossip_internal' ? { err: error } : { code: error.code }, `gossip: ${error.message}`),
  });
}
