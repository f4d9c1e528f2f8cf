import { createActor, type ActorRefFrom } from 'xstate';
import { batchMachine } from '../../../../machines/batch/batch.machine.ts';
import { newBatch, type BatchEffect, type BatchEvent, type FundRequest } from '../../../../machines/batch/batch.ts';
import type { ChannelData, ChannelFailure } from '../../../../machines/channel/data.ts';
import { hasCommitments } from '../../../../machines/channel/lifecycle.ts';
import type { ChannelFormat } from '../../../../machines/channel/opening/channel-type.ts';
import { OPENING_TIMEOUT_MS } from '../../../../machines/channel/resolution/deadlines.ts';
import { highestProposal, withEstimate } from '../../../../machines/channel/updates/fee-exposure.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { sumOf, type Msat, type NodeId, type Sat } from '../../../../protocols/units.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import { peerText } from '../../../../protocols/wire/peer-text.ts';
import type { UtxoChoice } from '../../../bitcoin/wallet/types.ts';
import type { Logger } from '../../../common/logging.ts';
import type { Clock, RandomBytes } from '../../../common/runtime/clock.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import type { Turn } from '../../../common/runtime/turn.ts';
import type { HtlcSlots } from '../../fees/htlc-slots.ts';
import type { PeerManager } from '../../peers/peer-manager.ts';
import type { ChannelManager } from '../channel-manager.ts';
import { failureWords } from '../entry-words.ts';
import type { LiveChannel } from '../live-channel.ts';
import { isSigningSplice } from '../splicing/own-utxos.ts';
import { offeredTerms } from './opening-terms.ts';

export class OpenError extends RunnelError {
  declare readonly code: 'open_failed' | 'open_peer_offline';
}

export interface OpenRequest {
  readonly nodeId: NodeId;
  readonly amountSat: Sat;
  readonly pushMsat: Msat;
  readonly announce: boolean;
  /**
   * Whether the channel may be used before its funding transaction confirms. The peer must trust us not to double-spend
   * the funding inputs.
   */
  readonly isZeroConf?: boolean;
  /**
   * Whether to use the v2 (dual-funded) protocol, in which the peer may contribute funds. Set by `ChannelOpener.open`.
   */
  readonly isDualFunded?: boolean;
  /**
   * True if the peer bought this channel from us. A sold channel never uses zero-fee commitments, because the buyer may
   * have no UTXOs for CPFP.
   */
  readonly isSold?: boolean;
  /** The UTXOs of the funding transaction. All channels of a batch have the same choice. */
  readonly choice?: UtxoChoice | undefined;
  /** Our upfront shutdown script. */
  readonly closeTo?: Uint8Array;
  /** The feerate of the funding transaction. All channels of a batch have the same feerate. */
  readonly fundingFeeratePerKw: number;
  /** The feerate of the commitment transactions. It does not apply to zero-fee commitments. */
  readonly feeratePerKw: number;
}

export interface ChannelOpenerOptions {
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  readonly chainHash: Uint8Array;
  /** Returns the channel features negotiated with a connected peer. */
  readonly featuresWith: (nodeId: NodeId) => ChannelData['features'];
  readonly peers: Pick<PeerManager, 'isUp' | 'canFundTogether' | 'fundsTogether' | 'renegotiate'>;
  /** Returns whether funding the channel would require unconfirmed change. */
  readonly needsChange: (request: OpenRequest) => boolean;
  /** Returns whether a new channel with this peer should use zero-fee commitments (default: no). */
  readonly isZeroFeeWith?: (nodeId: NodeId) => boolean;
  /**
   * Asks the wallet to fund several channels with one transaction. `requests` is keyed by channel index. Each channel
   * receives the result in a later turn.
   */
  readonly fund: (requests: ReadonlyMap<number, FundRequest>, choice?: UtxoChoice) => void;
  /** Returns a new wallet script that will receive our balance in a mutual close. */
  readonly newScript: () => Uint8Array;
  /** See `ChannelAccepterOptions.refuseChannels`. */
  readonly refuseChannels?: (count: number) => string | undefined;
  /** Returns the limits on the peer's HTLCs, unless the policy sets them. Our wallet is about to spend `spentSat`. */
  readonly slotsFor?: (nodeId: NodeId, format: ChannelFormat, spentSat: Sat) => HtlcSlots | undefined;
  readonly newAlias: () => bigint;
  readonly blockHeight: () => number;
  /** Returns our feerate estimate in sat/kw. The limits on commitment feerates are based on this estimate. */
  readonly feeEstimate: () => number;
  readonly logger: Pick<Logger, 'error'>;
}

