import { unsignedAnnouncement } from '../../../../machines/channel/announcement/rules.ts';
import { formerIdsOf, ownIdOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { AnnouncementSignatures, NegotiatedChannel } from '../../../../machines/channel/data.ts';
import { signChannelAnnouncement } from '../../../../protocols/gossip/channel-announcement.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { toMsat } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { ForwardingPolicies } from '../../policies/forwarding-policies.ts';
import { htlcLimits } from '../../policies/htlc-limits.ts';
import type { ChannelGraph } from '../../routing/graph/channel-graph.ts';
import type { AnnouncedChannel, Announcer, DelayedUpdate } from '../announcer.ts';

/** Gives the announcer this node's channels with their policies. */
export class OwnAnnouncements {
  /** Set if a validating signer holds the funding keys. It calls `use` with our signatures when it has them. */
  askSigner?: (channelIndex: number, shortChannelId: bigint, use: (ours: AnnouncementSignatures) => void) => void;
  readonly #policies: ForwardingPolicies;
  readonly #announcer: Announcer;
  /** The short channel id under which the announcer knows each channel. */
  readonly #told = new Map<number, bigint>();

  constructor(policies: ForwardingPolicies, announcer: Announcer) {
    this.#policies = policies;
    this.#announcer = announcer;
  }

  /** Gives the announcer the present state of the channel. */
  update(channel: LiveChannel): void {
    const { data, lifecycle, index } = channel;
    const id = lifecycle === 'normal' ? ownIdOf(data) : undefined;
    const before = this.#told.get(index);
    // The id changes when the funding of a zero-conf channel confirms, and when a reorg moves a funding.
    if (before !== undefined && before !== id) {
      // The id from before a splice still forwards, and payers know no other until the new one is announced.
      if (id !== undefined && formerIdsOf(data).includes(before)) this.#announcer.forgetChannel(before);
      else this.#announcer.removeChannel(before);
    }
    if (id === undefined) {
      this.#told.delete(index);
      return;
    }
    this.#told.set(index, id);
    this.#announcer.setChannel(this.#announced(channel, negotiated(data), id));
  }

  /**
   * Announces at once that the channel is disabled. A forward just failed because its peer is offline, and the payer
   * must get an update that says so.
   */
  disable(channel: LiveChannel): void {
    this.update(channel);
    const id = this.#told.get(channel.index);
    if (id !== undefined) this.#announcer.disableNow(id);
  }

  /** Returns the channel's update that waits for the rate limit, if there is one. */
  delayed(channelIndex: number): DelayedUpdate | undefined {
    const id = this.#told.get(channelIndex);
    return id === undefined ? undefined : this.#announcer.delayed(id);
  }

  /** Publishes the channel's announcement, which both peers have signed. */
  publish(channel: LiveChannel, shortChannelId: bigint, theirs: AnnouncementSignatures): void {
    const { keys, data } = channel;
    const unsigned = unsignedAnnouncement(negotiated(data), shortChannelId);
    if (this.askSigner !== undefined)
      return this.askSigner(channel.index, shortChannelId, (ours) => {
        if (this.#told.get(channel.index) !== shortChannelId) return;
        this.#announcer.announceChannel(unsigned, ours, theirs);
        this.#announcer.repeatUpdate(shortChannelId);
      });
    const ours = signChannelAnnouncement(
      unsigned,
      (hash) => keys.node.signGossip(hash),
      (hash) => keys.channel.signChannelAnnouncement(hash),
    );
    this.#announcer.announceChannel(unsigned, ours, theirs);
  }

  /**
   * Publishes an announced channel again if our graph lacks it. The node may have stopped before the announcement was
   * stored, or the channel was pruned while its peer was offline. Call this after `update`, when the peer is back.
   */
  republish(channel: LiveChannel, graph: Pick<ChannelGraph, 'channelIndex'>): void {
    const { shortChannelId, remoteAnnouncement } = channel.data;
    if (channel.lifecycle !== 'normal' || channel.value.announcement !== 'announced') return;
    if (shortChannelId === undefined || remoteAnnouncement?.shortChannelId !== shortChannelId) return;
    if (graph.channelIndex(shortChannelId) !== undefined) return;
    this.publish(channel, shortChannelId, remoteAnnouncement);
    this.#announcer.repeatUpdate(shortChannelId);
  }

  #announced(channel: LiveChannel, data: NegotiatedChannel, shortChannelId: bigint): AnnouncedChannel {
    const { remote } = data;
    const chosen = this.#policies.of(channel.index);
    return {
      shortChannelId,
      peer: hexOf(data.remoteNodeId),
      announced: channel.value.announcement === 'announced',
      isPublic: data.announce,
      // A pause is over before the network would have heard of it.
      online: channel.isUsable || (channel.isPaused && channel.value.connection === 'online'),
      isSwitchedOff: chosen.isSwitchedOff,
      inboundFee: chosen.inboundFee,
      capacityMsat: toMsat(data.fundingSatoshis),
      maxHtlcValueInFlightMsat: remote.maxHtlcValueInFlightMsat,
      policy: { ...chosen, ...htlcLimits(data, chosen) },
    };
  }
}
