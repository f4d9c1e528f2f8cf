import { createActor, type ActorRefFrom } from 'xstate';
import { batchMachine } from '../../../../machines/batch/batch.machine.ts';
import { newBatch, type BatchEffect, type BatchEvent, type FundRequest } from '../../../../machines/batch/batch.ts';
import type { ChannelData, ChannelFailure } from '../../../../machines/channel/data.ts';
import { OPENING_TIMEOUT_MS } from '../../../../machines/channel/ending/deadlines.ts';
import { hasCommitments } from '../../../../machines/channel/lifecycle.ts';
import { highestProposal, withEstimate } from '../../../../machines/channel/updates/fee-exposure.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { Msat, NodeId, Sat } from '../../../../protocols/units.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import type { Logger } from '../../../common/logging.ts';
import type { Clock, RandomBytes } from '../../../common/runtime/clock.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import type { Turn } from '../../../common/runtime/turn.ts';
import type { PeerManager } from '../../peers/peer-manager.ts';
import type { ChannelManager } from '../channel-manager.ts';
import { failureWords } from '../entry-words.ts';
import type { LiveChannel } from '../live-channel.ts';
import { isSigningSplice } from '../splicing/own-coins.ts';
import { offeredTerms } from './opening-terms.ts';

export class OpenError extends RunnelError {
  declare readonly code: 'open_failed' | 'open_peer_offline';
}

export interface OpenRequest {
  readonly nodeId: NodeId;
  readonly amountSat: Sat;
  readonly pushMsat: Msat;
  readonly announce: boolean;
  /** The channel is to be used before its funding confirms. The peer must trust this node for that. */
  readonly isZeroConf?: boolean;
  /** The channel is opened by the second protocol, so the peer may add money. `open` decides this. */
  readonly isDualFunded?: boolean;
  /** The peer has bought the channel. It may have no coins, so its commitments must pay a fee of their own. */
  readonly isSold?: boolean;
  /** The peer is told that a mutual close may pay us to this script only. */
  readonly closeTo?: Uint8Array;
  /** The feerate of the funding transaction. Channels that are opened together have the same. */
  readonly fundingFeeratePerKw: number;
  /** The feerate of the commitment transactions, if their format has one. */
  readonly feeratePerKw: number;
}

export interface ChannelOpenerOptions {
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  readonly chainHash: Uint8Array;
  /** Returns the features of channels that are negotiated with a connected peer. */
  readonly featuresWith: (nodeId: NodeId) => ChannelData['features'];
  readonly peers: Pick<PeerManager, 'isUp' | 'canFundTogether' | 'fundsTogether' | 'renegotiate'>;
  /** Tells whether the wallet can pay for the channel only with change that waits for a block. */
  readonly needsChange: (request: OpenRequest) => boolean;
  /** Tells whether a new channel with this peer is to have zero-fee commitments (default: no). */
  readonly isZeroFeeWith?: (nodeId: NodeId) => boolean;
  /** Has the wallet make one transaction for these channels, by their index. Each gets the result in a later turn. */
  readonly fund: (requests: ReadonlyMap<number, FundRequest>) => void;
  /** A new script of the wallet, to which the channel pays at its end. */
  readonly newScript: () => Uint8Array;
  readonly newAlias: () => bigint;
  readonly blockHeight: () => number;
  /** Returns the estimate that bounds the fees of commitments, in sat per 1,000 weight. */
  readonly feeEstimate: () => number;
  readonly logger: Pick<Logger, 'error'>;
}

/** The peers of the other channels see this reason, so it names nobody. */
export const GIVEN_UP = 'another channel that the same transaction was to fund could not be opened';

/** Whoever asks for an opening hears of its end, and may set its pace. */
export interface Asker {
  readonly resolve: (channels: readonly LiveChannel[]) => void;
  readonly reject: (error: Error) => void;
  /** The peers have this long to answer (default `OPENING_TIMEOUT_MS`). */
  readonly patienceMs?: number;
  /** Called when all peers have accepted. The asker must call `fund` or end a channel. The peers' time then begins anew. */
  readonly approve?: (outputs: readonly FundRequest[], fund: () => void) => void;
  /** An outside wallet pays. This is called in place of the option `fund`, and nothing is broadcast. */
  readonly fundOutside?: ChannelOpenerOptions['fund'] | undefined;
}

/** Channels that are opened together, and the user who waits for them. */
interface Batch extends Asker {
  readonly channels: readonly LiveChannel[];
  readonly actor: ActorRefFrom<typeof batchMachine>;
  /** The effects of the last event, until they are performed. */
  readonly effects: BatchEffect[];
  cancelTimer: () => void;
}

/** Opens channels: one, or several that one transaction funds. Of these, all are opened or none. */
export class ChannelOpener {
  readonly #options: ChannelOpenerOptions;
  /** Each batch, by the index of each of its channels. */
  readonly #batches = new Map<number, Batch>();
  /** This is the last opening that was asked for with each peer that offers both protocols, until it has ended. */
  readonly #lastOpenings = new Map<NodeId, Promise<unknown>>();