/**
 * When one channel of a batch fails to open, we send this reason to the other peers in the batch. The text deliberately
 * does not reveal which peer failed.
 */
export const BATCH_ABORTED = peerText`another channel in the same funding batch could not be opened`;

/** The callbacks and options of the caller that requested an open. */
export interface OpenCaller {
  readonly resolve: (channels: readonly LiveChannel[]) => void;
  readonly reject: (error: Error) => void;
  /** How long to wait for the peers to respond (default `OPENING_TIMEOUT_MS`). */
  readonly patienceMs?: number;
  /**
   * Called when all peers have accepted their channels. The callback must either call `fund` to proceed, or abort one
   * of the channels. Calling `fund` restarts the `patienceMs` timeout.
   */
  readonly approve?: (outputs: readonly FundRequest[], fund: () => void) => void;
  /**
   * Used instead of `ChannelOpenerOptions.fund` when an external wallet funds the channels. In that case, the open
   * completes without broadcasting the funding transaction.
   */
  readonly fundOutside?: ChannelOpenerOptions['fund'] | undefined;
}

/** One or more channels with a shared funding transaction, plus the callbacks of the caller that requested the open. */
interface Batch extends OpenCaller {
  readonly channels: readonly LiveChannel[];
  readonly actor: ActorRefFrom<typeof batchMachine>;
  /** The effects that the batch's statechart has emitted and that we have not performed yet. */
  readonly effects: BatchEffect[];
  cancelTimer: () => void;
}

/** Opens a single channel, or a batch of channels with one funding transaction. A batch is all or nothing. */
export class ChannelOpener {
  readonly #options: ChannelOpenerOptions;
  /** Maps each opening channel's index to its batch. */
  readonly #batches = new Map<number, Batch>();
  /**
   * For each peer, the most recently started channel open that is still in progress. Tracked only for peers that
   * support both the v1 and the v2 opening protocol.
   */
  readonly #lastOpenings = new Map<NodeId, Promise<unknown>>();
  /** Like the channel itself, a choice is in memory only until the funding transaction is built. */
  readonly #choices = new WeakMap<LiveChannel, UtxoChoice | undefined>();

  constructor(options: ChannelOpenerOptions) {
    this.#options = options;
  }

  /** Whether a new channel with this connected peer gets zero-fee commitments, unless the channel is sold. */
  isZeroFeeWith(nodeId: NodeId): boolean {
    return this.#options.isZeroFeeWith?.(nodeId) === true;
  }

