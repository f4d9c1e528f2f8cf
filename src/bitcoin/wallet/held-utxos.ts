/** Names the reason why coin selection leaves out a UTXO. */
import { once } from '../../../protocols/once.ts';
import { memoized } from '../../common/memoized.ts';
import { outpointText, type Utxo } from './records.ts';
import type { UnconfirmedChangeRule } from './unconfirmed-change-rule.ts';
import type { UtxoSet } from './utxo-set.ts';

export type UtxoHold =
  | 'frozen'
  | 'reserved'
  | 'immature'
  | 'replaced_sweep'
  | 'replaceable'
  | 'long_chain'
  | 'zero_conf'
  | 'change';

const keyOf = memoized<Utxo, string>(outpointText);

/** Groups all UTXOs of the wallet. Those that every transaction may spend are under `none`. */
export function utxosByHold(utxos: UtxoSet, rule: UnconfirmedChangeRule): Map<UtxoHold | 'none', Utxo[]> {
  // Most wallets need only the first list.
  const among = (list: () => readonly Utxo[]): ((utxo: Utxo) => boolean) => {
    const keys = once(() => new Set(list().map(keyOf)));
    return (utxo) => keys().has(keyOf(utxo));
  };
  const [isSpendable, isMature] = [among(() => utxos.spendable()), among(() => utxos.confirmed())];
  const [isSpendableChange, isChange] = [among(() => rule.spendableChange(false)), among(() => utxos.ownChange())];
  const isInLongChain = among(() => utxos.ownChange(Infinity));
  return Map.groupBy(utxos.all(), (utxo): UtxoHold | 'none' => {
    if (isSpendable(utxo)) return 'none';
    if (utxo.isFrozen) return 'frozen';
    if (utxo.reference !== undefined) return 'reserved';
    if (utxo.blockHeight !== undefined) return isMature(utxo) ? 'replaced_sweep' : 'immature';
    if (isSpendableChange(utxo)) return 'change';
    if (isChange(utxo)) return 'zero_conf';
    return isInLongChain(utxo) ? 'long_chain' : 'replaceable';
  });
}
