import type { Transaction } from 'bitcoinjs-lib';
import { negotiated } from '../../../machines/channel/context.ts';
import type { Funding } from '../../../machines/channel/data.ts';
import { fundingScriptOf, signedOpenings } from '../../../machines/channel/dual-funding/funding-views.ts';
import { isLargeEnough, isLostAttempt, mayFindFunding } from '../../../machines/channel/dual-funding/lost-attempts.ts';
import { possibleOpenings } from '../../../machines/channel/dual-funding/other-openings.ts';
import { peerKeyIn, candidateFundingOutputs } from '../../../machines/channel/resolution/found-splices.ts';
import { unexplainedOutputs } from '../../../machines/channel/resolution/unexplained.ts';
import { attemptsOf } from '../../../machines/channel/splice/attempts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Txid } from '../../../protocols/units.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { txidOf } from './affected-channels.ts';
import { contributedInputs, fundingOutputsToWatch, isOwnSplice } from './splice-feed.ts';

interface PendingSplice {
  readonly channel: LiveChannel;
  readonly txid: Txid;
}

/**
 * Finds the transactions in one block that concern our channels. Such a transaction creates a funding output, spends a
 * funding output, or spends an output of a channel's close. These transactions can build on each other within one
 * block, so we also watch the outputs of each transaction that we find.
 */
export class BlockWatch {
  /**
   * The channels, keyed by funding outpoint. Several channels may share an outpoint, since a peer can name any outpoint
   * when it opens a channel.
   */
  readonly #fundingOutputs = new Map<string, LiveChannel[]>();
  /** The funding outputs that we watch for spends, including the outputs of pending splices. */
  readonly #spendable = new Map<string, LiveChannel[]>();
  /**
   * The candidates for a channel's new funding output. If we find a splice on chain that is missing from our stored
   * state, we do not know which of its outputs funds the channel. We find out only when a candidate is spent, by
   * looking for our funding key in the witness.
   */
  readonly #possible = new Map<string, LiveChannel[]>();
  /**
   * The channels whose stored funding outpoint may be missing or wrong. They are keyed by funding script, because we
   * search the block for that script.
   */
  readonly #scripts = new Map<string, LiveChannel[]>();
  readonly #outputs = new Map<string, LiveChannel[]>();
  /** The pending splices, keyed by the UTXOs that they spend. */
  readonly #utxos = new Map<string, PendingSplice[]>();
  readonly #relevant = new Map<LiveChannel, Uint8Array[]>();

