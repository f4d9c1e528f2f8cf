import type { Transaction } from 'bitcoinjs-lib';
import { spliceNamed, splicesOf } from '../../../machines/channel/splice/funding-views.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import type { Outpoint } from '../../../machines/onchain/claim.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { isOpenOffer, preimageIn } from '../../../machines/onchain/spend.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { LiveChannel } from '../channels/live-channel.ts';

/** Returns the channel's outputs that we must watch for spends in the mempool. */
export function watchedInMempool({ awaitsCommitment, data }: LiveChannel): Outpoint[] {
  const htlcs = data.outputs.filter(isOpenOffer).flatMap(({ outpoint }) => outpoint ?? []);
  const fundingOutputs = awaitsCommitment ? [data, ...splicesOf(data)].flatMap(({ funding }) => funding ?? []) : [];
  return [...fundingOutputs, ...htlcs];
}

/**
 * Returns the txids that a light backend should request from its Bitcoin peers. These are the txids of our Lightning
 * peer's commitments and of the channel's pending splices.
 */
export function likelyInMempool({ awaitsCommitment, rivalTxids, data }: LiveChannel): DisplayTxid[] {
  return awaitsCommitment ? [...rivalTxids, ...splicesOf(data).map(({ funding }) => displayTxid(funding.txid))] : [];
}

/** A splice attempt in the mempool, and its weight including witnesses. */
export interface WaitingSplice {
  readonly splice: Splice;
  readonly weight: number;
}

/**
 * A snapshot of the mempool transactions that affect channels being closed. In light mode, the snapshot may contain
 * several spends of the same output, and any of those spends may be forged.
 */
export class MempoolView {
  readonly #spends = new Map<string, { readonly transaction: Transaction; readonly witness: Uint8Array[] }[]>();

  constructor(transactions: readonly Transaction[] = []) {
    for (const transaction of transactions) {
      for (const { hash, index, witness } of transaction.ins) {
        const key = outpointKey({ txid: hash, outputIndex: index });
        this.#spends.set(key, [...(this.#spends.get(key) ?? []), { transaction, witness }]);
      }
    }
  }

  /** Queries the mempool for spends of these outputs. Rejects with the chain backend's error. */
  static async of(
    chain: Pick<Chain, 'mempoolSpends'>,
    outpoints: readonly Outpoint[],
    likely: readonly DisplayTxid[],
  ): Promise<MempoolView> {
    const named = outpoints.map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }));
    return new MempoolView(await chain.mempoolSpends(named, likely));
  }

  /**
   * Returns the mempool transactions that would close the channel by spending its funding output. If `splice` is given,
   * looks for spends of that splice's funding output instead.
   */
  closingSpends({ data }: LiveChannel, splice?: Splice): Transaction[] {
    return this.spendsOf((splice ?? data).funding).filter((each) => spliceNamed(data, each.getHash()) === undefined);
  }

  waitingSplice({ data }: LiveChannel): WaitingSplice | undefined {
    const shown = this.spendsOf(data.funding).flatMap((transaction) => {
      const splice = spliceNamed(data, transaction.getHash());
      return splice === undefined ? [] : { splice, weight: transaction.weight() };
    });
    // A light backend may report several splice attempts, or a copy of an attempt with an inflated witness. Pick the
    // transaction with the highest feerate, as a miner would.
    return shown.toSorted((a, b) => b.splice.feeratePerKw - a.splice.feeratePerKw || a.weight - b.weight)[0];
  }

  spendsOf(funding: Outpoint | undefined): Transaction[] {
    return (funding && this.#spends.get(outpointKey(funding)))?.map(({ transaction }) => transaction) ?? [];
  }

  /**
   * Finds the peer's preimage claims in the mempool. For each claim, returns the HTLC that we offered and the revealed
   * preimage.
   */
  peerClaims({ data }: LiveChannel): { key: string; row: OutputRow; paymentPreimage: Uint8Array }[] {
    return data.outputs.filter(isOpenOffer).flatMap((row) => {
      const key = row.outpoint === undefined ? '' : outpointKey(row.outpoint);
      const preimage = this.#spends
        .get(key)
        ?.map(({ witness }) => preimageIn(row, witness))
        .find((each) => each !== undefined);
      return preimage === undefined ? [] : [{ key, row, paymentPreimage: Uint8Array.from(preimage) }];
    });
  }
}
