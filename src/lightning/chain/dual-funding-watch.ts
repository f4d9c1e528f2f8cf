import { Transaction } from 'bitcoinjs-lib';
import { matchesState } from 'xstate';
import type { ChannelStateValue } from '../../../machines/channel/channel.ts';
import { hasOwnFunds, signedOpenings } from '../../../machines/channel/dual-funding/funding-views.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { lifecycleOf } from '../../../machines/channel/lifecycle.ts';
import { attemptsOf, attemptWithTxid, isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { BroadcastRejectedError } from '../../bitcoin/chain/errors.ts';
import { largestFirst } from '../../bitcoin/wallet/coin-selection.ts';
import type { Outpoint } from '../../bitcoin/wallet/records.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { hasPendingDualFunding } from '../channels/channel-tests.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { reservesUtxos, spliceReference } from '../channels/splicing/own-utxos.ts';
import { SIGNING_MINUTES } from '../channels/splicing/splicer.ts';
import { CLOSING_TARGET_BLOCKS, estimateFor } from '../fees/feerates.ts';
import type { Funding } from './funding.ts';
import { nameOf } from './onchain-resolver.ts';
import { raiseReclaim, reclaimFees, recordReclaim } from './reclaiming.ts';
import { PATIENCE_BLOCKS } from './unconfirmed.ts';

/**
 * If a funding transaction has inputs from the peer and is not in our mempool after this many blocks, we reclaim our
 * UTXOs by double-spending the transaction.
 */
export const MISSING_BLOCKS = 6;
/**
 * If a funding transaction has inputs from the peer and is still unconfirmed after this many blocks, we reclaim our
 * UTXOs by double-spending the transaction.
 */
export const STALLED_BLOCKS = 144;

const TOO_SLOW = peerText`the peer did not go on in time`;
const DOUBLE_SPENT = peerText`another transaction spent the coins of the funding`;

/**
 * How long the peer may take for each phase of a dual-funded open. A phase is a group of states in the `funding` region
 * of the channel's statechart.
 */
const PHASES = [
  { states: ['negotiating'], patienceMs: 60_000 },
  { states: ['signing.awaitingCommitment', 'signing.awaitingSignatures'], patienceMs: SIGNING_MINUTES * 60_000 },
] as const;

export interface DualFundingWatchOptions {
  readonly channels: Pick<ChannelManager, 'where' | 'get'>;
  readonly wallet: Wallet;
  readonly chain: Chain;
  readonly funding: Pick<Funding, 'broadcast'>;
  readonly tasks: Tasks;
  readonly logger: Logger;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly irrevocableDepth: number;
  readonly submit: (channelIndex: number, event: ExternalChannelEvent) => void;
}

/**
 * Prevents a peer from locking up our UTXOs in a dual-funded open (BOLT 2, "Liquidity griefing"). If a funding attempt
 * stalls before we have signed, we abort the attempt. If it stalls after we have signed, we reclaim our UTXOs by
 * double-spending one of our inputs.
 */
export class DualFundingWatch {
  readonly #options: DualFundingWatchOptions;
  /**
   * The current phase (see `PHASES`) of each dual-funded open, keyed by channel index. A channel has an entry until its
   * funding transaction is locked in. The value is undefined while the channel is in none of the phases.
   */
  readonly #phases = new Map<number, (typeof PHASES)[number] | undefined>();

  constructor(options: DualFundingWatchOptions) {
    this.#options = options;
  }

  /** Must be called after each turn that changes the channel, once the change is on disk. */
  changed(channel: LiveChannel, before: ChannelStateValue): void {
    this.#follow(channel);
    const hasFailed = channel.lifecycle === 'failed' && lifecycleOf(before) !== 'failed';
    if (hasFailed) void this.#poll(channel, channel.data.openedAtHeight);
  }

  #follow(channel: LiveChannel): void {
    const { index, data, value, lifecycle } = channel;
    const { tasks, wallet, alarms, submit } = this.#options;
    const isOpening = isDualFundingPending(data) && !channel.isEnded;
    // Skip a channel that is still `opening`. It is not stored yet, and its timeout is enforced by the code that opens
    // or accepts the channel.
    if (isOpening ? lifecycle === 'opening' : !this.#phases.has(index)) return;
    if (!reservesUtxos(channel)) wallet.release(spliceReference(index));
    if (withheldAttempt(channel) === undefined) alarms.clear('unconfirmed', alarmKeyOf(channel));
    const isIn = (state: string): boolean => isOpening && matchesState(state, value.funding ?? 'single');
    const phase = PHASES.find(({ states }) => states.some(isIn));
    const abort = (): void => submit(index, { type: 'abortSplice', reason: TOO_SLOW, peerText: TOO_SLOW });
    if (phase === undefined) tasks.cancel(`${index}`);
    else if (phase !== this.#phases.get(index)) tasks.after(phase.patienceMs, abort, `${index}`);
    if (isOpening) this.#phases.set(index, phase);
    else this.#phases.delete(index);
  }

  /** Must be called when all blocks up to `height` are processed. */
  async watch(height: number): Promise<void> {
    for (const channel of this.#options.channels.where(hasPendingDualFunding)) {
      this.#follow(channel);
      this.#reportWithheld(channel, height);
      if (reservesUtxos(channel)) await this.#poll(channel, height);
      else if (!channel.isConfirmed && isDualFundingPending(channel.data)) this.#giveUp(channel, height);
    }
  }

  /** `UnconfirmedWatch` knows only the transactions that we can broadcast. */
  #reportWithheld(channel: LiveChannel, height: number): void {
    const [attempt, waited] = [withheldAttempt(channel), height - channel.data.openedAtHeight];
    if (attempt === undefined || waited < PATIENCE_BLOCKS) return;
    const isReclaiming = utxosIn(attempt).some((utxo) => this.#waitingReclaim(utxo) !== undefined);
    this.#options.alarms.raise('unconfirmed', alarmKeyOf(channel), {
      message: `channel ${nameOf(channel)}: the funding transaction ${displayTxid(attempt.funding.txid)} has been unconfirmed for ${waited} blocks, and the peer has not sent its signatures`,
      advice: isReclaiming
        ? 'wait: the node is taking your UTXOs back'
        : `run \`runnel close ${nameOf(channel)} --force\` to take your UTXOs back, or wait: the node does so itself ${STALLED_BLOCKS} blocks after the opening, if the peer has contributed`,
      channelIndex: channel.index,
    });
  }

  async #poll(channel: LiveChannel, height: number): Promise<void> {
    if (channel.isConfirmed || !reservesUtxos(channel)) return;
    await this.#reclaim(channel, height).catch((error: unknown) =>
      this.#options.logger.warn(
        { err: error },
        `could not yet reclaim our UTXOs from the funding transaction of channel ${nameOf(channel)}`,
      ),
    );
  }

  /**
   * Abandons a channel after all its funding attempts have been double-spent. If we have funds in the channel, we first
   * wait until the double spends are too deep for a reorg to undo.
   */
  #giveUp({ index, data, lifecycle }: LiveChannel, height: number): void {
    const { irrevocableDepth, submit } = this.#options;
    const depth = height + 1 - Math.max(...attemptsOf(data).map(({ rival }) => rival?.blockHeight ?? height));
    if (!hasOwnFunds(data) || depth >= irrevocableDepth) submit(index, { type: 'fundingDoubleSpent' });
    else if (lifecycle !== 'failed')
      submit(index, { type: 'fundingUnavailable', reason: DOUBLE_SPENT, peerText: DOUBLE_SPENT });
  }

  /**
   * Reclaims our UTXOs from a stalled open by double-spending one of our inputs. One double spend invalidates all
   * funding attempts, since every RBF attempt reuses our inputs from the first attempt. We leave the channel's state
   * unchanged, because a funding attempt may still confirm instead of the double spend.
   */
  async #reclaim(channel: LiveChannel, height: number): Promise<void> {
    const { wallet, chain, funding, logger } = this.#options;
    const attempt = signedOpenings(channel.data).at(-1);
    const utxo = attempt && utxosIn(attempt)[0];
    if (attempt === undefined || utxo === undefined) return;
    const isLight = chain.light !== undefined;
    const [spender] = isLight ? [] : await chain.mempoolSpends([utxo]);
    const isInMempool = isLight || spender !== undefined;
    const feeratePerKw = (await estimateFor(chain, CLOSING_TARGET_BLOCKS)) ?? attempt.feeratePerKw;
    if (channel.isConfirmed) return;
    const fees = reclaimFees(attempt.contribution, height - channel.data.openedAtHeight, feeratePerKw);
    const reclaim = { wallet, funding, utxo, ...fees };
    const rival = spender && attemptWithTxid(channel.data, spender.getHash());
    const waiting = this.#waitingReclaim(utxo);
    if (waiting !== undefined) {
      // Fee-bump our double spend once it has been unconfirmed for long enough. We derive its age from its lock time,
      // which we set to the current height when we created the transaction. A light node cannot tell whether the delay
      // is due to pinning or to full blocks, and always assumes pinning.
      const hasWaited = height - waiting.locktime >= CLOSING_TARGET_BLOCKS;
      // A close just before the end of the first day had a smaller budget, and must not delay the reclaim of that day.
      const stalledHeight = channel.data.openedAtHeight + STALLED_BLOCKS;
      const isDue = hasWaited || (waiting.locktime < stalledHeight && height >= stalledHeight);
      return isDue ? raiseReclaim(reclaim, waiting, isLight || rival !== undefined) : undefined;
    }
    const reason = whyReclaimed(channel, height, isInMempool);
    const utxos = this.#unspentInputs(channel, attempt);
    if (reason === undefined || utxos.length === 0) return;
    const wasInBlock = this.#removedAttempt(channel) !== undefined;
    // Outbid the funding attempt that is actually in the mempool, which is not always the latest attempt. If we always
    // outbid the latest attempt, the peer could make us overpay by proposing an attempt with a high fee and never
    // signing it.
    const first = recordReclaim(reclaim, isInMempool ? (rival ?? attempt).feeSat : undefined);
    const txid = first.getId();
    logger.warn(
      { txid },
      `reclaiming our UTXOs from the funding transaction of channel ${nameOf(channel)}, since ${reason}`,
    );
    // If the funding transaction confirmed and was then reorged out, reserve our inputs again. The wallet dropped the
    // reservations at the first confirmation, but the transaction may still confirm a second time. We leave out the
    // first input, because our double spend uses it.
    if (wasInBlock) wallet.reserveUtxos(utxos.slice(1), spliceReference(channel.index));
    await funding.broadcast(first).catch(async (error: unknown) => {
      if (!(error instanceof BroadcastRejectedError) || !isInMempool) throw error;
      await raiseReclaim(reclaim, first, true);
      if (wallet.expects(txid)) throw error;
    });
  }

  /**
   * Returns our unconfirmed double spend of `utxo`, if any. We recognize the double spend by its shape: it is a wallet
   * transaction that spends only `utxo` and has a single output.
   */
  #waitingReclaim(utxo: Outpoint): Transaction | undefined {
    const { wallet } = this.#options;
    const spender = wallet.history.spenderOf(utxo);
    const found = spender && wallet.unconfirmedTransactions().find((each) => each.getId() === spender);
    return found && found.ins.length === 1 && found.outs.length === 1 && wallet.isPaidBy(found) ? found : undefined;
  }

  /**
   * Returns the txid of a funding attempt that was reorged out, if the wallet still considers our UTXOs spent by that
   * attempt.
   */
  #removedAttempt({ data }: LiveChannel): DisplayTxid | undefined {
    const txids = signedOpenings(data).map(({ funding }) => displayTxid(funding.txid));
    return txids.find((txid) => this.#options.wallet.expects(txid));
  }

  /**
   * Returns our inputs to `attempt`, a candidate funding transaction, with the largest input first. Returns an empty
   * list if the wallet has since spent one of these inputs, or has spent the attempt's change output.
   */
  #unspentInputs(channel: LiveChannel, attempt: Splice): Outpoint[] {
    const unspent = new Set(
      this.#options.wallet.listUnspent().map(({ txid, outputIndex }) => `${txid}:${outputIndex}`),
    );
    const utxos = utxosIn(attempt);
    const removed = this.#removedAttempt(channel);
    if (removed !== undefined) return this.#options.wallet.isBuiltOn(removed) ? [] : utxos;
    return utxos.every(({ txid, outputIndex }) => unspent.has(`${txid}:${outputIndex}`)) ? utxos : [];
  }
}

