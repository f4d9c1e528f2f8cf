import type { Transaction } from 'bitcoinjs-lib';
import type { Outpoint } from '../../../machines/onchain/claim.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { isOpenOffer, preimageIn } from '../../../machines/onchain/spend.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';

/** Returns the outputs of a channel whose spends matter before a block holds them. */
export function watchedInMempool({ awaitsCommitment, data }: LiveChannel): Outpoint[] {
  const htlcs = data.outputs.filter(isOpenOffer).flatMap(({ outpoint }) => outpoint ?? []);
  return awaitsCommitment && data.funding !== undefined ? [data.funding, ...htlcs] : htlcs;
}

/**
 * What the backend's mempool showed of the channels that end on chain, at one moment. A light chain may show several
 * spends of one output, and any of them may be made up.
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

  /** Asks the backend who spends these outputs. Rejects as the chain does. */
  static async of(
    chain: Pick<Chain, 'mempoolSpends'>,
    outpoints: readonly Outpoint[],
    likely: readonly DisplayTxid[],
  ): Promise<MempoolView> {
    const named = outpoints.map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }));
    return new MempoolView(await chain.mempoolSpends(named, likely));
  }

  /** Returns the transactions that spend the channel's funding output. */
  fundingSpends({ data: { funding } }: LiveChannel): Transaction[] {
    return (funding && this.#spends.get(outpointKey(funding)))?.map(({ transaction }) => transaction) ?? [];
  }

  /** Returns the HTLCs that we offered and that the peer claims in the mempool, each with the preimage that it shows. */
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
