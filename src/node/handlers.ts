/**
 * Wires up a node's components. Each function in this file builds the callbacks for one component. Through these
 * callbacks, a component can call any other component, regardless of the order in which the two were created.
 */
import type { ChannelStateValue } from '../../machines/channel/channel.ts';
import { lifecycleOf } from '../../machines/channel/lifecycle.ts';
import { isDualFundingPending } from '../../machines/channel/splice/attempts.ts';
import { forwardViolation } from '../../machines/forwarding/invariants.ts';
import type { HtlcChange } from '../../machines/htlc/htlc-table.ts';
import { hexOf } from '../../protocols/hex.ts';
import type { NodeId } from '../../protocols/units.ts';
import { hasFeature } from '../../protocols/wire/features.ts';
import { lostChannelEntry } from '../api/answers/events/feed-events.ts';
import { streamEvent } from '../api/answers/trade/stream-views.ts';
import type { BlockRef } from '../bitcoin/chain/chain.ts';
import { during } from '../common/runtime/activity.ts';
import type { TurnHandlers } from '../common/runtime/dispatcher.ts';
import { StorageError } from '../common/storage/database.ts';
import type { BlockHandlers } from '../lightning/chain/chain-follower.ts';
import { closeToCold } from '../lightning/chain/cold-payouts.ts';
import { losesBalance } from '../lightning/chain/zero-conf-watch.ts';
import type { ChannelEffectHandlers } from '../lightning/channels/channel-outbox.ts';
import type { LiveChannel } from '../lightning/channels/live-channel.ts';
import { lacksAlias, newAlias } from '../lightning/channels/opening/aliases.ts';
import { QuiescenceWatch } from '../lightning/channels/quiescence-watch.ts';
import { ResponseTimeouts } from '../lightning/channels/response-timeouts.ts';
import { ResumptionWatch } from '../lightning/channels/resumption-watch.ts';
import { SpliceRateLimit } from '../lightning/channels/splicing/splice-rate-limit.ts';
import { slotsWarning } from '../lightning/fees/htlc-slots.ts';
import type { NetworkHandlers } from '../lightning/network/network.ts';
import { PeerRouter } from '../lightning/peers/peer-router.ts';
import type { PeerHandlers } from '../lightning/peers/peer.ts';
import type { StreamListener } from '../lightning/streams/streams.ts';
import { overriding } from './gate/overriding.ts';
import type { NodeParts } from './node-parts.ts';

/** Returns the handlers that perform the channels' effects after a turn. */
export function channelWorld(parts: NodeParts): ChannelEffectHandlers {
  const { options, dispatcher, peers, opener, funding, announcements } = parts;
  const answers = new ResponseTimeouts({
    clock: options.clock,
    overdue: (channelIndex, message) =>
      dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'answerOverdue', message } }),
  });
  const pauses = new QuiescenceWatch({
    clock: options.clock,
    timedOut: (channelIndex) =>
      dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'quiescenceTimedOut' } }),
  });
  const resumptions = new ResumptionWatch({
    clock: options.clock,
    featuresOf: (nodeId) => peers.features(nodeId),
    reconnect(nodeId, reason) {
      parts.peerLog(nodeId)?.info({ peer: nodeId }, `reconnecting: ${reason}`);
      peers
        .disconnect(nodeId, reason)
        .then(() => peers.connect(nodeId))
        .catch((error: unknown) =>
          options.logger.debug({ peer: nodeId, err: error }, 'could not reconnect to the peer yet'),
        );
    },
    gaveUp: () => dispatcher.submit({ to: 'payments', event: { type: 'continueQueued' } }),
  });
  return {
    send: (nodeId, messages) => peers.send(nodeId, messages),
    disconnect(nodeId, reason) {
      parts.peerLog(nodeId)?.warn({ peer: nodeId }, `closing the connection: ${reason}`);
      void peers.disconnect(nodeId, reason);
    },
    requestDisconnect(channel, reason) {
      parts.disconnectBackoff.request(channel, reason);
      // Refresh our fee estimate before the peer reconnects. The channel may have asked to disconnect because it
      // rejected the peer's feerate, and that rejection may have been caused by an outdated estimate.
      parts.feeEstimate.refresh();
    },
    broadcastFunding: (transaction) => funding.broadcastFunding(transaction),
    broadcastChannelTx: (transaction) => funding.broadcastChannelTx(transaction),
    broadcastSplice: (transaction, splice) => funding.broadcastSplice(transaction, splice),
    broadcastDualFunding: (transaction, attempt) => funding.broadcastDualFunding(transaction, attempt),
    spliceFailed(channel, reason) {
      parts
        .peerLog(channel.nodeId)
        ?.info(
          { peer: channel.nodeId },
          `${isDualFundingPending(channel.data) ? 'an RBF attempt' : 'a splice'} has failed: ${reason}`,
        );
      parts.splicer.failed(channel, reason);
    },
    fundChannel: (channelIndex, request) => opener.fund(channelIndex, request),
    releaseFunding: (channelIndex) => funding.release(channelIndex),
    announce: (channel, shortChannelId, theirs) => announcements.publish(channel, shortChannelId, theirs),
    delaysSignature: (channel) => parts.signingDelay.holds(channel),
    failureViolation(htlc) {
      const forward = parts.payments.inTurnApi.forwardOf(htlc);
      const outgoing = parts.channels.get(forward?.outgoing.channelIndex ?? -1);
      return forward && forwardViolation(forward, outgoing, parts.feed.height);
    },
    interceptor: parts.remoteSigner,
    revoking: (channel) => parts.towers.revoked.revoking(channel),
    abandoning({ data }) {
      if (losesBalance(data)) parts.moneyFeed.add(() => lostChannelEntry(data));
    },
    changed(channel, before, htlcs) {
      answers.changed(channel);
      pauses.changed(channel);
      resumptions.changed(channel);
      parts.disconnectBackoff.changed(channel);
      parts.signingDelay.changed(channel, htlcs);
      channelChanged(parts, channel, before, htlcs);
      if (htlcs.length > 0) options.whenIdle?.(() => channel.prepareKeys());
    },
  };
}

