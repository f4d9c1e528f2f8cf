import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { returnScript, scriptHashOutput } from '../../../machines/stream/script.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Sat, Txid } from '../../../protocols/units.ts';
import type { Stream } from './stream.ts';

/** A transaction that spends a stream channel's funding output. */
export interface StreamSpend {
  readonly txid: Txid;
  /** True for the payer's refund after the expiry, and false for the payee's closing transaction. */
  readonly isRefund: boolean;
  /**
   * The index of the payer's change output in a closing transaction. This is also the index of the input that spends
   * the funding output.
   */
  readonly outputIndex: number;
  readonly returnedSat: Sat;
}

/** What happened to a stream channel in one block. */
export interface StreamBlockEvents {
  isFunded?: boolean;
  spend?: StreamSpend;
  /** The transaction in which the payer swept its change from the closing transaction. */
  sweepTxid?: Txid;
  /**
   * Set if the block contains the payer's refund or the sweep of the payer's change. `outpoint` is the output being
   * claimed. `numInputs` is the number of inputs in the claiming transaction. We use that number to compute this
   * channel's share of the fee.
   */
  taken?: { readonly outpoint: Outpoint; readonly numInputs: number };
}

/** Scans a block's transactions, in order, and returns the events that affect each of `streams`. */
export function blockEventsOf(
  streams: Iterable<Stream>,
  transactions: readonly Transaction[],
): Map<Stream, StreamBlockEvents> {
  const channels = new Map<string, Stream[]>();
  const returns = new Map<string, Stream>();
  for (const stream of streams) {
    const key = keyOf(stream.terms.outpoint);
    channels.set(key, [...(channels.get(key) ?? []), stream]);
    const returned = stream.role === 'payer' ? stream.data.returned : undefined;
    if (returned !== undefined) returns.set(keyOf(returned.outpoint), stream);
  }
  const news = new Map<Stream, StreamBlockEvents>();
  if (channels.size === 0) return news;
  const note = (stream: Stream, what: StreamBlockEvents): void =>
    void news.set(stream, { ...news.get(stream), ...what });
  for (const transaction of transactions) {
    for (const [index, { hash, index: outputIndex }] of transaction.ins.entries()) {
      const key = keyOf({ txid: hash, outputIndex });
      const taken = { outpoint: { txid: hash, outputIndex }, numInputs: transaction.ins.length };
      for (const stream of channels.get(key) ?? []) {
        const spend = spendOf(stream, transaction, index);
        note(stream, { spend, ...(spend.isRefund && { taken }) });
      }
      const payer = returns.get(key);
      if (payer !== undefined) note(payer, { sweepTxid: transaction.getHash(), taken });
    }
    const txid = transaction.getHash();
    for (const outputIndex of transaction.outs.keys()) {
      for (const stream of channels.get(keyOf({ txid, outputIndex })) ?? []) note(stream, { isFunded: true });
    }
  }
  return news;
}

function spendOf({ terms }: Stream, transaction: Transaction, index: number): StreamSpend {
  // The second-to-last witness element selects the branch of `OP_IF`. An empty element selects the refund branch.
  const isRefund = transaction.ins[index]?.witness.at(-2)?.length === 0;
  const paired = transaction.outs[index];
  // Check that `paired` really is the payer's change output. Anyone with the payer's key can sign a closing transaction
  // that has no change output.
  const isPaired = paired !== undefined && equals(paired.script, scriptHashOutput(returnScript(terms.refundKey)));
  const returnedSat = isRefund ? terms.capacitySat : isPaired ? paired.value : 0n;
  return { txid: transaction.getHash(), isRefund, outputIndex: index, returnedSat };
}

const keyOf = ({ txid, outputIndex }: Outpoint): string => `${hexOf(txid)}:${outputIndex}`;
