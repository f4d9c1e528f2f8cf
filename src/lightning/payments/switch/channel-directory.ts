import { answersTo, inboundIdOf, ownIdOf } from '../../../../machines/channel/announcement/short-ids.ts';
import {
  affordableMsat,
  freeSlots,
  slotKindOf,
  slotsOf,
  spendableMsat,
  type SlotKind,
} from '../../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { lossOf } from '../../../../machines/channel/resolution/lost-htlcs.ts';
import { breaksPeerReserve, receivableMsat } from '../../../../machines/channel/splice/peer-reserve.ts';
import { exceedsDustExposure } from '../../../../machines/channel/updates/dust.ts';
import { isNearExposureLimit } from '../../../../machines/channel/updates/fee-exposure.ts';
import { once } from '../../../../protocols/once.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import type { ChannelManager } from '../../channels/channel-manager.ts';
import type { ChannelTest } from '../../channels/channel-table.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { FeeReserve } from '../../fees/fee-reserve.ts';
import { hasOutput } from '../../fees/htlcs-at-stake.ts';
import type { DelayedUpdate } from '../../gossip/announcer.ts';
import type { ChannelUpdates } from '../../gossip/own/channel-updates.ts';
import type { ForwardingPolicies } from '../../policies/forwarding-policies.ts';
import { htlcLimits } from '../../policies/htlc-limits.ts';
import type { RiskAccount } from '../../risk/risk-account.ts';
import { channelsInto, type ChannelGraph } from '../../routing/graph/channel-graph.ts';
import { inboundCandidates } from '../receiving/inbound-candidates.ts';
import type { ChannelDirectory, OwnChannel } from './directory.ts';

export interface DirectoryOptions {
  readonly channels: ChannelManager;
  readonly policies: ForwardingPolicies;
  readonly updates: ChannelUpdates;
  readonly graph: ChannelGraph;
  readonly channelPolicy: ChannelPolicy;
  readonly risk: Pick<RiskAccount, 'isCrowdedOut' | 'mayAccept' | 'mayForward'>;
  readonly reserve?: Pick<FeeReserve, 'channelsWithoutRoom'>;
  /**
   * Returns a node's feature bits. For a peer, they come from its `init` message. For any other node, they come from
   * its `node_announcement`.
   */
  readonly featuresOf: (nodeId: NodeId) => Uint8Array;
  readonly blockHeight: () => number;
  /** If the channel cannot carry HTLCs right now, sends a `channel_update` that disables the channel. */
  readonly announceUnusable: (channel: LiveChannel) => void;
  readonly delayedUpdate: (channelIndex: number) => DelayedUpdate | undefined;
  /** Whether our chain tip is stale, meaning that we may be missing blocks above `blockHeight`. */
  readonly isChainOld: () => boolean;
  /**
   * Returns the height on which to base new expiries. Throws if our chain tip is stale (see `Waking.currentHeight`).
   */
  readonly currentHeight: () => number;
}

const sendableMsat = ({ data, htlcs }: LiveChannel): Msat => spendableMsat(negotiated(data), htlcs, 'local');

const takesPayments: ChannelTest = (channel) => channel.takesPayments;
const lacksSlot =
  (kind: SlotKind): ChannelTest =>
  (each) =>
    each.isUsable ? freeSlots(negotiated(each.data), each.htlcs, 'local', kind) === 0 : each.takesPayments;
const isBusy = { any: lacksSlot('any'), output: lacksSlot('output') };

