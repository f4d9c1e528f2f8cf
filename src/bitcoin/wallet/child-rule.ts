import type { DisplayTxid } from '../../../protocols/units.ts';
import type { BumpStore } from './bump-store.ts';
import { largestFirst } from './coin-selection.ts';
import { MAX_UNCONFIRMED_CHAIN, without, type Coins } from './coins.ts';
import type { Coin } from './records.ts';
import type { WalletOptions } from './types.ts';

/**
 * Decides which unconfirmed change a new transaction may spend. HTLCs depend on our zero-conf funding transactions
 * before they confirm, so each of these transactions must stay valid and must remain bumpable by CPFP.
 */
export class ChildRule {
  readonly #coins: Coins;
  readonly #bumps: BumpStore;
  readonly #zeroConfFundings: () => readonly DisplayTxid[];

  constructor(
    coins: Coins,
    bumps: BumpStore,
    { zeroConfFundings = () => [] }: Pick<WalletOptions, 'zeroConfFundings'>,
  ) {
    this.#coins = coins;
    this.#bumps = bumps;
    this.#zeroConfFundings = zeroConfFundings;
  }

  /**
   * Excludes one change output of each zero-conf funding transaction, which is kept for CPFP. A more distant descendant
   * would not work: Bitcoin Core needs a direct child to bump a parent that was evicted or has reached its descendant
   * limit.
   */
  spendableChange(isForZeroConf: boolean): Coin[] {
    const change = this.#coins.ownChange();
    const kept = this.#zeroConfFundings().flatMap((txid) =>
      largestFirst(change.filter((coin) => coin.txid === txid)).slice(-1),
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
