import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { asOpenChannel } from '../../../../machines/channel/dual-funding/messages.ts';
import { formatOf, hasVariation } from '../../../../machines/channel/opening/channel-type.ts';
import { minimumDepthFor, type ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { OPENING_TIMEOUT_MS } from '../../../../machines/channel/resolution/deadlines.ts';
import { withEstimate } from '../../../../machines/channel/updates/fee-exposure.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { ALL_CHANNELS } from '../../../../protocols/wire/bolt1.ts';
import { encodeMessage, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { peerText, printable, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import type { Turn } from '../../../common/runtime/turn.ts';
import type { ChannelHook, ChannelQuestion } from '../../hooks/channel-hook.ts';
import type { RiskAccount } from '../../risk/risk-account.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { LiveChannel } from '../live-channel.ts';
import type { ChannelOpenerOptions } from './channel-opener.ts';
import { acceptedTerms, typeRefusal } from './opening-terms.ts';

export interface ChannelAccepterOptions {
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly clock: Clock;
  readonly chainHash: Uint8Array;
  /** Returns the channel features negotiated with a connected peer. */
  readonly featuresWith: (nodeId: NodeId) => ChannelData['features'];
  readonly fundsTogether: (nodeId: NodeId) => boolean;
  readonly send: (nodeId: NodeId, messages: readonly Uint8Array[]) => void;
  /** Returns a new wallet script that will receive our balance in a mutual close. */
  readonly newScript: () => Uint8Array;
  /** Returns why the node's validating signer has no keys for this many new channels, if there is a reason. */
  readonly refuseChannels?: (count: number, feeratePerKw?: number) => PeerText | undefined;
  readonly slotsFor?: ChannelOpenerOptions['slotsFor'];
  readonly newAlias: () => bigint;
  readonly maxUnfunded?: Readonly<typeof MAX_UNFUNDED> | undefined;
  /** The peers from which we accept zero-conf channels. */
  readonly zeroConfPeers: readonly NodeId[];
  /**
   * Returns whether one of our invoices is waiting for this channel to be opened just in time (JIT). We accept a JIT
   * channel as zero-conf.
   */
  readonly isJit: (nodeId: NodeId, message: MessageOf<'open_channel'>) => boolean;
  /**
   * Checks whether this peer may open a channel with zero-fee commitments now. Returns the reason to refuse the
   * channel, or undefined if the channel is acceptable.
   */
  readonly zeroFeeRefusal: (nodeId: NodeId) => PeerText | undefined;
  readonly risk: Pick<RiskAccount, 'mayUseUnconfirmed'>;
  readonly hook?: ChannelHook;
  readonly channelPolicy: ChannelPolicy;
  readonly blockHeight: () => number;
  /** Returns our feerate estimate in sat/kw. The limits on commitment feerates are based on this estimate. */
  readonly feeEstimate: () => number;
}

/**
 * The default limits on the number of unconfirmed inbound channels, per peer and in total. The total limit does not apply to a peer
 * that already has a confirmed channel with us.
 *
 * We need limits because we must remember each unconfirmed channel for two weeks. Opening such a channel costs the peer
 * nothing, since the funding transaction does not have to exist.
 */
const MAX_UNFUNDED = { perPeer: 4, total: 100 };

const TOO_MANY = peerText`too many pending channels: try again later`;

type Open = MessageOf<'open_channel' | 'open_channel2'>;

const OVER_RISK = peerText`the accepter has too much money at risk for a zero-conf channel: try again later, or open an ordinary channel`;

/** Accepts or refuses requests from peers to open a channel. */
export class ChannelAccepter {
  readonly #options: ChannelAccepterOptions;
  /** Maps the index of each opening channel to a function that cancels its timeout. */
  readonly #timers = new Map<number, () => void>();
  /** Identifies the connection of each peer whose request has gone to the hooks. */
  readonly #connections = new Map<NodeId, symbol>();

  constructor(options: ChannelAccepterOptions) {
    this.#options = options;
  }

  /**
   * Answers a peer's `open_channel` or `open_channel2`. Must be called within a turn. `agreedDepth` is the
   * `minimum_depth` with which the hooks have accepted this request.
   */
  accept(nodeId: NodeId, received: Open, bytes: Uint8Array, turn: Turn, agreedDepth?: number): void {
    const isDualFunded = received.type === 'open_channel2';
    const message = isDualFunded ? asOpenChannel(received) : received;
    const event = { type: 'message', message: received } as const;
    const { channels, clock, dispatcher, hook, channelPolicy, newScript, chainHash, blockHeight } = this.#options;
    const { temporaryChannelId } = message;
    const namesake = channels.find(nodeId, temporaryChannelId);
    if (namesake !== undefined) {
      // BOLT 2, "The `open_channel` Message": `temporary_channel_id` must be unique among the channels with this peer.
      // This id is already in use, so let the existing channel handle the message.
      turn.dispatch({ to: 'channel', channelIndex: namesake.index, event, bytes });
      return;
    }
    const isJit = !isDualFunded && this.#options.isJit(nodeId, message);
    const isAllowed = isJit || (!isDualFunded && this.#options.zeroConfPeers.includes(nodeId));
    // Our risk limits apply even to a peer that may open zero-conf channels. Once a limit is reached, we require
    // confirmations for the new channel. If the channel only works as zero-conf, we reject the channel instead.
    const isTrusted = isAllowed && this.#options.risk.mayUseUnconfirmed(nodeId, message.pushMsat, isJit);
    const isOverRisk = isAllowed && !isTrusted && (isJit || hasVariation(message, 'option_zeroconf'));
    const refusal = isOverRisk
      ? OVER_RISK
      : (this.#protocolRefusal(nodeId, received) ??
        typeRefusal(message, isTrusted, () => this.#options.zeroFeeRefusal(nodeId)) ??
        this.#options.refuseChannels?.(1, message.feeratePerKw) ??
        this.#refusal(nodeId, temporaryChannelId, turn));
    if (refusal !== undefined) return this.#refuse(nodeId, received, refusal, turn);
    const type = {
      ...acceptedTerms(this.#options.featuresWith(nodeId), message, isTrusted),
      ...(isJit && { isJit, isZeroConf: true as const }),
    };
    const minimumDepth = type.isZeroConf === true ? 0 : minimumDepthFor(message.fundingSatoshis, channelPolicy);
    // The hooks are asked again if the channel has become zero-conf since they agreed.
    if (hook?.point.isActive === true && minimumDepth < (agreedDepth ?? Infinity))
      return this.#ask(hook, { nodeId, message, isDualFunded, minimumDepth }, received, bytes, turn);
    const terms = {
      isOpener: false,
      isDualFunded,
      openedAtHeight: blockHeight(),
      remoteNodeId: bytesOf(nodeId),
      chainHash,
      temporaryChannelId,
      fundingSatoshis: message.fundingSatoshis,
      ...type,
      localAlias: this.#options.newAlias(),
      announce: false,
      ...withEstimate(this.#options.feeEstimate()),
      feeratePerKw: message.feeratePerKw,
      // The initial feerate for a mutual close. With zero-fee commitments the message's feerate is 0, so fall back to
      // our estimate.
      openingFeeratePerKw: message.feeratePerKw || this.#options.feeEstimate(),
      shutdownScript: newScript(),
    } satisfies Parameters<ChannelManager['create']>[0];
    const { index: channelIndex } = channels.create(terms, this.#options.slotsFor?.(nodeId, formatOf(terms), 0n));
    const cancelTimer = clock.setTimer(OPENING_TIMEOUT_MS, () => {
      dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'openingTimedOut' } });
    });
    this.#timers.set(channelIndex, cancelTimer);
    turn.dispatch({ to: 'channel', channelIndex, event, bytes });
  }

  /** Must be called within the turn in which the peer's channels hear of the disconnection. */
  peerDisconnected(nodeId: NodeId): void {
    if (this.#connections.delete(nodeId)) this.#options.hook?.peerDisconnected(nodeId);
  }

  /** Cancels the opening timeout once the channel has left `opening`. Must be called for each changed channel. */
  changed({ index, lifecycle }: LiveChannel): void {
    if (lifecycle !== 'opening') this.#forget(index);
  }

  /**
   * Cancels the timeouts of channels that no longer exist. A channel that is still opening exists only in memory, so
   * the channel is lost if a turn that touched it is rolled back.
   */
  forgetLost(): void {
    for (const index of this.#timers.keys()) if (this.#options.channels.get(index) === undefined) this.#forget(index);
  }

  /** Cancels all timers. Called when the node shuts down. */
  stop(): void {
    for (const index of this.#timers.keys()) this.#forget(index);
  }

  /** If the hooks accept, all checks run again, since the node's channels and funds may have changed meanwhile. */
  #ask(hook: ChannelHook, question: Omit<ChannelQuestion, 'id'>, received: Open, bytes: Uint8Array, turn: Turn): void {
    const { nodeId, minimumDepth } = question;
    const connection = this.#connections.get(nodeId) ?? Symbol();
    this.#connections.set(nodeId, connection);
    const isConnected = (): boolean => this.#connections.get(nodeId) === connection;
    const onDecided = (refusal: PeerText | undefined): void =>
      this.#options.dispatcher.run((later) => {
        if (!isConnected()) return;
        if (refusal === undefined) this.accept(nodeId, received, bytes, later, minimumDepth);
        else this.#refuse(nodeId, received, refusal, later);
      });
    turn.afterCommit(() => {
      if (!isConnected()) return;
      const { perPeer, total } = this.#options.maxUnfunded ?? MAX_UNFUNDED;
      const isFull = hook.numWaiting(nodeId) >= perPeer || (hook.numWaiting() >= total && !this.#isKnown(nodeId));
      if (isFull) onDecided(TOO_MANY);
      else hook.ask(question, onDecided);
    });
  }

  #refuse(nodeId: NodeId, { temporaryChannelId: channelId }: Open, reason: PeerText, turn: Turn): void {
    const error = encodeMessage({ type: 'error', channelId, data: printable(reason) });
    turn.afterCommit(() => this.#options.send(nodeId, [error]));
  }

  #isKnown(nodeId: NodeId): boolean {
    return this.#options.channels.ofPeer(nodeId).some(({ data }) => data.shortChannelId !== undefined);
  }

  #forget(channelIndex: number): void {
    this.#timers.get(channelIndex)?.();
    this.#timers.delete(channelIndex);
  }

  /**
   * Returns the reason to refuse an `open_channel2`, if any. An `open_channel` always passes this check, since BOLT 2
   * lets us accept it even if `option_dual_fund` is negotiated.
   */
  #protocolRefusal(nodeId: NodeId, message: Open): PeerText | undefined {
    if (message.type === 'open_channel') return undefined;
    if (!this.#options.fundsTogether(nodeId))
      return peerText`expected open_channel, since option_dual_fund is not negotiated`;
    return hasVariation(message, 'option_zeroconf')
      ? peerText`the accepter does not support zero-conf for dual-funded channels: open an ordinary channel`
      : undefined;
  }

  /**
   * Returns the reason why the peer may not open another channel now, if any. These checks run before we spend any work
   * on creating the channel.
   */
  #refusal(nodeId: NodeId, temporaryChannelId: Uint8Array, turn: Turn): PeerText | undefined {
    // Reject the all-zero id, because an `error` with that id would refer to all channels (BOLT 1).
    if (equals(temporaryChannelId, ALL_CHANNELS)) return peerText`expected a temporary_channel_id other than zero`;
    const theirs = this.#options.channels.ofPeer(nodeId);
    const { perPeer, total } = this.#options.maxUnfunded ?? MAX_UNFUNDED;
    if (!hasRoom(theirs, perPeer, turn)) return peerText`at most ${perPeer} channels may be pending at once`;
    if (this.#isKnown(nodeId)) return undefined;
    const all = this.#options.channels.where(isUnfunded);
    return hasRoom(all, total, turn) ? undefined : TOO_MANY;
  }
}

/**
 * Returns whether there is room for another unconfirmed channel. If the limit is reached, tries to make room by
 * evicting the oldest failed channel. We choose a failed channel because its opener has probably never broadcast the
 * funding transaction.
 */
function hasRoom(channels: readonly LiveChannel[], limit: number, turn: Turn): boolean {
  const unfunded = channels.filter(isUnfunded);
  if (unfunded.length < limit) return true;
  const failed = unfunded.find(({ canMakeRoom }) => canMakeRoom);
  if (failed === undefined) return false;
  turn.dispatch({ to: 'channel', channelIndex: failed.index, event: { type: 'placeNeeded' } });
  return true;
}

/** Whether the peer opened this channel and its funding transaction has never confirmed. */
const isUnfunded = ({ data, isEnded }: LiveChannel): boolean =>
  !data.isOpener && data.shortChannelId === undefined && !isEnded;
