import { parseOutpoint } from '../../../bitcoin/wallet/records.ts';
import type { UtxoChoice } from '../../../bitcoin/wallet/types.ts';

/** Reads the field `utxos` of a call that spends. The wallet checks each UTXO when it builds the transaction. */
export const choiceOf = (utxos: readonly string[] | undefined): UtxoChoice | undefined =>
  utxos && { utxos: utxos.map(parseOutpoint), isByOwner: true };
