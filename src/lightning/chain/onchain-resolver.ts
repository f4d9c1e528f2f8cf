/**
 * Invariants of on-chain resolution. Only invariant 6 is checked at run time. The simulations check the outcome of
 * resolution as a whole.
 *
 * 1. The node's last processed block is written together with the last of that block's effects.
 * 2. Claims are recomputed from the stored channels after each block, so no claim is lost in a restart.
 * 3. A sweep is stored before it is broadcast.
 * 4. We act on a preimage as soon as it appears in a block or in the mempool. We act on an HTLC timeout only after
 *    `reasonableDepth` confirmations. A channel is closed only when all its outputs are irrevocably resolved.
 * 5. A fault in one channel does not block the claims of other channels.
 * 6. [checked] An output that is still unclaimed at its deadline raises the alarm `deadline_missed`.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { matchesState } from 'xstate';
import { channelIdOf } from '../../../machines/channel/context.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { dependsOnPeer, isResolvingOnChain, isForceable, isOwnRevoked } from '../../../machines/channel/lifecycle.ts';
import { isStuck } from '../../../machines/channel/simple-close/closes.ts';
import type { Claim, CommitmentBump } from '../../../machines/onchain/claim.ts';
import { isOpenOffer } from '../../../machines/onchain/spend.ts';
import { formatScid, scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { ChainUnavailableError } from '../../bitcoin/chain/errors.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { ChannelBump, ChannelClaim, FundingBump, Sweeper, SweepRequest } from '../../bitcoin/sweep/sweeper.ts';
import { isPenalty } from '../../bitcoin/sweep/worth.ts';
import type { AlarmCode, AlarmDetails, Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { ChannelTest } from '../channels/channel-table.ts';
import { isOnChain } from '../channels/channel-tests.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { commitmentBump, fundingBump, withoutWithheld } from './bumps.ts';
import { likelyInMempool, MempoolView, watchedInMempool } from './mempool-view.ts';
import { zeroFeeFundingOutputs, type SeenCommitments } from './seen-commitments.ts';
import { unexplainedText } from './unexplained-outputs.ts';

/**
 * We raise an alarm if a funding transaction was reorged out, and is still unconfirmed this many blocks after its
 * original confirmation height. Most reorgs resolve within that time.
 */
const PATIENCE_BLOCKS = 6;

/**
 * The interval for polling the mempool and rebroadcasting claims. We keep polling while either of these is true:
 * - One of our claims has a deadline.
 * - One of our offered HTLCs is unresolved.
 *
 * Frequent rebroadcasting defends against replacement cycling. After each rebroadcast, the peer has to evict our claim
 * again. Each eviction costs the peer a fee and exposes the peer's preimage in the mempool.
 */
const POLL_INTERVAL_MS = 30_000;

/**
 * Given an outgoing HTLC, returns the expiry of the matching incoming HTLC. Returns undefined if the outgoing HTLC is
 * not part of a forward.
 */
export type UpstreamExpiries = (channelIndex: number, id: bigint) => number | undefined;

export interface OnchainResolverOptions {
  readonly chain: Pick<Chain, 'mempoolSpends' | 'light'>;
  readonly clock: Clock;
  readonly submit: (channelIndex: number, event: ExternalChannelEvent) => void;
  readonly channels: ChannelManager;
  readonly seen: SeenCommitments;
  /** Returns the on-chain outputs that we must claim from stream channels. */
  readonly streamClaims: () => readonly ChannelClaim[];
  /** Returns the destination script for a channel's penalty transactions. */
  readonly penaltyScript: (channel: LiveChannel) => Uint8Array;
  /**
   * Returns the destination script for a channel's non-penalty claims, or undefined if the funds should go to the
   * wallet.
   */
  readonly sweepScript: (channel: LiveChannel) => Uint8Array | undefined;
  readonly canRelayCommitment: (channel: LiveChannel) => boolean;
  /** Returns true if the currently spendable UTXOs cover the fee reserve. */
  readonly hasFeeReserve: () => boolean;
  readonly sweeper: Pick<Sweeper, 'update' | 'status' | 'takesBalance' | 'hasSweepOf'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly logger: Logger;
  readonly blockHeight: () => number;
  /**
   * Returns true if the node has processed all blocks. We claim no outputs while catching up, since an output may
   * already be spent in a block that we have not processed yet.
   */
  readonly isCurrent: () => boolean;
  /**
   * Calls `run` soon, but not synchronously, so that a turn causes only one update even if it changes several channels.
   */
  readonly schedule: (run: () => void) => void;
}

