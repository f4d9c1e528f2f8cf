/** Handles wallets that have too many UTXOs to spend in one transaction. */
import type { Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { perVbyte } from '../../common/feerates.ts';
import {
  largestFirst,
  maxInputs,
  netSat,
  P2WPKH_CHANGE,
  sumOf,
  economicalUtxos,
  type Selection,
} from './coin-selection.ts';
import { WalletError } from './errors.ts';
import type { Utxo } from './records.ts';
import { Singles } from './singles.ts';
import type { MergeRequest } from './types.ts';

/**
 * Adds the maximum sendable amount to a `transaction_too_large` error. That amount is the most that a single
 * transaction can pay to `scripts` while leaving `keptSat` in the wallet.
 */
export function withSendable(
  error: WalletError,
  utxos: readonly Utxo[],
  scripts: readonly Uint8Array[],
  feeratePerKw: number,
  keptSat: Sat,
  sizes = P2WPKH_CHANGE,
): WalletError {
  const lengths = scripts.map(({ length }) => length);
  const largest = largestFirst(economicalUtxos(utxos, feeratePerKw, sizes)).slice(
    0,
    maxInputs([...lengths, sizes.changeLength]),
  );
  const missingSat = keptSat - (sumOf(utxos) - sumOf(largest));
  // The wallet must keep `keptSat`. If the unselected UTXOs fall short of that amount, the change output makes up the
  // difference. The change must then be above the dust limit, or it would go to the fee and leave the wallet short.
  const changeSat = missingSat > 0n ? missingSat + sizes.changeDustSat : 0n;
  const sendableSat = netSat(largest, lengths, feeratePerKw, sizes) - changeSat;
  if (sendableSat <= 0n) return error;
  const message = `${error.message}: up to ${formatSat(sendableSat)} can be sent at once, at ${perVbyte(feeratePerKw)}`;
  return new WalletError(error.code, message, { ...error.details, sendableSat });
}

/**
 * Selects UTXOs to consolidate into one change output. Takes the smallest UTXOs first, until the transaction is full.
 * `numLeft` counts the UTXOs that did not fit. If no consolidation is worthwhile, throws a `WalletError` with the code
 * `nothing_to_merge`.
 */
export function selectMerge(
  confirmed: readonly Utxo[],
  { feeratePerKw, belowSat }: MergeRequest,
  reserveSat: Sat,
  singlesSat: readonly Sat[] = [],
  sizes = P2WPKH_CHANGE,
): Selection & { readonly numLeft: number } {
  const worthy = largestFirst(economicalUtxos(confirmed, feeratePerKw));
  const singles = new Singles(worthy);
  for (const amountSat of singlesSat) singles.keep(amountSat);
  const isWanted = (utxo: Utxo): boolean =>
    singles.keptSat(utxo) === 0n && (belowSat === undefined || utxo.amountSat < belowSat);
  const stayingSat = sumOf(worthy.filter((utxo) => !isWanted(utxo)));
  const wanted = withoutReserve(worthy.filter(isWanted), reserveSat - stayingSat);
  const utxos = wanted.slice(-maxInputs([sizes.changeLength]));
  const changeSat = netSat(utxos, [], feeratePerKw, sizes);
  if (utxos.length >= 2 && changeSat >= sizes.changeDustSat)
    return { utxos, changeSat, feeSat: sumOf(utxos) - changeSat, numLeft: wanted.length - utxos.length };
  const below = belowSat === undefined ? '' : ` below ${formatSat(belowSat)}`;
  const beside =
    reserveSat === 0n ? '' : `, apart from the UTXOs that cover the fee reserve of ${formatSat(reserveSat)}`;
  throw new WalletError(
    'nothing_to_merge',
    `nothing to merge: expected at least two confirmed UTXOs${below} that are worth the fee at ${perVbyte(feeratePerKw)}${beside}`,
    { feeratePerKw, reserveSat },
  );
}

/**
 * Sets aside enough UTXOs to cover the fee reserve, and returns the rest. `utxos` must be sorted largest first.
 *
 * The reserve must stay out of a consolidation, because only confirmed UTXOs can pay for a force close. A consolidation
 * at a low feerate may stay unconfirmed for days.
 */
function withoutReserve(utxos: readonly Utxo[], reserveSat: Sat): readonly Utxo[] {
  if (reserveSat <= 0n) return utxos;
  // Set aside the largest UTXOs first. Their total may exceed `reserveSat`. The surplus is useful, because a force
  // close at high feerates can cost more than `reserveSat`.
  let keptSat = 0n;
  const last = utxos.findIndex(({ amountSat }) => (keptSat += amountSat) >= reserveSat);
  return last < 0 ? [] : utxos.slice(last + 1);
}
