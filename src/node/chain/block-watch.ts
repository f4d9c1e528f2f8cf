import type { Transaction } from 'bitcoinjs-lib';
import { hexOf } from '../../../protocols/hex.ts';
import type { Txid } from '../../../protocols/units.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { fundingsToWatch, isOwnSplice } from './splice-feed.ts';

/**
 * Finds the transactions of one block that concern channels: those that make or spend a funding output, and those that
 * spend an output of a channel's ending. One block may hold a whole chain of such transactions, so the outputs of each
 * one found are watched as well.
 */
export class BlockWatch {
  /**
   * Several channels may have the same funding outpoint, since a peer may name any outpoint as its funding. Each of
   * them is told.
   */
  readonly #fundings = new Map<string, LiveChannel[]>();
  /** These are the same outputs, and those of pending splices. */
  readonly #spendable = new Map<string, LiveChannel[]>();
  readonly #outputs = new Map<string, LiveChannel[]>();
  readonly #relevant = new Map<LiveChannel, Uint8Array[]>();

  constructor(channels: Iterable<LiveChannel>) {
    for (const channel of channels) {
      const { funding, outputs } = channel.data;
      if (funding !== undefined) add(this.#fundings, keyOf(funding.txid, funding.outputIndex), channel);
      for (const { txid, outputIndex } of fundingsToWatch(channel.data))
        add(this.#spendable, keyOf(txid, outputIndex), channel);
      for (const { outpoint } of outputs) {
        if (outpoint !== undefined) add(this.#outputs, keyOf(outpoint.txid, outpoint.outputIndex), channel);
      }
    }
  }

  /** The channels whose funding output the transaction spends. */
  fundingsSpentBy({ ins }: Transaction): LiveChannel[] {
    if (this.#fundings.size === 0) return [];
    return ins.flatMap(({ hash, index }) => this.#spendable.get(keyOf(hash, index)) ?? []);
  }

  /**
   * Notes the transaction for the channels that watch an output which it spends, and watches its own outputs for them.
   */
  noteSpends(transaction: Transaction): void {
    const ending = this.fundingsSpentBy(transaction).filter(({ data }) => !isOwnSplice(data, transaction));
    for (const channel of ending) {
      this.#watchOutputsOf(transaction, channel);
      if (!this.#relevant.has(channel)) this.#relevant.set(channel, []);
    }
    if (this.#outputs.size === 0) return;
    const watchers = new Set(transaction.ins.flatMap(({ hash, index }) => this.#outputs.get(keyOf(hash, index)) ?? []));
    for (const channel of watchers) {
      if (ending.includes(channel)) continue;
      this.#watchOutputsOf(transaction, channel);
      this.#relevant.set(channel, [...(this.#relevant.get(channel) ?? []), transaction.toBuffer()]);
    }
  }

  /** The channels whose funding output the transaction makes. */
  fundingsMadeBy(
    transaction: Transaction,
  ): { readonly channel: LiveChannel; readonly output: Transaction['outs'][number] }[] {
    if (this.#fundings.size === 0) return [];
    const txid = transaction.getHash();
    return transaction.outs.flatMap((output, outputIndex) =>
      (this.#fundings.get(keyOf(txid, outputIndex)) ?? []).map((channel) => ({ channel, output })),
    );
  }

  /**
   * The block's transactions that concern a channel on its way to its end; undefined if the block does not concern it.
   */
  relevantTo(channel: LiveChannel): readonly Uint8Array[] | undefined {
    return this.#relevant.get(channel);
  }

  #watchOutputsOf(transaction: Transaction, channel: LiveChannel): void {
    const txid = transaction.getHash();
    for (const outputIndex of transaction.outs.keys()) add(this.#outputs, keyOf(txid, outputIndex), channel);
  }
}

function add(watched: Map<string, LiveChannel[]>, key: string, channel: LiveChannel): void {
  const those = watched.get(key);
  if (those === undefined) watched.set(key, [channel]);
  else if (!those.includes(channel)) those.push(channel);
}

const keyOf = (txid: Txid, outputIndex: number): string => `${hexOf(txid)}:${outputIndex}`;
