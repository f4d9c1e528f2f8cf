/**
 * The wallet keeps a fee reserve for each zero-fee channel, and that amount must be available within a single UTXO. The
 * code calls such an amount a "single". This module assigns each single to a UTXO.
 */
import type { Sat } from '../../../protocols/units.ts';
import { largestFirst } from './coin-selection.ts';

type Amount = { readonly amountSat: Sat };

export class Singles {
  readonly #utxos: readonly Amount[];
  readonly #keptSat = new Map<Amount, Sat>();

  constructor(utxos: readonly Amount[]) {
    this.#utxos = utxos;
  }

  /** Sets aside all these amounts, the largest first. Returns undefined if one of them does not fit. */
  static of(utxos: readonly Amount[], singlesSat: readonly Sat[]): Singles | undefined {
    const singles = new Singles(utxos);
    return singlesSat.toSorted((a, b) => Number(b - a)).every((sat) => singles.keep(sat)) ? singles : undefined;
  }

  /**
   * Sets aside `amountSat` from the value of a single UTXO. Picks the largest UTXO that can cover `amountSat` on top of
   * the amounts already set aside from it. Returns false if there is no such UTXO.
   */
  keep(amountSat: Sat): boolean {
    if (amountSat === 0n) return true;
    const [utxo] = largestFirst(this.#utxos.filter((each) => each.amountSat - this.keptSat(each) >= amountSat));
    if (utxo !== undefined) this.#keptSat.set(utxo, this.keptSat(utxo) + amountSat);
    return utxo !== undefined;
  }

  keptSat(utxo: Amount): Sat {
    return this.#keptSat.get(utxo) ?? 0n;
  }
}

/**
 * Returns true if each amount in `singlesSat` can be paid from a single UTXO. Several amounts may share a large UTXO.
 */
export const paysSingles = (utxos: readonly Amount[], singlesSat: readonly Sat[]): boolean =>
  Singles.of(utxos, singlesSat) !== undefined;