/** Tells the node's components that a channel has changed. Called after the turn is written to the database. */
function channelChanged(
  parts: NodeParts,
  channel: LiveChannel,
  before: ChannelStateValue,
  htlcs: readonly HtlcChange[],
): void {
  const {
    opener,
    accepter,
    onchainResolver,
    backups,
    peers,
    balanceFees,
    closingScript,
    announcements,
    updates,
    channels,
  } = parts;
  const { clock, events } = parts.options;
  const nodeId = hexOf(channel.data.remoteNodeId);
  opener.changed(channel);
  accepter.changed(channel);
  parts.splicer.changed(channel, before);
  parts.spliceChecker.changed(channel);
  parts.dualFundingWatch.changed(channel, before);
  if (channel.data.failure?.code === 'feerate_out_of_bounds' && channel.isEnded) parts.feeEstimate.refresh();
  parts.unverifiedChannels.changed(channel);
  onchainResolver.changed(channel);
  parts.zeroConfWatch.changed(channel);
  parts.spliceAlarms.changed(channel);
  backups.changed(channel);
  parts.peerStorage.channelChanged(channel, before);
  parts.towers.changed(channel);
  for (const feature of Object.values(parts.features)) feature.channelChanged?.(channel);
  balanceFees.consider(channel);
  if (channel.lifecycle !== 'opening' && channel.lifecycle !== 'abandoned') {
    if (lifecycleOf(before) === 'opening') {
      closingScript.used();
      const warning = slotsWarning(channel.data, parts.options);
      if (warning !== undefined) parts.peerLog(nodeId)?.info({ peer: nodeId }, warning);
    }
    peers.want(nodeId);
  }
  announcements.update(channel);
  const isBack = before.connection !== 'online' && channel.value.connection === 'online';
  if (isBack && before.announcement === 'announced') announcements.republish(channel, parts.graph);
  if (lacksAlias(channel)) {
    const alias = newAlias(channels, parts.options.randomBytes);
    parts.dispatcher.submit({ to: 'channel', channelIndex: channel.index, event: { type: 'giveAlias', alias } });
  }
  if (channel.isEnded) {
    updates.forget(channel);
    // Anybody can abandon any number of channels for free.
    if (channel.lifecycle === 'closed') parts.peerAliases.channelEnded(nodeId);
    releasePeer(parts, nodeId);
  }
  for (const event of parts.channelEvents.of(channel, before, htlcs, clock.now())) events.publish(event);
}

/** Stops reconnecting to a peer, unless a channel or a feature still needs the connection. */
export function releasePeer({ channels, peerStreams, features, peers }: NodeParts, nodeId: NodeId): void {
  if (channels.ofPeer(nodeId).length > 0 || peerStreams.isPaying(nodeId)) return;
  if (!Object.values(features).some((feature) => feature.needsPeer?.(nodeId))) peers.unwant(nodeId);
}

/**
 * Returns a listener that tells the node's components when a stream channel has changed. The listener is called after
 * the turn is written to the database.
 */
