import type { DisplayTxid } from '../../../protocols/units.ts';
import type { BumpStore } from './bump-store.ts';
import { largestFirst } from './coin-selection.ts';
import type { Utxo } from './records.ts';
import type { WalletOptions } from './types.ts';
import { MAX_UNCONFIRMED_CHAIN, without, type UtxoSet } from './utxo-set.ts';

/**
 * Decides which unconfirmed change a new transaction may spend. A zero-conf channel can carry HTLCs before its funding
 * transaction confirms. To protect those HTLCs, each of our zero-conf funding transactions must stay valid, and we must
 * remain able to fee-bump it by CPFP.
 */
export class UnconfirmedChangeRule {
  readonly #utxoSet: UtxoSet;
  readonly #bumps: BumpStore;
  readonly #zeroConfFundingTxids: () => readonly DisplayTxid[];

  constructor(
    utxos: UtxoSet,
    bumps: BumpStore,
    { zeroConfFundingTxids = () => [] }: Pick<WalletOptions, 'zeroConfFundingTxids'>,
  ) {
    this.#utxoSet = utxos;
    this.#bumps = bumps;
    this.#zeroConfFundingTxids = zeroConfFundingTxids;
  }

  /**
   * Returns the unconfirmed change that may be spent. We hold back one change output of each zero-conf funding
   * transaction, so that we can fee-bump that transaction by CPFP.
   *
   * The output must belong to the funding transaction itself, and not to a descendant. If the funding transaction was
   * evicted from the mempool or has reached its descendant limit, Bitcoin Core only accepts a fee bump from a direct
   * child.
   */
  spendableChange(isForZeroConf: boolean): Utxo[] {
    const change = this.#utxoSet.ownChange();
    const kept = this.#zeroConfFundingTxids().flatMap((txid) =>
      largestFirst(change.filter((utxo) => utxo.txid === txid)).slice(-1),
    );
    return without(change, kept).filter(({ txid }) => !isForZeroConf || this.#carriesZeroConf(txid));
  }

  /**
   * Returns true if a zero-conf funding transaction may spend the change of `txid`. The chain formed by `txid` and its
   * unconfirmed ancestors must meet three conditions:
   * - It is short enough to add the funding transaction and a CPFP transaction.
   * - It contains no RBF attempt, because the replaced version may still confirm.
   * - It contains no CPFP transaction. A CPFP transaction has only one output, and a further fee bump needs that
   *   output.
   */
  #carriesZeroConf(txid: DisplayTxid): boolean {
    const chain = [txid, ...this.#bumps.unconfirmedAncestors(txid)];
    const hasBump = chain.some((each) => this.#bumps.replaceable(each)?.isBump === true);
    return !hasBump && chain.length + 2 <= MAX_UNCONFIRMED_CHAIN;
  }
}
