import type { Transaction } from 'bitcoinjs-lib';
import { negotiated } from '../../../machines/channel/context.ts';
import type { Funding } from '../../../machines/channel/data.ts';
import { fundingScriptOf, signedOpenings } from '../../../machines/channel/dual-funding/funding-views.ts';
import { isLargeEnough, isLostAttempt, mayFindFunding } from '../../../machines/channel/dual-funding/lost-attempts.ts';
import { possibleOpenings } from '../../../machines/channel/dual-funding/other-openings.ts';
import { peerKeyIn, candidateFundingOutputs } from '../../../machines/channel/resolution/found-splices.ts';
import { attemptsOf } from '../../../machines/channel/splice/attempts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Txid } from '../../../protocols/units.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { contributedInputs, fundingOutputsToWatch, isOwnSplice } from './splice-feed.ts';

interface PendingSplice {
  readonly channel: LiveChannel;
  readonly txid: Txid;
}

/**
 * Finds the transactions in one block that create or spend a funding output, or that spend an output of a channel's
 * close. A block may contain a whole chain of such transactions, so the outputs of each match are watched too.
 */
export class BlockWatch {
  /**
   * The channels by funding outpoint. Several channels may share one, since a peer can claim any outpoint for a new
   * channel.
   */
  readonly #fundingOutputs = new Map<string, LiveChannel[]>();
  /** The outputs whose spend concerns a channel: funding outputs, including those of pending splices. */
  readonly #spendable = new Map<string, LiveChannel[]>();
  /**
   * Candidates for the new funding output after an unknown splice. Only the witness of a later spend shows whether a
   * candidate really is the funding output.
   */
  readonly #possible = new Map<string, LiveChannel[]>();
  /** The channels whose stored state may lack the real funding outpoint, keyed by the funding script to search for. */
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
      // Skip a channel that is searching for its funding output. That output may change within the block, so
      // `fundingOutputsFoundIn` reports each candidate instead.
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
      for (const { outpoint } of outputs) {
        if (outpoint !== undefined) add(this.#outputs, keyOf(outpoint.txid, outpoint.outputIndex), channel);
      }
    }
  }

  /** The channels whose funding output the transaction spends. */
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

  /** Watches these outputs of a splice that the channel did not know. */
  follow(txid: Txid, outputIndexes: readonly number[], channel: LiveChannel): void {
    for (const outputIndex of outputIndexes) add(this.#possible, keyOf(txid, outputIndex), channel);
  }

  /**
   * Returns the candidate outputs that this transaction spends without our funding key. They were not funding outputs.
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
   * Records the transaction for each channel that watches an output spent by it. Those channels then watch the
   * transaction's outputs too. `closing` lists the channels that this transaction closes.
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

  /** The channels whose funding output the transaction creates. */
  channelsFundedBy(
    transaction: Transaction,
  ): { readonly channel: LiveChannel; readonly output: Transaction['outs'][number] }[] {
    if (this.#fundingOutputs.size === 0) return [];
    const txid = transaction.getHash();
    return transaction.outs.flatMap((output, outputIndex) =>
      (this.#fundingOutputs.get(keyOf(txid, outputIndex)) ?? []).map((channel) => ({ channel, output })),
    );
  }

  /**
   * Some channels are still searching for their funding output. Returns the outputs that pay to the funding script of
   * such a channel, and starts watching these outputs.
   */
  fundingOutputsFoundIn(
    transaction: Transaction,
  ): { readonly channel: LiveChannel; readonly funding: Funding; readonly output: Transaction['outs'][number] }[] {
    if (this.#scripts.size === 0) return [];
    return transaction.outs.flatMap((output, outputIndex) =>
      (this.#scripts.get(hexOf(output.script)) ?? [])
        .filter(({ data }) => isLargeEnough(data, output.value) && isLostAttempt(data, transaction))
        .map((channel) => {
          const txid = transaction.getHash();
          add(this.#spendable, keyOf(txid, outputIndex), channel);
          return { channel, funding: { txid, outputIndex }, output };
        }),
    );
  }

  /**
   * Returns the block's transactions that affect a channel's on-chain resolution, or undefined if the block has no
   * effect.
   */
  relevantTo(channel: LiveChannel): readonly Uint8Array[] | undefined {
    return this.#relevant.get(channel);
  }

  #watchOutputsOf(transaction: Transaction, channel: LiveChannel): void {
    const txid = transaction.getHash();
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