/** The alarm for each abnormal state of a channel. */
const alarming: Readonly<Record<string, { readonly code: AlarmCode } & AlarmDetails>> = {
  revoked: {
    code: 'peer_cheated',
    message: 'the peer broadcast a revoked commitment: the node is claiming all channel funds as a penalty',
  },
  ownRevoked: {
    code: 'funding_lost',
    message: 'a commitment that this node had revoked has confirmed: the peer can claim all channel funds as a penalty',
    advice:
      'check whether another node is running on an old copy of this data folder, and stop it; otherwise find out who else has the keys',
  },
  unknown: {
    code: 'funding_lost',
    message: 'an unrecognised transaction has spent the funding output: find out who else has the keys',
  },
  ahead: {
    code: 'state_lost',
    message:
      'this node has lost the latest state of the channel: the peer has force closed it, so we recover our balance but no HTLCs in flight',
    advice:
      'keep the node running: it sweeps our balance, and this alarm clears when the close is final; never start the node on an old copy of its data folder',
  },
  orphaned: {
    code: 'funding_lost',
    message:
      'a reorg has removed the funding transaction, and it has not confirmed again: the channel cannot carry payments, and funds received over it may be lost',
    advice:
      'wait: the channel resumes once its funding transaction confirms again; the channel is lost only if the funding inputs were double-spent',
  },
  replaced: {
    code: 'funding_lost',
    message:
      'a reorg has confirmed another attempt of the funding transaction, on which this node has no valid commitment: only the peer can close the channel',
    advice: 'keep the node running, and ask the operator of the peer to force close: the node then sweeps our output',
  },
  stuck: {
    code: 'close_stuck',
    message: 'the closing transaction of the peer is timelocked or cannot be relayed, so it will not confirm',
  },
  unrelayable: {
    code: 'cannot_broadcast',
    message:
      'its commitments have no fee, and this chain backend cannot relay them: the node cannot force close the channel, can lose its HTLCs, and accepts no new ones',
    advice: 'run the node with Bitcoin Core 29 or later, or close the channel while its peer is online',
  },
  fallenBehind: {
    code: 'state_lost',
    message: 'this node has lost the latest state of the channel and waits for the peer to close it',
  },
};

const isZeroFee: ChannelTest = (channel) => zeroFeeFundingOutputs(channel).length > 0;
const mayNeedSweeper: ChannelTest = (channel) => isOnChain(channel) || !channel.isConfirmed;
const mayNeedAlarm: ChannelTest = (channel) =>
  channel.lifecycle !== 'normal' || !channel.isConfirmed || isZeroFee(channel) || dependsOnPeer(channel.data);

const FROZEN =
  'an internal error has frozen the channel until the next start: it cannot carry payments, but still claims its HTLCs on chain and punishes a breach';
const HALTED =
  'an internal error has frozen the channel, and its state cannot be stored: it ignores blocks until the next start';

/**
 * Drives on-chain resolution by giving the sweeper three lists: the outputs to claim, the unconfirmed commitments and
 * the unconfirmed funding transactions. We update the lists after each block, and after each turn that changes a
 * closing channel. The lists are derived entirely from the stored channels and the mempool.
 */