const alarmKeyOf = ({ index }: LiveChannel): string => `opening-${index}`;

/** Returns the funding attempt that locks our UTXOs, if the peer has signed none of those that we have signed. */
function withheldAttempt(channel: LiveChannel): Splice | undefined {
  const attempts = channel.isConfirmed || !reservesUtxos(channel) ? [] : signedOpenings(channel.data);
  const isWithheld = ({ remoteSignatures, rival, contribution }: Splice): boolean =>
    remoteSignatures === undefined && rival === undefined && contribution.inputs.length > 0;
  return attempts.every(isWithheld) ? attempts.at(-1) : undefined;
}

function whyReclaimed({ lifecycle, data }: LiveChannel, height: number, isInMempool: boolean): string | undefined {
  const waited = height - data.openedAtHeight;
  if (lifecycle === 'failed') return 'the channel has failed';
  if (!signedOpenings(data).some(hasPeerInputs)) return undefined;
  if (waited >= STALLED_BLOCKS) return `it has not confirmed within ${STALLED_BLOCKS} blocks`;
  return isInMempool || waited < MISSING_BLOCKS ? undefined : 'it is not in the mempool';
}

const hasPeerInputs = ({ transaction, contribution }: Splice): boolean =>
  Transaction.fromBuffer(transaction).ins.length > contribution.inputs.length;

/** Returns the UTXOs that we contributed to dual-funded opens whose funding transaction may still confirm. */
export const contestedUtxos = (channels: Pick<ChannelManager, 'where'>): Outpoint[] =>
  channels
    .where(hasPendingDualFunding)
    .flatMap(({ data, isConfirmed }) => (isConfirmed ? [] : signedOpenings(data).flatMap(utxosIn)));

/** Returns the UTXOs that we contributed to a funding attempt, largest first. */
const utxosIn = ({ contribution: { inputs } }: Splice): Outpoint[] =>
  largestFirst(inputs).map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }));
