import { Transaction } from 'bitcoinjs-lib';
import { matchesState } from 'xstate';
import type { ChannelStateValue } from '../../../machines/channel/channel.ts';
import { hasOwnFunds, signedOpenings } from '../../../machines/channel/dual-funding/fundings.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { lifecycleOf } from '../../../machines/channel/lifecycle.ts';
import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import { attemptsOf, attemptWithTxid, isOpeningTogether } from '../../../machines/channel/splice/attempts.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { openerCost } from '../../../machines/commitment/fees.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { minOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { feeFor } from '../../bitcoin/wallet/coin-selection.ts';
import type { Outpoint } from '../../bitcoin/wallet/records.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Logger } from '../../common/logging.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { holdsCoins, spliceReference } from '../channels/splicing/own-coins.ts';
import { SIGNING_MINUTES } from '../channels/splicing/splicer.ts';
import { CLOSING_TARGET_BLOCKS, estimateFor } from '../fees/feerates.ts';
import { nameOf } from './endings.ts';
import type { Funding } from './funding.ts';

/** After so many blocks, a funding with coins of the peer has to be in our mempool. */
export const MISSING_BLOCKS = 6;
/** After so many blocks, it has to be in a block. */
export const STALLED_BLOCKS = 144;
/** The replacement of a funding must pay the peer's part of its fee as well. This node pays at most so much for that. */
const MAX_OUTBIDDING_PPM = 10_000n;

/** The peer has so long for each of these groups of states of the region `funding`. */
const PHASES = [
  { states: ['negotiating'], patienceMs: 60_000 },
  { states: ['signing.awaitingCommitment', 'signing.awaitingSignatures'], patienceMs: SIGNING_MINUTES * 60_000 },
] as const;

export interface DualFundingsOptions {
  readonly channels: Pick<ChannelManager, 'all' | 'get'>;
  readonly wallet: Wallet;
  readonly chain: Chain;
  readonly funding: Pick<Funding, 'broadcast'>;
  readonly tasks: Tasks;
  readonly logger: Logger;
  readonly irrevocableDepth: number;
  readonly submit: (channelIndex: number, event: ExternalChannelEvent) => void;
}

/**
 * Keeps a peer from locking our coins in a dual funding (BOLT 2, "Liquidity griefing"). An attempt that stalls before
 * this node has signed is aborted. One that stalls afterwards is voided by spending one of our coins in it otherwise.
 */
export class DualFundings {
  readonly #options: DualFundingsOptions;
  /** Each channel that has not settled on its funding is in this one of the timed phases, or in none. */
  readonly #phases = new Map<number, (typeof PHASES)[number] | undefined>();

  constructor(options: DualFundingsOptions) {
    this.#options = options;
  }

  /** Must be called when a turn that changed the channel is on disk. */
  changed(channel: LiveChannel, before: ChannelStateValue): void {
    this.#follow(channel);
    const hasFailed = channel.lifecycle === 'failed' && lifecycleOf(before) !== 'failed';
    if (hasFailed) void this.#look(channel, channel.data.openedAtHeight);
  }

  #follow(channel: LiveChannel): void {
    const { index, data, value, lifecycle } = channel;
    const { tasks, wallet, submit } = this.#options;
    const isOpening = isOpeningTogether(data) && !channel.isEnded;
    // The opener and the accepter limit the time until the channel is stored.
    if (isOpening ? lifecycle === 'opening' : !this.#phases.has(index)) return;
    if (!holdsCoins(channel)) wallet.release(spliceReference(index));
    const isIn = (state: string): boolean => isOpening && matchesState(state, value.funding ?? 'single');
    const phase = PHASES.find(({ states }) => states.some(isIn));
    const abort = (): void => submit(index, { type: 'abortSplice', reason: 'the peer did not go on in time' });
    if (phase === undefined) tasks.cancel(`${index}`);
    else if (phase !== this.#phases.get(index)) tasks.after(phase.patienceMs, abort, `${index}`);
    if (isOpening) this.#phases.set(index, phase);
    else this.#phases.delete(index);
  }

  /** Must be called when all blocks up to `height` are processed. */
  async watch(height: number): Promise<void> {
    for (const channel of [...this.#options.channels.all()].filter(({ data }) => isOpeningTogether(data))) {
      this.#follow(channel);
      if (holdsCoins(channel)) await this.#look(channel, height);
      else if (!channel.isConfirmed && isOpeningTogether(channel.data)) this.#giveUp(channel, height);
    }
  }

  async #look(channel: LiveChannel, height: number): Promise<void> {
    if (channel.isConfirmed || !holdsCoins(channel)) return;
    await this.#reclaim(channel, height).catch((error: unknown) =>
      this.#options.logger.warn(
        { err: error },
        `the coins in the funding of channel ${nameOf(channel)} are not free yet`,
      ),
    );
  }

  /** A reorg could bring an attempt back, so a channel with money of ours is remembered until none can. */
  #giveUp({ index, data, lifecycle }: LiveChannel, height: number): void {
    const { irrevocableDepth, submit } = this.#options;
    const depth = height + 1 - Math.max(...attemptsOf(data).map(({ rival }) => rival?.blockHeight ?? height));
    if (!hasOwnFunds(data) || depth >= irrevocableDepth) submit(index, { type: 'fundingDoubleSpent' });
    else if (lifecycle !== 'failed')
      submit(index, { type: 'fundingUnavailable', reason: 'another transaction spent the coins of the funding' });
  }

  /** The channel stays as it is, since its funding may still win. Each attempt has all our coins of the first one. */
  async #reclaim(channel: LiveChannel, height: number): Promise<void> {
    const { wallet, chain, funding, logger } = this.#options;
    const attempt = signedOpenings(channel.data).at(-1);
    const coin = attempt && this.#unspentCoins(channel, attempt)[0];
    if (attempt === undefined || coin === undefined) return;
    const [spender] = chain.light === undefined ? await chain.mempoolSpends([coin]) : [];
    const isInMempool = chain.light !== undefined || spender !== undefined;
    // The peer can promise any fee in a later attempt that it never signs.
    const outbid = (spender && attemptWithTxid(channel.data, spender.getHash())) ?? attempt;
    const reason = whyReclaimed(channel, height, isInMempool);
    if (reason === undefined) return;
    const feeratePerKw = (await estimateFor(chain, CLOSING_TARGET_BLOCKS)) ?? attempt.feeratePerKw;
    const coins = this.#unspentCoins(channel, attempt);
    if (channel.isConfirmed || coins.length === 0) return;
    const spend = (childFeeSat: Sat): Transaction => {
      const leastFeeSat = (weight: number): Sat => (isInMempool ? outbiddingSat(outbid, childFeeSat, weight) : 0n);
      const { transaction } = wallet.buildSplit({ coin, pieces: 1, feeratePerKw, leastFeeSat });
      const txid = transaction.getId();
      wallet.recordWithdrawal({ transaction, txid, changeIndex: undefined, outputIndexes: [0] }, true, true);
      logger.warn({ txid }, `taking our coins back from the funding of channel ${nameOf(channel)}, since ${reason}`);
      return transaction;
    };
    const wasInBlock = this.#removedAttempt(channel) !== undefined;
    const first = spend(0n);
    // That block has ended the reservation of our other coins, which the funding may still spend.
    if (wasInBlock) wallet.reserveCoins(coins.slice(1), spliceReference(channel.index));
    await funding.broadcast(first).catch(async (error: unknown) => {
      // Other nodes answer our error with their commitment. If that reaches the mempool first, it has to be outbid too.
      const { txid, outputIndex } = outbid.funding;
      const children = await chain.mempoolSpends([{ txid: displayTxid(txid), outputIndex }]);
      if (children.length === 0 || !wallet.expects(first.getId()) || wallet.isBuiltOn(first.getId())) throw error;
      await funding.broadcast(spend(openerCost(formatOf(channel.data), channel.data.feeratePerKw, 0)));
    });
  }

  /** Returns the attempt that a reorg has removed, while the wallet takes our coins for spent by it. */
  #removedAttempt({ data }: LiveChannel): DisplayTxid | undefined {
    const txids = signedOpenings(data).map(({ funding }) => displayTxid(funding.txid));
    return txids.find((txid) => this.#options.wallet.expects(txid));
  }

  /** Returns our coins in the attempt, the largest first, or none if the wallet has spent one of them or their change. */
  #unspentCoins(channel: LiveChannel, { contribution: { inputs } }: Splice): Outpoint[] {
    if (inputs.length === 0) return [];
    const unspent = new Set(
      this.#options.wallet.listUnspent().map(({ txid, outputIndex }) => `${txid}:${outputIndex}`),
    );
    const coins = inputs
      .toSorted((a, b) => Number(b.amountSat - a.amountSat))
      .map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }));
    const removed = this.#removedAttempt(channel);
    if (removed !== undefined) return this.#options.wallet.isBuiltOn(removed) ? [] : coins;
    return coins.every(({ txid, outputIndex }) => unspent.has(`${txid}:${outputIndex}`)) ? coins : [];
  }
}

function whyReclaimed({ lifecycle, data }: LiveChannel, height: number, isInMempool: boolean): string | undefined {
  const waited = height - data.openedAtHeight;
  if (lifecycle === 'failed') return 'the channel has failed';
  if (!signedOpenings(data).some(hasPeerInputs)) return undefined;
  if (waited >= STALLED_BLOCKS) return `it has not confirmed within ${STALLED_BLOCKS} blocks`;
  return isInMempool || waited < MISSING_BLOCKS ? undefined : 'the mempool lacks it';
}

const hasPeerInputs = ({ transaction, contribution }: Splice): boolean =>
  Transaction.fromBuffer(transaction).ins.length > contribution.inputs.length;

/** BIP 125, rules 3 and 4. With less, the transaction waits until the mempools have dropped the funding. */
const outbiddingSat = ({ feeSat, contribution }: Splice, childFeeSat: Sat, weight: number): Sat =>
  minOf(
    feeSat + childFeeSat + feeFor(weight, INCREMENTAL_FEERATE_PER_KW),
    (contribution.amountSat * MAX_OUTBIDDING_PPM) / 1_000_000n,
  );