  constructor(options: ChannelOpenerOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the funding transaction is broadcast, or may be signed by an outside wallet, with the channels in the
   * order of the requests. Throws `OpenError` with each peer's reason if the opening fails.
   */
  async open(asked: readonly OpenRequest[], fundOutside?: Asker['fundOutside']): Promise<readonly LiveChannel[]> {
    const nodeIds = asked
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => this.#lastOpenings.has(nodeId) || this.#options.peers.canFundTogether(nodeId));
    if (nodeIds.length === 0) return this.#open(asked, fundOutside);
    // The choice of the protocol may end the connection, so it waits for the earlier openings with these peers.
    const opening = Promise.allSettled(nodeIds.flatMap((nodeId) => this.#lastOpenings.get(nodeId) ?? []))
      .then(() => this.#chooseProtocol(asked, fundOutside !== undefined))
      .then((requests) => this.#open(requests, fundOutside));
    for (const nodeId of nodeIds) this.#lastOpenings.set(nodeId, opening);
    return opening.finally(() => {
      for (const nodeId of nodeIds) if (this.#lastOpenings.get(nodeId) === opening) this.#lastOpenings.delete(nodeId);
    });
  }

  #open(requests: readonly OpenRequest[], fundOutside: Asker['fundOutside']): Promise<readonly LiveChannel[]> {
    return new Promise((resolve, reject) => {
      this.#options.dispatcher
        .inTurn((turn) => this.begin(requests, turn, { resolve, reject, fundOutside }))
        .catch(reject);
    });
  }

  /** Begins an opening within a turn, and returns its channels. Throws `OpenError` if a peer is not connected. */
  begin(requests: readonly OpenRequest[], turn: Turn, asker: Asker): readonly LiveChannel[] {
    const offline = requests.flatMap(({ nodeId }) => (this.#options.peers.isUp(nodeId) ? [] : [nodeId]));
    if (offline.length > 0) throw offlineError(offline);
    const channels = requests.map((request) => this.#create(request));
    this.#begin(channels, asker);
    for (const [position, { index: channelIndex }] of channels.entries()) {
      const { pushMsat = 0n } = requests[position] ?? {};
      turn.dispatch({ to: 'channel', channelIndex, event: { type: 'open', pushMsat } });
    }
    return channels;
  }

  /** Takes a channel's request for its funding output, which follows the peer's `accept_channel`. */
  fund(channelIndex: number, request: FundRequest): void {
    const batch = this.#batches.get(channelIndex);
    if (batch !== undefined) this.#send(batch, { type: 'accepted', channelIndex, request });
  }

  /**
   * Takes a peer's `funding_signed`. The channel gets it when those of the whole batch are there, so that one turn
   * opens all channels. Must be called within a turn.
   */
  signed(channel: LiveChannel, message: MessageOf<'funding_signed'>, bytes: Uint8Array, turn: Turn): void {
    const { index: channelIndex } = channel;
    const batch = this.#batches.get(channelIndex);
    // A channel that is alone checks the signature itself, since no other could broadcast meanwhile.
    if (!batch || !channel.awaitsFundingSigned || (batch.channels.length > 1 && !channel.isFundedBy(message))) {
      turn.dispatch({ to: 'channel', channelIndex, event: { type: 'message', message }, bytes });
      return;
    }
    // A channel may have ended earlier in this turn.
    for (const each of batch.channels) this.#noteEnd(batch, each);
    this.#send(batch, { type: 'signed', channelIndex, signed: { message, bytes } }, turn);
  }

  /** Answers the user who waits for the channel, if its batch has ended. Must be called when a turn changed it. */
  changed(channel: LiveChannel): void {
    const batch = this.#batches.get(channel.index);
    if (batch === undefined || channel.lifecycle === 'opening') return;
    if (channel.lifecycle === 'abandoned') this.#noteEnd(batch, channel);
    // The signing of a dual funding goes on by itself when the peer is back.
    else if (!isSigningSplice(channel) || channel.value.connection === 'offline') this.#send(batch, { type: 'opened' });
  }

  /** Ends the openings of channels that were lost with a discarded turn. */
  abortLost(reason: string): void {
    for (const [channelIndex, batch] of this.#batches) {
      if (this.#options.channels.get(channelIndex) !== undefined) continue;
      this.#send(batch, { type: 'ended', channelIndex, failure: { code: 'opening_lost', reason, by: 'local' } });
    }
  }

  /** Ends all openings, since the node stops. */
  abortAll(reason: string): void {
    for (const batch of new Set(this.#batches.values())) {
      this.#forget(batch);
      batch.reject(new OpenError('open_failed', reason));
    }
  }

  /** Only the first protocol has pushes, batches, outside wallets, and coins or channels that are not confirmed. */
  async #chooseProtocol(requests: readonly OpenRequest[], isOutside: boolean): Promise<readonly OpenRequest[]> {
    const { peers, needsChange } = this.#options;
    const isPlain = (each: OpenRequest): boolean =>
      each.pushMsat === 0n && each.isZeroConf !== true && !needsChange(each);
    const isDualFunded = requests.length === 1 && !isOutside && requests.every(isPlain);
    const others = requests.filter(
      ({ nodeId }) => peers.canFundTogether(nodeId) && peers.fundsTogether(nodeId) !== isDualFunded,
    );
    // `begin` names the peers that are not back.
    await Promise.allSettled(others.map(({ nodeId }) => peers.renegotiate(nodeId, isDualFunded)));
    return requests.map((each) => ({ ...each, isDualFunded: isDualFunded && peers.fundsTogether(each.nodeId) }));
  }

  #create(request: OpenRequest): LiveChannel {
    const { nodeId, amountSat, announce, closeTo, feeratePerKw, fundingFeeratePerKw } = request;
    const { channels, randomBytes, chainHash, newScript, blockHeight } = this.#options;
    const estimated = withEstimate(this.#options.feeEstimate());
    const isZeroFee = request.isSold !== true && this.#options.isZeroFeeWith?.(nodeId) === true;
    return channels.create({
      isOpener: true,
      isDualFunded: request.isDualFunded === true,
      openedAtHeight: blockHeight(),
      remoteNodeId: bytesOf(nodeId),
      chainHash,
      temporaryChannelId: randomBytes(32),
      fundingSatoshis: amountSat,
      ...offeredTerms(this.#options.featuresWith(nodeId), request, isZeroFee ? 'zero_fee' : 'anchors'),
      localAlias: this.#options.newAlias(),
      announce,
      ...estimated,
      // The peer may not have seen a spike that began after the last block. The feerate follows with the next ones.
      feeratePerKw: Math.min(feeratePerKw, highestProposal(estimated)),
      openingFeeratePerKw: fundingFeeratePerKw,
      shutdownScript: closeTo ?? newScript(),
      isScriptPromised: closeTo !== undefined,
    });
  }

  #begin(channels: readonly LiveChannel[], asker: Asker): void {
    const effects: Batch['effects'] = [];
    const indexes = channels.map(({ index }) => index);
    const data = newBatch(indexes, asker.fundOutside !== undefined);
    const actor = createActor(batchMachine, { input: { data, emit: (effect) => void effects.push(effect) } });
    const batch: Batch = { channels, actor, effects, cancelTimer: () => {}, ...asker };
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
    const failure = data.failure ?? { code: 'opening_ended', reason: 'the opening ended', by: 'local' };
    this.#send(batch, { type: 'ended', channelIndex, failure });
  }

  /** Gives the event to the chart and does what follows. Only `signed` needs the turn. */
  #send(batch: Batch, event: BatchEvent, turn?: Turn): void {
    batch.actor.send(event);
    for (const effect of batch.effects.splice(0)) this.#perform(batch, effect, turn);
    const { value, context } = batch.actor.getSnapshot();
    // `OutsideFundings` takes a batch on from `awaitingOwner`.
    if (value !== 'opened' && value !== 'awaitingOwner' && value !== 'failed') return;
    this.#forget(batch);
    if (value !== 'failed') batch.resolve(batch.channels);
    else batch.reject(failedError(batch.channels, context.data.failures));
  }

  #perform(batch: Batch, effect: BatchEffect, turn: Turn | undefined): void {
    const { dispatcher, logger } = this.#options;
    const { fundOutside: fund = this.#options.fund } = batch;
    switch (effect.type) {
      case 'fund':
        if (batch.approve === undefined) return fund(effect.requests);
        batch.cancelTimer();
        batch.approve([...effect.requests.values()], () => {
          this.#awaitPeers(batch);
          fund(effect.requests);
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
          dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'fundingUnavailable', reason: GIVEN_UP } });
        return;
      case 'unexpected':
        logger.error({ event: effect.event }, 'channels that are opened together got an event that they do not expect');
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

/** Says for each channel why it was not opened. The message names only those that are the cause. */
function failedError(channels: readonly LiveChannel[], failures: ReadonlyMap<number, ChannelFailure>): OpenError {
  const outcomes = channels.map(({ index, nodeId }) => {
    const failure = failures.get(index);
    return { peer: nodeId, reason: failure === undefined ? '' : failureWords(failure) };
  });
  const causes = outcomes.filter(({ reason }) => reason !== GIVEN_UP);
  const [first] = causes;
  if (channels.length === 1) return new OpenError('open_failed', first?.reason ?? '', { peer: first?.peer });
  // The wallet tells all channels the same.
  const isCommon = causes.length === channels.length && causes.every(({ reason }) => reason === first?.reason);
  const why = isCommon ? first?.reason : causes.map(({ peer, reason }) => `${peer}: ${reason}`).join('; ');
  return new OpenError('open_failed', `none of the ${channels.length} channels was opened: ${why}`, {
    channels: outcomes,
  });
}
