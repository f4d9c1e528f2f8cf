import type { DisplayTxid } from '../../../protocols/units.ts';
import type { BumpStore } from './bump-store.ts';
import { largestFirst } from './coin-selection.ts';
import { MAX_UNCONFIRMED_CHAIN, without, type Coins } from './coins.ts';
import type { Coin } from './records.ts';
import type { WalletOptions } from './types.ts';

/**
 * Decides which unconfirmed change a new transaction may spend. HTLCs depend on our zero-conf fundings before a block holds
 * them, so each of these must stay valid, and a child must be able to raise its fee.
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
   * Each zero-conf funding keeps one coin for a child of its own. A child of a later transaction would not do: Bitcoin Core
   * takes a parent that it has dropped, or that a peer has given all descendants, only with a direct child.
   */
  spendableChange(isForZeroConf: boolean): Coin[] {
    const change = this.#coins.ownChange();
    const kept = this.#zeroConfFundings().flatMap((txid) =>
      largestFirst(change.filter((coin) => coin.txid === txid)).slice(-1),
    );
    return without(change, kept).filter(({ txid }) => !isForZeroConf || this.#carriesZeroConf(txid));
  }

  /**
   * The chain of unconfirmed transactions needs room for the funding and its child. It must hold no fee bump: a block may
   * take the version that a bump has replaced, and a child has no second coin with which its own fee could be raised.
   */
  #carriesZeroConf(txid: DisplayTxid): boolean {
    const chain = [txid, ...this.#bumps.unconfirmedAncestors(txid)];
    const hasBump = chain.some((each) => this.#bumps.replaceable(each)?.isBump === true);
    return !hasBump && chain.length + 2 <= MAX_UNCONFIRMED_CHAIN;
  }
}
