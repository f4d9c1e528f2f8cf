import type { Transaction } from 'bitcoinjs-lib';
import { batchMachine } from '../../../machines/batch/batch.machine.ts';
import {
  newBatch,
  SIGNING_BLOCKS,
  type BatchData,
  type BatchEffect,
  type BatchEvent,
  type FundRequest,
  type OutsideState,
} from '../../../machines/batch/batch.ts';
import { stepOnce } from '../../../machines/payment/stepping.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import { ApiError } from '../../api/api-error.ts';
import type { CoreParts } from '../../api/core-parts.ts';
import { ChainUnavailableError } from '../../bitcoin/chain/errors.ts';
import {
  psbtError,
  RAISE_FEE_ADVICE,
  signedTransaction,
  transactionIn,
  withFundingOutputs,
  type UnsignedPsbt,
} from '../../bitcoin/cold/funding-psbt.ts';
import { PATIENCE_BLOCKS } from '../../lightning/chain/unconfirmed.ts';
import { failureWords } from '../../lightning/channels/entry-words.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { OpenRequest } from '../../lightning/channels/opening/channel-opener.ts';
import { paysChannels, sharesCoins, type OutsideFunding, type OutsideStore } from './outside-store.ts';

export interface OutsideParts extends CoreParts {
  readonly outsideStore: OutsideStore;
}

const STRAY_ADVICE =
  'while the transaction is unconfirmed, double-spend it back to your wallet; once it confirms, you can ' +
  'recover the funds only if the peer signs a refund, so keep this data folder';

/**
 * Opens channels that an outside wallet pays for, and takes their batch through its chart from the moment at which all
 * peers have signed. The channels know only the unsigned transaction.
 */
export class PsbtOpens {
  readonly #parts: OutsideParts;
  readonly #store: OutsideStore;
  /** The drafts whose peers have not all signed yet. */
  readonly #drafts = new Set<UnsignedPsbt>();
  /** The heights since which this process has seen each published funding wait for a block. */
  readonly #waitingSince = new Map<DisplayTxid, number>();
  /** Work on stored batches runs in order, so that a cancellation cannot cross a broadcast. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(parts: OutsideParts) {
    this.#parts = parts;
    this.#store = parts.outsideStore;
  }

  /** Must be called at the start. A batch is written before its channels, and a crash may have come in between. */
  async load(): Promise<void> {
    for (const funding of this.#store.all().filter(({ state }) => state === 'completing')) {
      const made = this.#parts.channels.get(funding.channels[0]?.channelIndex ?? -1)?.data.funding;
      if (made !== undefined && displayTxid(made.txid) === funding.txid) await this.#step(funding, { type: 'opened' });
      else this.#store.remove(funding.txid);
    }
  }

  all(): OutsideFunding[] {
    return this.#store.all().filter(({ state }) => state !== 'completing');
  }

