import type { Transaction } from 'bitcoinjs-lib';
import { negotiated } from '../../../machines/channel/context.ts';
import type { Funding } from '../../../machines/channel/data.ts';
import { isLargeEnough, isLostAttempt, mayFindFunding } from '../../../machines/channel/dual-funding/found-fundings.ts';
import { fundingScriptOf, signedOpenings } from '../../../machines/channel/dual-funding/fundings.ts';
import { possibleOpenings } from '../../../machines/channel/dual-funding/other-openings.ts';
import { peerKeyIn, possibleFundings } from '../../../machines/channel/ending/found-splices.ts';
import { attemptsOf } from '../../../machines/channel/splice/attempts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Txid } from '../../../protocols/units.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { coinsIn, fundingsToWatch, isOwnSplice } from './splice-feed.ts';

interface PendingSplice {
  readonly channel: LiveChannel;
  readonly txid: Txid;
}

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
  /** These outputs of splices that the node did not know may be fundings. Only the witness of a spend tells. */
  readonly #possible = new Map<string, LiveChannel[]>();
  /** These channels may find a funding that their rows lack, by its script. */
  readonly #scripts = new Map<string, LiveChannel[]>();
  readonly #outputs = new Map<string, LiveChannel[]>();
  /** Pending splices spend these coins. */
  readonly #coins = new Map<string, PendingSplice[]>();
  readonly #relevant = new Map<LiveChannel, Uint8Array[]>();

  constructor(channels: Iterable<LiveChannel>) {
    for (const channel of channels) {
      const { outputs } = channel.data;
      if (mayFindFunding(channel.data)) add(this.#scripts, hexOf(fundingScriptOf(negotiated(channel.data))), channel);
      const openings = [...signedOpenings(channel.data), ...possibleOpenings(channel.data)];
      // The funding in such a row may change within the block, so the channel gets each output as one that was found.
      for (const { funding } of channel.data.seeksFunding ? [] : [channel.data, ...openings])
        if (funding !== undefined) add(this.#fundings, keyOf(funding.txid, funding.outputIndex), channel);
      for (const { txid, outputIndex } of fundingsToWatch(channel.data))
        add(this.#spendable, keyOf(txid, outputIndex), channel);
      for (const { txid, outputIndex } of possibleFundings(channel.data)) this.follow(txid, [outputIndex], channel);
      for (const splice of attemptsOf(channel.data)) {
        for (const { txid, outputIndex } of coinsIn(channel.data, splice))
          add(this.#coins, keyOf(txid, outputIndex), { channel, txid: splice.funding.txid });
      }
      for (const { outpoint } of outputs) {
        if (outpoint !== undefined) add(this.#outputs, keyOf(outpoint.txid, outpoint.outputIndex), channel);
      }
    }
  }

  /** The channels whose funding output the transaction spends. */
  fundingsSpentBy({ ins }: Transaction): LiveChannel[] {
    if (this.#spendable.size === 0) return [];
    return ins.flatMap((input) => {
      const key = keyOf(input.hash, input.index);
      const found = this.#possible.get(key)?.filter((channel) => hasFundingKey(input, channel)) ?? [];
      return [...(this.#spendable.get(key) ?? []), ...found];
    });
  }

  /** Returns the pending splices of which the transaction spends a coin otherwise. */
  splicesRivalledBy(transaction: Transaction): PendingSplice[] {
    if (this.#coins.size === 0) return [];
    return transaction.ins
      .flatMap(({ hash, index }) => this.#coins.get(keyOf(hash, index)) ?? [])
      .filter(({ channel }) => !isOwnSplice(channel.data, transaction));
  }

  /** Watches these outputs of a splice that the channel did not know. */
  follow(txid: Txid, outputIndexes: readonly number[], channel: LiveChannel): void {
    for (const outputIndex of outputIndexes) add(this.#possible, keyOf(txid, outputIndex), channel);
  }

  /** Returns those of the followed outputs that the transaction shows to be no funding. */
  ruledOutBy({ ins }: Transaction): { readonly channel: LiveChannel; readonly outpoint: Funding }[] {
    if (this.#possible.size === 0) return [];
    return ins.flatMap((input) =>
      (this.#possible.get(keyOf(input.hash, input.index)) ?? [])
        .filter((channel) => !hasFundingKey(input, channel))
        .map((channel) => ({ channel, outpoint: { txid: Uint8Array.from(input.hash), outputIndex: input.index } })),
    );
  }

  /**
   * Notes the transaction for the channels that watch an output which it spends, and watches its own outputs for them.
   * It ends the channels in `ending`.
   */
  noteSpends(transaction: Transaction, ending: readonly LiveChannel[]): void {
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

  /** Returns the outputs that may be fundings which their channels have lost, and watches them from here on. */
  fundingsFoundIn(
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

function add<Watcher>(watched: Map<string, Watcher[]>, key: string, watcher: Watcher): void {
  const those = watched.get(key);
  if (those === undefined) watched.set(key, [watcher]);
  else if (!those.includes(watcher)) those.push(watcher);
}

const hasFundingKey = ({ witness }: Transaction['ins'][number], { data }: LiveChannel): boolean =>
  peerKeyIn(witness, data.local.fundingPubkey) !== undefined;

const keyOf = (txid: Txid, outputIndex: number): string => `${hexOf(txid)}:${outputIndex}`;