export function channelDirectory(options: DirectoryOptions): ChannelDirectory {
  const { channels, policies, updates, channelPolicy, blockHeight, announceUnusable, isChainOld } = options;
  const view = (channel: LiveChannel): OwnChannel[] => {
    const { data, lifecycle, htlcs } = channel;
    const { remote } = data;
    // Omit channels that are not funded yet. Although such a channel already has an scid alias, no payer can know about
    // the channel yet.
    if (remote === undefined || (data.shortChannelId === undefined && !data.localReady)) return [];
    const peer = channel.nodeId;
    const chosen = policies.of(channel.index);
    // Payers cannot know a larger CLTV delta while its update is delayed, and a failure would not tell them either.
    const knownDelta = options.delayedUpdate(channel.index)?.known.cltvExpiryDelta ?? Infinity;
    const theirs = updates.theirs(channel);
    const shortChannelId = inboundIdOf(channel);
    return [
      {
        channelIndex: channel.index,
        shortChannelId: ownIdOf(data) ?? 0n,
        peer,
        policy: {
          feeBaseMsat: chosen.feeBaseMsat,
          feeProportionalMillionths: chosen.feeProportionalMillionths,
          cltvExpiryDelta: Math.min(chosen.cltvExpiryDelta, knownDelta),
          ...htlcLimits(data, chosen),
        },
        isSwitchedOff: chosen.isSwitchedOff,
        olderFees: policies.olderFees(channel.index),
        // Report a closing channel as disabled, as our `channel_update` does. A forward over such a channel then fails
        // as "disabled" rather than "unknown".
        isDisabled: lifecycle !== 'normal',
        isUsable: channel.takesPayments && !channels.isFrozen(channel.index),
        isOffline: channel.value.connection !== 'online',
        isAnnounced: channel.value.announcement === 'announced',
        isDisabledByPeer: theirs?.disabled === true,
        receivableMsat:
          lifecycle === 'normal' && channel.isFunded ? receivableMsat(negotiated(data), htlcs, channelPolicy) : 0n,
        inbound:
          shortChannelId === undefined
            ? undefined
            : theirs && {
                shortChannelId,
                feeBaseMsat: theirs.feeBaseMsat,
                feeProportionalMillionths: theirs.feeProportionalMillionths,
                cltvExpiryDelta: theirs.cltvExpiryDelta,
              },
        inboundLimits: theirs && { htlcMinimumMsat: theirs.htlcMinimumMsat, htlcMaximumMsat: theirs.htlcMaximumMsat },
      },
    ];
  };
  const usableTo = (peer: NodeId): LiveChannel[] =>
    channels
      .ofPeer(peer)
      .filter(takesPayments)
      .sort((a, b) => Number(sendableMsat(b) - sendableMsat(a)));
  const answering = (scid: bigint): LiveChannel | undefined =>
    channels.withId(scid).find(({ data }) => answersTo(data, scid));
  const candidates = once(() => inboundCandidates(channels, options.graph, (channel) => view(channel)[0]));
  return {
    inboundCandidates: (fits, amountMsat) => candidates()(fits, amountMsat),
    blockHeight,
    isChainOld,
    currentHeight: options.currentHeight,
    byShortChannelId: (scid) =>
      channels
        .withId(scid)
        .filter(({ data }) => answersTo(data, scid))
        .flatMap(view)[0],
    byIndex: (channelIndex) => [channels.get(channelIndex) ?? []].flat().flatMap(view)[0],
    inboundFees: (channelIndex) => policies.inboundFees(channelIndex),
    byPeer(peer) {
      const [best] = usableTo(peer);
      const [channel] = best === undefined ? [] : view(best);
      return channel && { shortChannelId: (best && ownIdOf(best.data)) ?? 0n, channel };
    },
    toPeer: (peer) => usableTo(peer).flatMap(view),
    hasRouteBlinding: (nodeId) => hasFeature(options.featuresOf(nodeId), 'option_route_blinding'),
    channelsInto: (nodeId) => channelsInto(options.graph, nodeId),
    channels: () => [...channels.all()].flatMap(view),
    peerOf: (channelIndex) => channels.get(channelIndex)?.nodeId,
    isPaused: (channelIndex) => channels.get(channelIndex)?.isBrieflyUnavailable === true,
    mayForward(channelIndex, forward, asked, mayWait) {
      const channel = channels.get(channelIndex);
      return channel === undefined || options.risk.mayForward(channel, forward, asked, mayWait);
    },
    slotKind: (channelIndex, amountMsat) => slotKindOf(channels.get(channelIndex)?.data.remote, amountMsat),
    paymentSlot(scid, amountMsat) {
      const channel = answering(scid);
      return channel && hasOutput(channel, amountMsat) ? 'output' : slotKindOf(channel?.data.remote, amountMsat);
    },
    acceptedSlots(channelIndex, amountMsat) {
      const { local } = channels.get(channelIndex)?.data ?? {};
      return local === undefined ? 0 : slotsOf(local, slotKindOf(local, amountMsat));
    },
    slots(channelIndex, kind) {
      const { data, htlcs } = channels.get(channelIndex) ?? {};
      if (data?.remote === undefined || htlcs === undefined) return { total: 0, free: 0 };
      return { total: slotsOf(data.remote, kind), free: freeSlots(negotiated(data), htlcs, 'local', kind) };
    },
    freeMsat(channelIndex) {
      const channel = channels.get(channelIndex);
      return channel === undefined ? 0n : affordableMsat(negotiated(channel.data), channel.htlcs, 'local');
    },
    numUsable: () => channels.count(takesPayments),
    fullChannels(kind) {
      // While our chain tip is stale, report every channel as full so that payments wait. An HTLC expiry computed from
      // a stale tip may already be in the past, and offering such an HTLC would cause a force close.
      const full = channels.where(isChainOld() ? takesPayments : isBusy[kind]);
      const indexes = kind === 'output' ? (options.reserve?.channelsWithoutRoom() ?? []) : [];
      const unbacked = indexes.flatMap((index) => channels.get(index) ?? []).filter(takesPayments);
      return [...new Set([...full, ...unbacked])].flatMap(({ data }) => ownIdOf(data) ?? []);
    },
    channelUpdate(channelIndex, scid) {
      const own = channels.get(channelIndex);
      if (own !== undefined && !own.isUsable && !own.isPaused) announceUnusable(own);
      return (own && updates.ours(own, scid)) ?? new Uint8Array();
    },
    isCrowdedOut(channelIndex, htlc, use, asked) {
      const channel = channels.get(channelIndex);
      return channel?.lifecycle === 'normal' && options.risk.isCrowdedOut(channel, htlc, use, asked);
    },
    mustRejectHtlc(channelIndex, htlc, use, asked) {
      // Reject all HTLCs while our chain tip is stale, because an expired HTLC would look valid. The upstream peer
      // could time out such an HTLC on chain after we had paid the next node.
      if (isChainOld()) return true;
      const channel = channels.get(channelIndex);
      if (channel?.lifecycle !== 'normal' || !channel.isFunded) return true;
      if (isNearExposureLimit(negotiated(channel.data), channelPolicy, channel.htlcs)) return true;
      if (exceedsDustExposure(negotiated(channel.data), channel.htlcs, htlc, channelPolicy.maxDustHtlcExposureMsat))
        return true;
      if (breaksPeerReserve(negotiated(channel.data), channel.htlcs, htlc, channelPolicy)) return true;
      return !options.risk.mayAccept(channel, htlc, use, asked);
    },
    lossOf({ channelIndex, id }) {
      const channel = channels.get(channelIndex);
      return channel === undefined ? 'confirmed' : lossOf(channel, id);
    },
    offeredHtlcs: (channelIndex) =>
      [...(channels.get(channelIndex)?.htlcs.rows() ?? [])]
        .map(({ details }) => details)
        .filter(({ direction }) => direction === 'offered'),
  };
}