  /**
   * Opens the channels. Once the funding transaction is broadcast, resolves with the channels in request order. With an
   * external wallet, resolves as soon as the funding transaction is safe to sign. On failure, rejects with an
   * `OpenError` that gives the reason for each peer.
   */
  async open(asked: readonly OpenRequest[], fundOutside?: OpenCaller['fundOutside']): Promise<readonly LiveChannel[]> {
    const nodeIds = asked
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => this.#lastOpenings.has(nodeId) || this.#options.peers.canFundTogether(nodeId));
    if (nodeIds.length === 0) return this.#open(asked, fundOutside);
    // Wait for earlier opens with these peers to finish. Switching between the v1 and v2 opening protocols requires a
    // reconnect, which would interrupt those opens.
    const opening = Promise.allSettled(nodeIds.flatMap((nodeId) => this.#lastOpenings.get(nodeId) ?? []))
      .then(() => this.#chooseProtocol(asked, fundOutside !== undefined))
      .then((requests) => this.#open(requests, fundOutside));
    for (const nodeId of nodeIds) this.#lastOpenings.set(nodeId, opening);
    return opening.finally(() => {
      for (const nodeId of nodeIds) if (this.#lastOpenings.get(nodeId) === opening) this.#lastOpenings.delete(nodeId);
    });
  }

  #open(requests: readonly OpenRequest[], fundOutside: OpenCaller['fundOutside']): Promise<readonly LiveChannel[]> {
    return new Promise((resolve, reject) => {
      this.#options.dispatcher
        .inTurn((turn) => this.begin(requests, turn, { resolve, reject, fundOutside }))
        .catch(reject);
    });
  }

  /**
   * Starts opening the requested channels within a turn, and returns the new channels. Throws `OpenError` if a peer is
   * not connected.
   */
  begin(requests: readonly OpenRequest[], turn: Turn, caller: OpenCaller): readonly LiveChannel[] {
    const offline = requests.flatMap(({ nodeId }) => (this.#options.peers.isUp(nodeId) ? [] : [nodeId]));
    if (offline.length > 0) throw offlineError(offline);
    const refusal = this.#options.refuseChannels?.(requests.length);
    if (refusal !== undefined) throw new OpenError('open_failed', refusal);
    const spentSat = caller.fundOutside ? 0n : sumOf(requests.map(({ amountSat }) => amountSat));
    const channels = requests.map((request) => this.#create(request, spentSat));
    this.#begin(channels, caller);
    for (const [position, channel] of channels.entries()) {
      const { pushMsat = 0n, choice } = requests[position] ?? {};
      this.#choices.set(channel, choice);
      turn.dispatch({ to: 'channel', channelIndex: channel.index, event: { type: 'open', pushMsat } });
    }
    return channels;
  }

  choiceFor(channel: LiveChannel): UtxoChoice | undefined {
    return this.#choices.get(channel);
  }

  /**
   * Handles a channel's request for a funding output. The channel makes this request after the peer's `accept_channel`.
   */
  fund(channelIndex: number, request: FundRequest): void {
    const batch = this.#batches.get(channelIndex);
    if (batch !== undefined) this.#send(batch, { type: 'accepted', channelIndex, request });
  }

  /**
   * Handles a peer's `funding_signed`. The message is held back until all peers in the batch have signed, so that all
   * channels open in the same turn. Must be called within a turn.
   */
  signed(channel: LiveChannel, message: MessageOf<'funding_signed'>, bytes: Uint8Array, turn: Turn): void {
    const { index: channelIndex } = channel;
    const batch = this.#batches.get(channelIndex);
    // If the batch has several channels, verify the signature before telling the batch that this peer has signed.
    // Otherwise another channel could broadcast the shared funding transaction while this channel has no valid
    // commitment. A batch of one needs no early check, since the channel itself verifies the signature before
    // broadcasting.
    if (!batch || !channel.awaitsFundingSigned || (batch.channels.length > 1 && !channel.isFundedBy(message))) {
      turn.dispatch({ to: 'channel', channelIndex, event: { type: 'message', message }, bytes });
      return;
    }
    // Before delivering the signature, tell the batch's statechart if any channel of the batch was abandoned earlier in
    // this turn.
    for (const each of batch.channels) this.#noteEnd(batch, each);
    this.#send(batch, { type: 'signed', channelIndex, signed: { message, bytes } }, turn);
  }

  /**
   * Checks whether the channel's batch has now opened or failed. If so, reports the result to the caller that requested
   * the open. Must be called for each changed channel.
   */
  changed(channel: LiveChannel): void {
    const batch = this.#batches.get(channel.index);
    if (batch === undefined || channel.lifecycle === 'opening') return;
    if (channel.lifecycle === 'abandoned') this.#noteEnd(batch, channel);
    // If the peer disconnects while a dual-funded open is being signed, report the channel as opened. Signing will
    // resume when the peer reconnects.
    else if (!isSigningSplice(channel) || channel.value.connection === 'offline') this.#send(batch, { type: 'opened' });
  }

  /**
   * Fails any pending open whose channel no longer exists. A channel that is still opening exists only in memory, so
   * the channel is lost if a turn that touched it is rolled back.
   */
  abortLost(reason: string): void {
    for (const [channelIndex, batch] of this.#batches) {
      if (this.#options.channels.get(channelIndex) !== undefined) continue;
      this.#send(batch, { type: 'ended', channelIndex, failure: { code: 'opening_lost', reason, by: 'local' } });
    }
  }

  /** Fails all pending opens at shutdown. */
  abortAll(reason: string): void {
    for (const batch of new Set(this.#batches.values())) {
      this.#forget(batch);
      batch.reject(new OpenError('open_failed', reason));
    }
  }

  /**
   * Selects the v1 or the v2 (dual-funded) opening protocol. We must use v1 for a non-zero `push_msat`, a batch, an
   * external wallet, unconfirmed inputs or a zero-conf channel.
   */
  async #chooseProtocol(requests: readonly OpenRequest[], isOutside: boolean): Promise<readonly OpenRequest[]> {
    const { peers, needsChange } = this.#options;
    const isPlain = (each: OpenRequest): boolean =>
      each.pushMsat === 0n && each.isZeroConf !== true && !needsChange(each);
    const isDualFunded = requests.length === 1 && !isOutside && requests.every(isPlain);
    const others = requests.filter(
      ({ nodeId }) => peers.canFundTogether(nodeId) && peers.fundsTogether(nodeId) !== isDualFunded,
    );
    // Ignore errors here: `begin` reports the peers that failed to reconnect.
    await Promise.allSettled(others.map(({ nodeId }) => peers.renegotiate(nodeId, isDualFunded)));
    return requests.map((each) => ({ ...each, isDualFunded: isDualFunded && peers.fundsTogether(each.nodeId) }));
  }

  #create(request: OpenRequest, spentSat: Sat): LiveChannel {
    const { nodeId, amountSat, announce, closeTo, feeratePerKw, fundingFeeratePerKw } = request;
    const { channels, randomBytes, chainHash, newScript, blockHeight } = this.#options;
    const estimated = withEstimate(this.#options.feeEstimate());
    const format = request.isSold !== true && this.isZeroFeeWith(nodeId) ? 'zero_fee' : 'anchors';
    const terms = {
      isOpener: true,
      isDualFunded: request.isDualFunded === true,
      openedAtHeight: blockHeight(),
      remoteNodeId: bytesOf(nodeId),
      chainHash,
      temporaryChannelId: randomBytes(32),
      fundingSatoshis: amountSat,
      ...offeredTerms(this.#options.featuresWith(nodeId), request, format),
      localAlias: this.#options.newAlias(),
      announce,
      ...estimated,
      // Cap the initial commitment feerate. If the peer has not seen a recent fee spike yet, it could reject our
      // feerate as too high. As new blocks arrive, we adjust the feerate with `update_fee`.
      feeratePerKw: Math.min(feeratePerKw, highestProposal(estimated)),
      openingFeeratePerKw: fundingFeeratePerKw,
      shutdownScript: closeTo ?? newScript(),
      hasUpfrontShutdownScript: closeTo !== undefined,
    };
    return channels.create(terms, this.#options.slotsFor?.(nodeId, format, spentSat));
  }

  #begin(channels: readonly LiveChannel[], caller: OpenCaller): void {
    const effects: Batch['effects'] = [];
    const indexes = channels.map(({ index }) => index);
    const data = newBatch(indexes, caller.fundOutside !== undefined);
    const actor = createActor(batchMachine, { input: { data, emit: (effect) => void effects.push(effect) } });
    const batch: Batch = { channels, actor, effects, cancelTimer: () => {}, ...caller };
    this.#awaitPeers(batch);
    actor.start();
    for (const { index } of channels) this.#batches.set(index, batch);
  }

  #awaitPeers(batch: Batch): void {
    const { patienceMs = OPENING_TIMEOUT_MS } = batch;
    const isStored = (): boolean => batch.channels.every(({ lifecycle }) => hasCommitments(lifecycle));
    const end = (): void => this.#send(batch, { type: isStored() ? 'opened' : 'timedOut' });
    batch.cancelTimer = this.#options.clock.setTimer(patienceMs, end);
  }

  #noteEnd(batch: Batch, { index: channelIndex, lifecycle, data }: LiveChannel): void {
    if (lifecycle !== 'abandoned') return;
    const failure = data.failure ?? { code: 'opening_ended', reason: 'the open was aborted', by: 'local' };
    this.#send(batch, { type: 'ended', channelIndex, failure });
  }

  /**
   * Sends an event to the batch's statechart and performs the resulting effects. `turn` is required only for the
   * `signed` event.
   */
  #send(batch: Batch, event: BatchEvent, turn?: Turn): void {
    batch.actor.send(event);
    for (const effect of batch.effects.splice(0)) this.#perform(batch, effect, turn);
    const { value, context } = batch.actor.getSnapshot();
    // Stop tracking the batch once it has opened, failed or reached `awaitingOwner`. In `awaitingOwner`, the node's
    // owner has to sign the funding transaction with an external wallet, and `PsbtOpens` takes over the batch.
    if (value !== 'opened' && value !== 'awaitingOwner' && value !== 'failed') return;
    this.#forget(batch);
    if (value !== 'failed') batch.resolve(batch.channels);
    else batch.reject(failedError(batch.channels, context.data.failures));
  }

  #perform(batch: Batch, effect: BatchEffect, turn: Turn | undefined): void {
    const { dispatcher, logger } = this.#options;
    const { fundOutside: fund = this.#options.fund } = batch;
    const choice = batch.channels[0] && this.choiceFor(batch.channels[0]);
    switch (effect.type) {
      case 'fund':
        if (batch.approve === undefined) return fund(effect.requests, choice);
        batch.cancelTimer();
        batch.approve([...effect.requests.values()], () => {
          this.#awaitPeers(batch);
          fund(effect.requests, choice);
        });
        return;
      case 'complete':
        for (const [channelIndex, { message, bytes }] of effect.signatures)
          turn?.dispatch({ to: 'channel', channelIndex, event: { type: 'message', message }, bytes });
        return;
      case 'timeOut':
        for (const channelIndex of effect.channels)
          dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'openingTimedOut' } });
        return;
      case 'giveUp':
        for (const channelIndex of effect.channels)
          dispatcher.submit({
            to: 'channel',
            channelIndex,
            event: { type: 'fundingUnavailable', reason: BATCH_ABORTED, peerText: BATCH_ABORTED },
          });
        return;
      case 'unexpected':
        logger.error({ event: effect.event }, 'a batch open received an unexpected event');
    }
  }

  #forget({ channels, cancelTimer }: Batch): void {
    cancelTimer();
    for (const { index } of channels) this.#batches.delete(index);
  }
}

function offlineError(nodeIds: readonly NodeId[]): OpenError {
  const [are, them] = nodeIds.length === 1 ? ['is', 'it'] : ['are', 'them'];
  return new OpenError('open_peer_offline', `${nodeIds.join(', ')} ${are} not connected: connect to ${them} first`, {
    peers: nodeIds,
  });
}

/**
 * Builds the error for a failed open. The details list every channel. The message names only the channels that caused
 * the failure.
 */
function failedError(channels: readonly LiveChannel[], failures: ReadonlyMap<number, ChannelFailure>): OpenError {
  const outcomes = channels.map(({ index, nodeId }) => {
    const failure = failures.get(index);
    return { peer: nodeId, reason: failure === undefined ? '' : failureWords(failure) };
  });
  const causes = outcomes.filter(({ reason }) => reason !== BATCH_ABORTED);
  const [first] = causes;
  if (channels.length === 1) return new OpenError('open_failed', first?.reason ?? '', { peer: first?.peer });
  // If all channels failed for the same reason, such as a wallet error, print the reason only once.
  const isCommon = causes.length === channels.length && causes.every(({ reason }) => reason === first?.reason);
  const why = isCommon ? first?.reason : causes.map(({ peer, reason }) => `${peer}: ${reason}`).join('; ');
  return new OpenError('open_failed', `none of the ${channels.length} channels was opened: ${why}`, {
    channels: outcomes,
  });
}
