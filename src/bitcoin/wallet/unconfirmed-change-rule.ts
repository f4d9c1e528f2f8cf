import type { DisplayTxid } from '../../../protocols/units.ts';
import type { BumpStore } from './bump-store.ts';
import { largestFirst } from './coin-selection.ts';
import type { Utxo } from './records.ts';
import type { WalletOptions } from './types.ts';
import { MAX_UNCONFIRMED_CHAIN, without, type UtxoSet } from './utxo-set.ts';

/**
 * Decides which unconfirmed change a new transaction may spend. HTLCs depend on our zero-conf funding transactions
 * before they confirm, so each of these transactions must stay valid and must remain bumpable by CPFP.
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
   * Excludes one change output of each zero-conf funding transaction, which is kept for CPFP. A more distant descendant
   * would not work: Bitcoin Core needs a direct child to bump a parent that was evicted or has reached its descendant
   * limit.
   */
  spendableChange(isForZeroConf: boolean): Utxo[] {
    const change = this.#utxoSet.ownChange();
    const kept = this.#zeroConfFundingTxids().flatMap((txid) =>
      largestFirst(change.filter((utxo) => utxo.txid === txid)).slice(-1),
    );
    return without(change, kept).filter(({ txid }) => !isForZeroConf || this.#carriesZeroConf(txid));
  }

  /**
   * Returns true if a zero-conf funding transaction may spend the change of `txid`. The unconfirmed chain needs room
   * for the funding transaction and its CPFP transaction, and must contain no fee bump. After RBF, the replaced version
   * may still confirm. A CPFP transaction has no second output through which it could be bumped itself.
   */
  #carriesZeroConf(txid: DisplayTxid): boolean {
    const chain = [txid, ...this.#bumps.unconfirmedAncestors(txid)];
    const hasBump = chain.some((each) => this.#bumps.replaceable(each)?.isBump === true);
    return !hasBump && chain.length + 2 <= MAX_UNCONFIRMED_CHAIN;
  }
}