export function streamListener({ onchainResolver, backups, peerStreams, options }: NodeParts): StreamListener {
  const { clock, events } = options;
  return (stream, before) => {
    const isPaidMore = stream.role === 'payee' && before?.role === 'payee' && stream.voucher !== before.voucher;
    if (stream.state === 'closing' && isPaidMore) onchainResolver.update();
    if (stream.state === before?.state) return;
    backups.streamChanged(stream, before);
    onchainResolver.update();
    events.publish(streamEvent(stream, clock.now()));
    peerStreams.changed(stream, before);
  };
}

/** Returns the dispatcher's handlers: the components that take part in every turn, and the callbacks for failures. */
export function turnHandlers(parts: NodeParts): TurnHandlers {
  const { channels, payments, feed, streams, backups, onchainResolver, opener, accepter, dispatcher, bridge } = parts;
  const { logger, onFatal } = parts.options;
  return {
    channels,
    payments:
      bridge === undefined
        ? payments
        : overriding(payments, {
            handle: (event, turn) => void (bridge.takes(event, turn) || payments.handle(event, turn)),
          }),
    // `moneyFeed`, the log of money events, must come last in this list, because it records the changes that the other
    // components have written.
    others: [
      parts.offers,
      feed,
      parts.unbackedLimit,
      streams,
      backups,
      parts.towers.revoked,
      ...(parts.remoteSigner ? [parts.remoteSigner] : []),
      ...Object.values(parts.features).flatMap(({ turn }) => turn ?? []),
      parts.moneyFeed,
    ],
    beforeReset: (error) => parts.database.checkAfter(error, onFatal),
    onDiscarded(error) {
      logger.error({ err: error }, 'a turn was discarded: nothing was written or sent');
      for (const channelIndex of channels.takeReloaded())
        dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'restored' } });
      onchainResolver.update();
      opener.abortLost('the turn was discarded');
      accepter.forgetLost();
      // Stop the node if the storage has failed. We never close a channel because of a storage failure.
      if (error instanceof StorageError && error.endsTransaction) onFatal(error);
    },
    // The turn is on disk, but some of its messages were not sent, so stop the node. After a restart, the node
    // retransmits those messages from its stored state.
    onReleaseFailed(error) {
      logger.error({ err: error }, 'a turn was committed, but some of its effects failed: the node must stop');
      onFatal(error);
    },
  };
}

/**
 * Returns the callbacks that notify the node's components of chain events. A block is reported only after the turn that
 * processed the block has been written to the database.
 */
export function blockHandlers(parts: NodeParts): BlockHandlers {
  const {
    funding,
    streamAlarms,
    streamFunder,
    peerStreams,
    backups,
    gossip,
    onchainResolver,
    reserve,
    fees,
    feed,
    options,
  } = parts;
  const { events, logger, clock, onFatal } = options;
  const publish = ({ height, hash }: BlockRef): void =>
    events.publish({ type: 'block', timeMs: clock.now(), height, hash });
  return {
    onBlock(block) {
      publish(block);
      funding.blockConnected(block);
      backups.blockConnected();
      parts.peerStorage.held.review();
      gossip
        .blockConnected(block)
        .catch((error: unknown) => logger.warn({ err: error }, 'gossip could not process a block'));
    },
    onBlockSkipped: publish,
    onBlockGone: (block) => gossip.blockDisconnected(block),
    onCurrent() {
      onchainResolver.update();
      parts.unverifiedChannels.watch(feed.height);
      reserve.update().catch((error: unknown) => logger.warn({ err: error }, 'could not check the fee reserve'));
      funding.watch(feed.height);
      parts.spliceAlarms.watch(feed.height);
      parts.dualFundingWatch
        .watch(feed.height)
        .catch((error: unknown) => logger.warn({ err: error }, 'could not check the pending dual-funded channels'));
      parts.zeroConfWatch
        .watch(feed.height)
        .catch((error: unknown) =>
          logger.warn({ err: error }, 'could not check the funding transactions of zero-conf channels'),
        );
      for (const feature of Object.values(parts.features)) feature.chainCurrent?.();
      streamAlarms.update(feed.height);
      peerStreams.blockConnected();
      streamFunder
        .resume()
        .catch((error: unknown) =>
          logger.warn({ err: error }, 'could not check the funding transactions of stream channels'),
        );
      fees
        .update(feed.height)
        .catch((error: unknown) =>
          logger.debug({ err: error }, 'no fee estimate is available: the feerates of the channels are unchanged'),
        )
        .finally(() => parts.feeEstimate.refresh());
    },
    onCaughtUp: () => parts.waking.caughtUp(),
    onEnd: onFatal,
  };
}