  /**
   * Resolves when the signatures of all peers are on disk. `places` has the draft's output for each request. Throws as
   * `ChannelOpener.open` does.
   */
  async open(
    draft: UnsignedPsbt,
    places: readonly number[],
    requests: readonly OpenRequest[],
  ): Promise<OutsideFunding> {
    const waiting = this.all().filter(({ state }) => state !== 'cancelled');
    const rivals = [...this.#drafts, ...waiting.map(({ psbt }) => psbt)];
    if (rivals.some(({ transaction }) => sharesCoins(transaction, draft.transaction)))
      throw psbtError(
        'another channel open spends an input of this PSBT: see `runnel psbt list`, and send or cancel that open',
      );
    let txid = '';
    this.#drafts.add(draft);
    try {
      await this.#parts.opener.open(requests, (outputs) => void (txid = this.#fund(draft, places, requests, outputs)));
      await this.#inOrder(() => this.#step(this.#get(txid), { type: 'opened' }));
      return this.#get(txid);
    } catch (error) {
      // If the node stops, the channels may be on disk all the same. The next start decides.
      if (!this.#parts.tasks.isStopped) this.#store.remove(txid);
      throw error;
    } finally {
      this.#drafts.delete(draft);
    }
  }

  /** Takes a signed PSBT or transaction, and broadcasts it. Throws `BroadcastRejectedError` if the chain refuses it. */
  send(bytes: Uint8Array): Promise<{ readonly funding: OutsideFunding; readonly warning?: string }> {
    return this.#inOrder(async () => {
      const { txid, psbt } = this.#signedAs(transactionIn(bytes));
      const signed = signedTransaction(psbt, bytes);
      await this.#review(txid);
      const { state, reason, spender } = this.#get(txid);
      if (state === 'cancelled')
        throw new ApiError(
          'conflict',
          'psbt_cancelled',
          `do not broadcast ${txid}: the channel open was cancelled, since ${reason}`,
          { hint: 'begin again with `runnel psbt open`' },
        );
      let warning: string | undefined;
      try {
        if (spender === undefined) await this.#parts.options.chain.broadcast(signed);
      } catch (error) {
        if (!(error instanceof ChainUnavailableError)) throw error;
        warning = `the chain backend did not respond: ${txid} is stored, and will be rebroadcast at each block`;
      }
      this.#store.setSigned(signed);
      await this.#step(this.#get(txid), { type: 'published' });
      return { funding: this.#get(txid), ...(warning !== undefined && { warning }) };
    });
  }

  cancel(txid: DisplayTxid): Promise<OutsideFunding> {
    return this.#inOrder(async () => {
      await this.#review(txid);
      await this.#step(this.#get(txid), { type: 'cancel', reason: 'the operator abandoned it' });
      const funding = this.#get(txid);
      if (funding.state === 'cancelled') return funding;
      throw new ApiError(
        'conflict',
        'psbt_published',
        `${txid} has already been broadcast: close its channels with \`runnel close\``,
      );
    });
  }

  /** Compares the batches with chain and channels. Must be called when all blocks are processed. Never rejects. */
  async look(): Promise<void> {
    const { follower, options } = this.#parts;
    if (!follower.isCurrent || this.#parts.tasks.isStopped) return;
    const look = async (txid: DisplayTxid): Promise<void> => {
      await this.#review(txid);
      await this.#repeat(txid);
    };
    for (const { txid } of this.all()) {
      await this.#inOrder(() => look(txid)).catch((error: unknown) => {
        const level = error instanceof RunnelError ? 'debug' : 'error';
        options.logger[level]({ err: error, txid }, 'could not check or broadcast the funding transaction of a PSBT');
      });
    }
  }

  /** Must be called when a turn that changed the channel is on disk. */
  changed({ lifecycle, data, isConfirmed }: LiveChannel): void {
    if (data.isOpener && !isConfirmed && lifecycle === 'failed') void this.look();
  }

  #fund(
    draft: UnsignedPsbt,
    places: readonly number[],
    requests: readonly OpenRequest[],
    outputs: ReadonlyMap<number, FundRequest>,
  ): DisplayTxid {
    const made = [...outputs].map(([channelIndex, { script }], position) => ({
      channel: { channelIndex, nodeId: requests[position]?.nodeId ?? '', outputIndex: places[position] ?? 0 },
      script,
    }));
    const psbt = withFundingOutputs(draft, new Map(made.map(({ channel, script }) => [channel.outputIndex, script])));
    const channels = made.map(({ channel }) => channel);
    this.#store.add(psbt, channels, this.#parts.feed.height);
    const { transaction } = psbt;
    const ready = { type: 'fundingReady', transaction: transaction.toBuffer(), txid: transaction.getHash() } as const;
    for (const { channelIndex, outputIndex } of channels)
      this.#parts.dispatcher.submit({ to: 'channel', channelIndex, event: { ...ready, outputIndex } });
    return transaction.getId();
  }

  #signedAs(transaction: Transaction): OutsideFunding {
    const all = this.all();
    const txid = transaction.getId();
    const same = all.find((funding) => funding.txid === txid);
    if (same !== undefined) return same;
    const meant = all.findLast(
      (each) => paysChannels(transaction, each) || sharesCoins(transaction, each.psbt.transaction),
    );
    if (meant === undefined) throw psbtError(`no channel open waits for transaction ${txid}: see \`runnel psbt list\``);
    const what = paysChannels(transaction, meant)
      ? 'it was changed after the peers had signed. Do not broadcast it, or its money is lost'
      : 'it funds no channel, and may be the draft';
    const next = `Sign the PSBT of \`runnel psbt show ${meant.txid.slice(0, 12)}\` as it is`;
    throw psbtError(`expected transaction ${meant.txid}, got ${txid}: ${what}. ${next}`);
  }

  /** Gives the chart what blocks, the mempool and the channels show. */
  async #review(txid: DisplayTxid): Promise<void> {
    const { options, feed, channels } = this.#parts;
    const waiting = await this.#inMempool(this.#get(txid));
    const funding = this.#get(txid);
    const { spender } = funding;
    const isBuried =
      spender !== undefined && feed.height - spender.height + 1 >= options.channelPolicy.irrevocableDepth;
    const own = waiting.find((transaction) => transaction.getId() === txid);
    if (own !== undefined && funding.signed === undefined) this.#store.setSigned(own);
    const events: BatchEvent[] = [];
    if (own !== undefined || spender?.txid === txid) events.push({ type: 'published' });
    if (spender !== undefined && spender.txid !== txid)
      events.push({ type: 'replaced', reason: `transaction ${spender.txid} has double-spent its inputs` });
    for (const { channelIndex, nodeId } of funding.channels) {
      const channel = channels.get(channelIndex);
      if (channel?.lifecycle === 'confirming') continue;
      const why = channel?.data.failure === undefined ? '' : ` (${failureWords(channel.data.failure)})`;
      events.push({ type: 'cancel', reason: `the channel with ${nodeId} has ended${why}` });
    }
    if (feed.height >= funding.openedHeight + SIGNING_BLOCKS)
      events.push({ type: 'cancel', reason: `it was not broadcast within ${SIGNING_BLOCKS} blocks` });
    if (isBuried) events.push({ type: spender.txid === txid ? 'fundingBuried' : 'replacementBuried' });
    const stray = waiting.find((transaction) => transaction !== own && paysChannels(transaction, funding));
    this.#warnOfStray(txid, funding.strayTxid ?? stray?.getId());
    for (const event of events) await this.#step(this.#get(txid), event);
  }

  /** A light node's peers could make these transactions up, so it waits for a block. */
  async #inMempool({ psbt, spender }: OutsideFunding): Promise<Transaction[]> {
    const { chain } = this.#parts.options;
    if (spender !== undefined || chain.light !== undefined) return [];
    return chain.mempoolSpends(psbt.utxos.map(({ txid, outputIndex }) => ({ txid, outputIndex }))).catch(() => []);
  }

  #warnOfStray(txid: DisplayTxid, strayTxid: DisplayTxid | undefined): void {
    const { alarms } = this.#parts;
    if (strayTxid === undefined) return alarms.clear('funding_lost', txid);
    const message = `transaction ${strayTxid} pays to a channel's funding address in place of ${txid}, and no commitment can spend its output`;
    alarms.raise('funding_lost', txid, { message, advice: STRAY_ADVICE });
  }

  /** Offers a published funding to the chain again, since the mempool may have dropped it. */
  async #repeat(txid: DisplayTxid): Promise<void> {
    const { options, alarms, feed } = this.#parts;
    const funding = this.#store.get(txid);
    if (funding?.state !== 'published' || funding.spender !== undefined) {
      this.#waitingSince.delete(txid);
      return alarms.clear('unconfirmed', txid);
    }
    const since = this.#waitingSince.get(txid) ?? feed.height;
    this.#waitingSince.set(txid, since);
    if (feed.height - since >= PATIENCE_BLOCKS) {
      const message = `the funding transaction ${txid} is still unconfirmed after ${feed.height - since} blocks`;
      alarms.raise('unconfirmed', txid, { message, advice: RAISE_FEE_ADVICE });
    }
    if (funding.signed !== undefined) await options.chain.broadcast(funding.signed);
  }

  /** The channels hear of a step before it is written. After a crash in between, the next look repeats it. */
  async #step({ txid, state, channels }: OutsideFunding, event: BatchEvent): Promise<void> {
    const indexes = channels.map(({ channelIndex }) => channelIndex);
    const next = stepOnce<string, BatchData, BatchEffect>(batchMachine, state, newBatch(indexes, true), event);
    if (next.state === state) return;
    for (const effect of next.effects) await this.#perform(effect);
    const reason = 'reason' in event ? event.reason : undefined;
    if (batchMachine.states[next.state]?.type === 'final') this.#store.remove(txid);
    else this.#store.setState(txid, next.state as OutsideState, reason);
    this.#parts.options.logger.info({ txid, state: next.state, reason }, 'a PSBT channel open has changed state');
  }

  async #perform(effect: BatchEffect): Promise<void> {
    if (effect.type !== 'close' && effect.type !== 'abandon') return;
    const { dispatcher, channels } = this.#parts;
    await dispatcher.inTurn((turn) => {
      for (const channelIndex of effect.channels) {
        if (effect.type === 'close' && channels.get(channelIndex)?.lifecycle !== 'confirming') continue;
        const type = effect.type === 'close' ? 'forceClose' : 'fundingDoubleSpent';
        turn.dispatch({ to: 'channel', channelIndex, event: { type } });
      }
    });
  }

  #get(txid: DisplayTxid): OutsideFunding {
    const funding = this.#store.get(txid);
    if (funding === undefined)
      throw new ApiError('notFound', 'psbt_unknown', `no channel open waits for transaction ${txid}`, {
        hint: '`runnel psbt list` shows the channel opens',
      });
    return funding;
  }

  #inOrder<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => {});
    return done;
  }
}