  constructor(channels: Iterable<LiveChannel>) {
    for (const channel of channels) {
      const { outputs } = channel.data;
      if (mayFindFunding(channel.data)) add(this.#scripts, hexOf(fundingScriptOf(negotiated(channel.data))), channel);
      const openings = [...signedOpenings(channel.data), ...possibleOpenings(channel.data)];
      // Leave a channel out of `#fundingOutputs` while we are still searching for its funding output after data loss.
      // The stored outpoint is only a candidate, and this block may contain a better one. The candidates for such a
      // channel are found by `fundingOutputsFoundIn` instead.
      for (const { funding } of channel.data.seeksFunding ? [] : [channel.data, ...openings])
        if (funding !== undefined) add(this.#fundingOutputs, keyOf(funding.txid, funding.outputIndex), channel);
      for (const { txid, outputIndex } of fundingOutputsToWatch(channel.data))
        add(this.#spendable, keyOf(txid, outputIndex), channel);
      for (const { txid, outputIndex } of candidateFundingOutputs(channel.data))
        this.follow(txid, [outputIndex], channel);
      for (const splice of attemptsOf(channel.data)) {
        for (const { txid, outputIndex } of contributedInputs(channel.data, splice))
          add(this.#utxos, keyOf(txid, outputIndex), { channel, txid: splice.funding.txid });
      }
      for (const { outpoint } of [...outputs, ...unexplainedOutputs(channel.data)]) {
        if (outpoint !== undefined) add(this.#outputs, keyOf(outpoint.txid, outpoint.outputIndex), channel);
      }
    }
  }

  /** Returns the channels whose funding output is spent by the given transaction. */
  channelsSpentBy({ ins }: Transaction): LiveChannel[] {
    if (this.#spendable.size === 0) return [];
    return ins.flatMap((input) => {
      const key = keyOf(input.hash, input.index);
      const found = this.#possible.get(key)?.filter((channel) => hasFundingKey(input, channel)) ?? [];
      return [...(this.#spendable.get(key) ?? []), ...found];
    });
  }

  /** Returns the pending splices whose inputs this transaction double-spends. */
  splicesDoubleSpentBy(transaction: Transaction): PendingSplice[] {
    if (this.#utxos.size === 0) return [];
    return transaction.ins
      .flatMap(({ hash, index }) => this.#utxos.get(keyOf(hash, index)) ?? [])
      .filter(({ channel }) => !isOwnSplice(channel.data, transaction));
  }

  /**
   * Watches the given outputs of transaction `txid` as candidates for the channel's new funding output. The transaction
   * is a splice that is missing from the channel's stored state.
   */
  follow(txid: Txid, outputIndexes: readonly number[], channel: LiveChannel): void {
    for (const outputIndex of outputIndexes) add(this.#possible, keyOf(txid, outputIndex), channel);
  }

  /**
   * Returns the candidate funding outputs that this transaction rules out. If a candidate is spent and the witness does
   * not contain our funding key, that candidate was not the funding output.
   */
  ruledOutBy({ ins }: Transaction): { readonly channel: LiveChannel; readonly outpoint: Funding }[] {
    if (this.#possible.size === 0) return [];
    return ins.flatMap((input) =>
      (this.#possible.get(keyOf(input.hash, input.index)) ?? [])
        .filter((channel) => !hasFundingKey(input, channel))
        .map((channel) => ({ channel, outpoint: { txid: Uint8Array.from(input.hash), outputIndex: input.index } })),
    );
  }

  /**
   * Checks whether `transaction` spends an output that we watch for a channel. If so, records the transaction as
   * relevant to that channel, and starts watching the transaction's own outputs too.
   *
   * `closing` lists the channels that `transaction` closes. For these channels, we watch the transaction's outputs, but
   * do not record the transaction itself.
   */
  noteSpends(transaction: Transaction, closing: readonly LiveChannel[]): void {
    for (const channel of closing) {
      this.#watchOutputsOf(transaction, channel);
      if (!this.#relevant.has(channel)) this.#relevant.set(channel, []);
    }
    if (this.#outputs.size === 0) return;
    const watchers = new Set(transaction.ins.flatMap(({ hash, index }) => this.#outputs.get(keyOf(hash, index)) ?? []));
    for (const channel of watchers) {
      if (closing.includes(channel)) continue;
      this.#watchOutputsOf(transaction, channel);
      this.#relevant.set(channel, [...(this.#relevant.get(channel) ?? []), transaction.toBuffer()]);
    }
  }

  /** Returns the channels that `transaction` funds, each with its funding output. */
  channelsFundedBy(
    transaction: Transaction,
  ): { readonly channel: LiveChannel; readonly output: Transaction['outs'][number] }[] {
    if (this.#fundingOutputs.size === 0) return [];
    const txid = txidOf(transaction);
    return transaction.outs.flatMap((output, outputIndex) =>
      (this.#fundingOutputs.get(keyOf(txid, outputIndex)) ?? []).map((channel) => ({ channel, output })),
    );
  }

  /**
   * Returns the outputs of `transaction` that may be a channel's funding output, and starts watching them for spends.
   * We match the outputs by funding script. This finds the funding output even if data loss has left the channel with
   * the wrong outpoint.
   */
  fundingOutputsFoundIn(
    transaction: Transaction,
  ): { readonly channel: LiveChannel; readonly funding: Funding; readonly output: Transaction['outs'][number] }[] {
    if (this.#scripts.size === 0) return [];
    return transaction.outs.flatMap((output, outputIndex) =>
      (this.#scripts.get(hexOf(output.script)) ?? [])
        .filter(({ data }) => isLargeEnough(data, output.value) && isLostAttempt(data, transaction))
        .map((channel) => {
          const txid = txidOf(transaction);
          add(this.#spendable, keyOf(txid, outputIndex), channel);
          return { channel, funding: { txid, outputIndex }, output };
        }),
    );
  }

  /**
   * Returns the transactions in this block that affect the on-chain resolution of `channel`. Returns undefined if the
   * block does not affect that resolution.
   */
  relevantTo(channel: LiveChannel): readonly Uint8Array[] | undefined {
    return this.#relevant.get(channel);
  }

  #watchOutputsOf(transaction: Transaction, channel: LiveChannel): void {
    const txid = txidOf(transaction);
    for (const outputIndex of transaction.outs.keys()) add(this.#outputs, keyOf(txid, outputIndex), channel);
  }
}

function add<Watcher>(watched: Map<string, Watcher[]>, key: string, watcher: Watcher): void {
  const those = watched.get(key);
  if (those === undefined) watched.set(key, [watcher]);
  else if (!those.includes(watcher)) those.push(watcher);
}

const hasFundingKey = ({ witness }: Transaction['ins'][number], { data }: LiveChannel): boolean =>
  peerKeyIn(witness, data.local.fundingPubkey) !== undefined;

const keyOf = (txid: Txid, outputIndex: number): string => `${hexOf(txid)}:${outputIndex}`;
