import type { DisplayTxid } from '../../../protocols/units.ts';
import type { BumpStore } from './bump-store.ts';
import { largestFirst } from './coin-selection.ts';
import type { Utxo } from './records.ts';
import type { WalletOptions } from './types.ts';
import { MAX_UNCONFIRMED_CHAIN, without, type UtxoSet } from './utxo-set.ts';

/**
 * Decides which unconfirmed change a new transaction may spend. HTLCs can depend on our zero-conf funding transactions
 * that are still unconfirmed. So each of these transactions must stay valid and must remain bumpable by CPFP.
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
   * Returns the unconfirmed change that may be spent. Each zero-conf funding transaction keeps one change output for
   * CPFP. A more distant descendant cannot serve for CPFP: if the parent was evicted or has reached its descendant
   * limit, Bitcoin Core needs a direct child.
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
   * for the funding transaction and its CPFP transaction. The chain must also contain no fee bump. An RBF attempt is
   * unsafe to build on, because the replaced version may still confirm. A CPFP transaction is unsafe because it has
   * only one output: once that output is spent, none is left for a further fee bump.
   */
  #carriesZeroConf(txid: DisplayTxid): boolean {
    const chain = [txid, ...this.#bumps.unconfirmedAncestors(txid)];
    const hasBump = chain.some((each) => this.#bumps.replaceable(each)?.isBump === true);
    return !hasBump && chain.length + 2 <= MAX_UNCONFIRMED_CHAIN;
  }
}