/** Routes peer messages, connections and disconnections to the components. */
export function peerHandlers(parts: NodeParts): PeerHandlers {
  const { channels, backlog, peerLog, opener, accepter, peers, peerStreams, gossip, updates, backups } = parts;
  const { clock, events } = parts.options;
  return new PeerRouter({
    channels,
    backlog,
    peerLog,
    opener,
    accepter,
    featuresWith: (nodeId) => peers.channelFeatures(nodeId),
    send: (nodeId, messages) => peers.send(nodeId, messages),
    disconnectBackoff: parts.disconnectBackoff,
    allowance: new SpliceRateLimit(clock),
    // Handles gossip that arrives as a direct peer message. That is the case for:
    // - all gossip from BOLT 8 peers
    // - the `channel_update` of a private channel, whichever transport the peer uses
    //
    // We need the updates of private channels for our route hints (BOLT 7). The gossip store rejects those updates, so
    // we save them separately in `updates`.
    onGossip(nodeId, bytes) {
      if (gossip.onDirectGossip(bytes, nodeId)) updates.noteTheirs(nodeId, bytes);
    },
    onStream: (nodeId, message) => peerStreams.message(nodeId, message),
    onOnionMessage: (nodeId, message) => parts.messenger.receive(nodeId, message),
    onLsps: (nodeId, payload) => parts.lsps.receive(nodeId, payload),
    onAttestation(nodeId, message) {
      for (const feature of Object.values(parts.features)) feature.attestationReceived?.(nodeId, message);
    },
    storage: parts.peerStorage,
    onReestablish: (channel, message, turn) => parts.unverifiedChannels.heard(channel, message, turn),
    onSpliceSigned: (channel, turn) => parts.splicer.signed(channel, turn),
    onShutdown: (channel, turn) => closeToCold(parts, channel, turn),
    onPeer(nodeId, isUp) {
      parts.disconnectBackoff.peerChanged(nodeId);
      parts.peerStorage.peerChanged(nodeId, isUp);
      events.publish({ type: 'peer', timeMs: clock.now(), nodeId, connected: isUp });
      peerStreams.peerChanged(nodeId, isUp);
      for (const feature of Object.values(parts.features)) feature.peerChanged?.(nodeId, isUp);
      if (isUp) backups.peerConnected(nodeId);
      else parts.lsps.peerDisconnected(nodeId);
      if (isUp) gossip.peerConnected(nodeId, hasFeature(peers.features(nodeId), 'gossip_queries'));
      else gossip.peerDisconnected(nodeId);
    },
  });
}

/** Routes network events to the components. */
export function networkHandlers(parts: NodeParts): NetworkHandlers {
  const { peers, gossip, backlog, isKept } = parts;
  return {
    onPeerConnected: (nodeId, info) => during('a peer connecting', () => peers.linkUp(nodeId, info)),
    onPeerAddress: (nodeId, address) => peers.addressSaid(nodeId, address),
    onPeerDisconnected: (nodeId, reason) => during('a peer disconnecting', () => peers.linkDown(nodeId, reason)),
    onMessage(nodeId, bytes) {
      peers.message(nodeId, bytes);
      const pause = both(backlog.waitFor(nodeId), gossip.waitFor(nodeId));
      // If messages are queued in either direction, our ping or the peer's pong may be stuck behind them. Mark the
      // connection as busy, so that a late pong is not mistaken for a dead connection.
      if (pause !== undefined || parts.options.network.queuedBytes(nodeId) > 0) peers.linkBusy(nodeId);
      return pause;
    },
    onGossip: (message, from) => during('gossip', () => gossip.onGossip(message, from)),
    onGossipDistrusted: (nodeId) => keepsMisbehavingPeer(parts, nodeId),
    isKept,
    isSought: (nodeId) => peers.isSought(nodeId),
    isRedialled: (nodeId) => peers.isRedialled(nodeId),
    mayLink: (nodeId) => peers.mayLink(nodeId),
    onSyncRequest: (from, request) => gossip.onSyncRequest(from, request),
  };
}

const both = (one: Promise<void> | undefined, other: Promise<void> | undefined): Promise<void> | undefined =>
  one === undefined || other === undefined ? (one ?? other) : one.then(() => other);

/**
 * Handles a peer that sent forged gossip, and returns true if we stay connected. Although BOLT 7 allows us to
 * disconnect, we stay connected if we have a channel with the peer, because that channel's funds are at stake.
 */
function keepsMisbehavingPeer({ gossip, channels, peerLog }: NodeParts, nodeId: NodeId): boolean {
  gossip.peerDistrusted(nodeId);
  const isKept = channels.ofPeer(nodeId).length > 0;
  if (!isKept) peerLog(nodeId)?.warn({ nodeId }, 'closing the connection to a peer that sent forged gossip');
  return isKept;
}