export class OnchainResolver {
  readonly #options: OnchainResolverOptions;
  #upstreamExpiries: UpstreamExpiries = () => undefined;
  #isWithheld: (commitment: Transaction) => boolean = () => false;
  #isScheduled = false;
  #updated: Promise<void> = Promise.resolve();
  readonly #tasks: Tasks;
  /** A sequence number for mempool queries, so that a late response cannot override the response to a newer query. */
  #polls = 0;
  #lastAnswered = 0;
  /** The answer visits every HTLC in flight, so one request asks only once. */
  #hasFeeReserve: boolean | undefined;

  constructor(options: OnchainResolverOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
  }

  start(upstreamExpiries: UpstreamExpiries, isWithheld: (commitment: Transaction) => boolean): void {
    this.#isWithheld = isWithheld;
    this.#upstreamExpiries = upstreamExpiries;
  }

  /** Must be called after each turn that changes the channel, once the change is on disk. */
  changed(channel: LiveChannel): void {
    this.#warn(channel);
    if (isResolvingOnChain(channel.lifecycle)) this.update();
  }

  /**
   * Schedules an update of the channels' alarms and on-chain claims. Must be called at startup and after each block.
   */
  update(): void {
    if (this.#isScheduled || this.#tasks.isStopped || !this.#options.isCurrent()) return;
    this.#isScheduled = true;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#updated = promise;
    this.#options.schedule(() => {
      this.#isScheduled = false;
      if (this.#tasks.isStopped) return resolve();
      const { channels } = this.#options;
      for (const channel of channels.hasFrozen ? channels.all() : channels.where(mayNeedAlarm)) this.#warn(channel);
      resolve(this.#poll());
    });
  }

  /** Resolves when the sweeper has made the broadcasts of the latest `update`. */
  updated(): Promise<void> {
    return this.#updated;
  }

  stop(): void {
    this.#tasks.stop();
  }

  async #poll(): Promise<void> {
    const { chain, channels, seen, logger, sweeper, submit, isCurrent } = this.#options;
    const poll = ++this.#polls;
    // Check open channels too, since a peer may have broadcast its commitment without telling us.
    const open = channels
      .where(isZeroFee)
      .filter(({ lifecycle, isConfirmed }) => isConfirmed && !isResolvingOnChain(lifecycle));
    const watched = [
      ...this.#closing().flatMap(watchedInMempool),
      ...(chain.light ? [] : open.flatMap(zeroFeeFundingOutputs)),
    ];
    let mempool = new MempoolView();
    try {
      const likely = chain.light === undefined ? [] : this.#closing().flatMap(likelyInMempool);
      if (watched.length > 0) mempool = await MempoolView.of(chain, watched, likely);
    } catch (error) {
      if (!(error instanceof ChainUnavailableError))
        logger.warn(
          { err: error },
          `the mempool could not be read, so a peer can pin claims${chain.light ? '' : ': allow gettxspendingprevout in bitcoind'}`,
        );
    }
    if (this.#tasks.isStopped) return;
    for (const channel of this.#closing()) {
      for (const { row, paymentPreimage } of mempool.peerClaims(channel))
        if (row.paymentPreimage === undefined) submit(channel.index, { type: 'preimageSeen', paymentPreimage });
    }
    if (poll < this.#lastAnswered || !isCurrent()) return;
    this.#lastAnswered = poll;
    try {
      // Store the peers' commitments that we saw in the mempool. Do not store them in light mode, where Bitcoin peers
      // can send us forged transactions.
      if (chain.light === undefined) seen.update(channels.where(isZeroFee), mempool);
    } catch (error) {
      logger.warn({ err: error }, "the peers' commitments in the mempool could not be stored");
    }
    const request = this.#request(mempool);
    const swept = sweeper.update(request);
    this.#tasks.cancel('poll');
    const waiting = [...request.claims.map(({ claim }) => claim), ...request.bumps.map(({ bump }) => bump)];
    const hasOpenOffer = this.#closing().some(({ data }) => data.outputs.some(isOpenOffer));
    if (hasOpenOffer || waiting.some(({ deadline }) => deadline !== undefined))
      this.#tasks.after(POLL_INTERVAL_MS, () => this.update(), 'poll');
    await swept;
  }

  #closing(): LiveChannel[] {
    return this.#options.channels.where(isOnChain);
  }

  #request(mempool: MempoolView): SweepRequest {
    const claims: ChannelClaim[] = [];
    const bumps: ChannelBump[] = [];
    const fundingBumps: FundingBump[] = [];
    const { chain, channels, blockHeight, streamClaims, seen } = this.#options;
    const height = blockHeight();
    this.#hasFeeReserve = undefined;
    for (const channel of channels.where(mayNeedSweeper)) {
      const { index: channelIndex } = channel;
      const upstreamExpiryOf = (id: bigint): number | undefined => this.#upstreamExpiries(channelIndex, id);
      try {
        const funding = fundingBump(channel, upstreamExpiryOf);
        if (funding !== undefined) fundingBumps.push(funding);
        if (!isResolvingOnChain(channel.lifecycle)) continue;
        // Skip the HTLCs that the peer is claiming in the mempool. The peer's claims have given us the preimages, so
        // outbidding the peer would benefit only the miners.
        const theirs = new Set(mempool.peerClaims(channel).map(({ key }) => key));
        const ours = channel
          .claimsBeside(upstreamExpiryOf)
          .filter(({ outpoint }) => !theirs.has(outpointKey(outpoint)));
        claims.push(...ours.map((claim) => this.#channelClaim(channel, claim)));
        const evicted = channel.awaitsCommitment ? seen.of(channel) : undefined;
        const needsBalance = (each: CommitmentBump): boolean => this.#needsBalance(each);
        const bump = commitmentBump(
          channel,
          mempool,
          { evicted, needsBalance },
          upstreamExpiryOf,
          chain.light && height,
        );
        const allowed = bump && withoutWithheld(bump, this.#isWithheld);
        if (allowed !== undefined) bumps.push(this.#keepingCold(channel, allowed));
      } catch (error) {
        // A fault in one channel must not block the claims of the other channels.
        this.#options.logger.error({ err: error, channelIndex }, 'the claims of a channel cannot be determined');
      }
    }
    return { height, claims: [...claims, ...streamClaims()], bumps, fundingBumps };
  }

  /**
   * If our channel balance is meant for cold storage, stops the CPFP transaction from spending our output in the
   * commitment. The CPFP transaction would otherwise send the balance to the hot wallet. We still spend the output
   * if we need it to pay the CPFP fee, or if we swept it before a reorg undid the commitment. The reorg can leave the
   * commitment with several children, and a mempool then accepts only a child that replaces one (BIP 431, rule 3).
   */
  #keepingCold(channel: LiveChannel, each: ChannelBump): ChannelBump {
    const { sweeper, sweepScript } = this.#options;
    const { balance } = each.bump;
    if (balance === undefined || this.#needsBalance(each.bump) || sweepScript(channel) === undefined) return each;
    return sweeper.hasSweepOf(balance.outpoint) ? each : { ...each, bump: { ...each.bump, balance: undefined } };
  }

  /**
   * Returns true if the CPFP fee for the peer's commitment must come from our own balance output in that commitment,
   * because the wallet cannot pay the fee.
   *
   * If a CPFP transaction already exists, we keep using the same source of funds. Checking the wallet's fee reserve
   * again would be misleading, since the CPFP transaction has itself changed the wallet's balance.
   */
  #needsBalance({ anchor, ownTxid }: CommitmentBump): boolean {
    const { sweeper, hasFeeReserve } = this.#options;
    if (anchor && sweeper.status(anchor.outpoint)) return sweeper.takesBalance(ownTxid);
    return !(this.#hasFeeReserve ??= hasFeeReserve());
  }

  #channelClaim(channel: LiveChannel, claim: Claim): ChannelClaim {
    const { penaltyScript, sweepScript } = this.#options;
    const payoutScript = isPenalty(claim) ? penaltyScript(channel) : sweepScript(channel);
    return { channelIndex: channel.index, claim, ...(payoutScript && { payoutScript }) };
  }

  #warn(channel: LiveChannel): void {
    const { alarms } = this.#options;
    const {
      index,
      isEnded,
      value: { lifecycle },
    } = channel;
    const state = typeof lifecycle === 'object' && 'closing' in lifecycle ? lifecycle.closing : lifecycle;
    const closing = state === 'revoked' && isOwnRevoked(channel.data) ? 'ownRevoked' : state;
    const place = this.#troubleOf(channel) ?? closing;
    const due = typeof place === 'string' && !isEnded ? alarming[place] : undefined;
    const key = `channel-${index}`;
    const fault = isEnded ? undefined : this.#options.channels.faultOf(index);
    if (fault === undefined) alarms.clear('channel_frozen', key);
    else {
      const message = `channel ${nameOf(channel)}: ${fault.isHalted ? HALTED : FROZEN}; the error: ${fault.reason}`;
      alarms.raise('channel_frozen', key, { message, channelIndex: index });
    }
    const unexplained = unexplainedText(channel.data);
    if (unexplained === undefined) alarms.clear('penalty_incomplete', key);
    else
      alarms.raise('penalty_incomplete', key, {
        message: `channel ${nameOf(channel)}: ${unexplained}`,
        channelIndex: index,
      });
    for (const { code } of Object.values(alarming)) if (code !== due?.code) alarms.clear(code, key);
    if (due !== undefined)
      alarms.raise(due.code, key, {
        message: `channel ${nameOf(channel)}: ${due.message}`,
        advice: due.advice,
        channelIndex: index,
      });
  }

  #troubleOf(channel: LiveChannel): 'replaced' | 'orphaned' | 'stuck' | 'unrelayable' | undefined {
    if (channel.isConfirmed && dependsOnPeer(channel.data)) return 'replaced';
    if (this.#isOrphaned(channel)) return 'orphaned';
    if (this.#hasOnlyStuckCloses(channel)) return 'stuck';
    const mayNeedCommitment = isForceable(channel.lifecycle) || channel.awaitsCommitment;
    return mayNeedCommitment && !this.#options.canRelayCommitment(channel) ? 'unrelayable' : undefined;
  }

  /**
   * Returns true if all signed `option_simple_close` transactions are stuck. A transaction is stuck if nodes will not
   * relay it, or if its lock time is more than `PATIENCE_BLOCKS` blocks in the future. We allow this margin because the
   * peer's chain tip may be ahead of ours.
   */
  #hasOnlyStuckCloses({ isConfirmed, value, data }: LiveChannel): boolean {
    if (!isConfirmed || !matchesState({ closing: 'simple' }, value.lifecycle)) return false;
    const height = this.#options.blockHeight() + PATIENCE_BLOCKS;
    return data.simpleClose?.signed?.every((close) => isStuck(data, close, height)) === true;
  }

  /**
   * Returns true if the funding transaction was reorged out, and is still unconfirmed `PATIENCE_BLOCKS` blocks after
   * its original confirmation height.
   */
  #isOrphaned({ isConfirmed, lifecycle, data: { shortChannelId } }: LiveChannel): boolean {
    if (isConfirmed || shortChannelId === undefined || lifecycle === 'closing') return false;
    return this.#options.blockHeight() >= scidToParts(shortChannelId).blockHeight + PATIENCE_BLOCKS;
  }
}

/**
 * Returns the name that identifies the channel in logs and alarms. The internal channel index would mean nothing to
 * users.
 */
export const nameOf = ({ data }: LiveChannel): string =>
  data.shortChannelId === undefined ? hexOf(channelIdOf(data)).slice(0, 16) : formatScid(data.shortChannelId);
