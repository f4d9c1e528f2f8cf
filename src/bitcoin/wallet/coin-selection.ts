import coinSelect from 'coinselect';
import { toMsat, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { WalletError } from './errors.ts';
import type { Utxo } from './records.ts';

export interface Payment {
  readonly script: Uint8Array;
  readonly amountSat: Sat;
}

export interface Selection {
  readonly utxos: readonly Utxo[];
  readonly feeSat: Sat;
  /** The change amount. If the change would be dust, this is 0 and the leftover goes to the fee. */
  readonly changeSat: Sat;
}

/**
 * The weight of an input that spends a P2WPKH output: outpoint, empty script and sequence (41 bytes), then a witness of
 * a 72-byte signature and a public key.
 */
export const INPUT_WEIGHT = 4 * 41 + (1 + 1 + 72 + 1 + 33);
export const P2WPKH_SCRIPT_LENGTH = 22;
/** Bitcoin Core's MAX_STANDARD_TX_WEIGHT. Nodes do not relay transactions above this weight. */
const MAX_WEIGHT = 400_000;
/** The dust limit of our change outputs, which are P2WPKH (BOLT 3, "Dust Limits"). */
export const CHANGE_DUST_SAT = 294n;

/** Returns the maximum weight of a transaction with P2WPKH inputs and with output scripts of these lengths. */
export function transactionWeight(inputCount: number, scriptLengths: readonly number[]): number {
  const outputs = scriptLengths.reduce((sum, length) => sum + outputWeight(length), 0);
  // The weight of the version, the locktime, the input and output counts, and the segwit marker and flag.
  const rest = 4 * (8 + countSize(inputCount) + countSize(scriptLengths.length)) + 2;
  return rest + inputCount * INPUT_WEIGHT + outputs;
}

/** Returns the fee in satoshis for a weight, rounded up. */
export function feeFor(weight: number, feeratePerKw: number): Sat {
  return (BigInt(weight) * BigInt(feeratePerKw) + 999n) / 1000n;
}

/**
 * Returns the dust limit for `script` under Bitcoin Core's default policy. An output is dust if it is worth less than
 * the fee for creating and spending it at 3 sat/vB. BOLT 3's "Dust Limits" has the same figures.
 */
export function dustLimit(script: Uint8Array): Sat {
  const [version, programLength] = script;
  const isWitnessProgram =
    version !== undefined &&
    (version === 0 || (version >= 0x51 && version <= 0x60)) &&
    script.length >= 4 &&
    script.length <= 42 &&
    programLength === script.length - 2;
  const spendingSize = 32 + 4 + 1 + (isWitnessProgram ? Math.floor(107 / 4) : 107) + 4;
  return BigInt(3 * (outputWeight(script.length) / 4 + spendingSize));
}

/**
 * Selects UTXOs to cover the payments and the fee. Throws a `WalletError` with one of these codes:
 * - `insufficient_funds`, with `neededSat` and `availableSat` in its details
 * - `transaction_too_large`
 * - `invalid_amount`, if an amount is too large for exact arithmetic with JavaScript numbers
 */
export function selectUtxos(utxos: readonly Utxo[], payments: readonly Payment[], feeratePerKw: number): Selection {
  const lengths = payments.map(({ script }) => script.length);
  const amountSat = sumOf(payments);
  // The `coinselect` library needs an integer feerate, but accepts any units. We pass sizes in weight units and values
  // in msat. One sat/kw equals one msat per weight unit, so we can pass `feeratePerKw` unchanged.
  const { inputs } = coinSelect(
    utxos.map((utxo) => ({ utxo, value: toMsatNumber(utxo.amountSat), script: { length: INPUT_WEIGHT - 41 } })),
    payments.map((payment, index) => ({
      value: toMsatNumber(payment.amountSat),
      script: {
        length:
          outputWeight(payment.script.length) - 9 + (index === 0 ? fixedWeight(utxos.length, payments.length) - 10 : 0),
      },
    })),
    feeratePerKw,
  );
  if (inputs === undefined) throw insufficientFunds(utxos, amountSat, lengths, feeratePerKw);
  const max = maxInputs([...lengths, P2WPKH_SCRIPT_LENGTH]);
  if (inputs.length > max) {
    // The selection has too many inputs. The `coinselect` library may have picked many small UTXOs just to avoid a
    // change output. If the largest UTXOs are enough for the payments, retry with only those UTXOs.
    const largest = largestFirst(utxos).slice(0, max);
    if (netSat(largest, lengths, feeratePerKw) >= amountSat) return selectUtxos(largest, payments, feeratePerKw);
  }
  return complete(
    inputs.map(({ utxo }) => utxo),
    amountSat,
    lengths,
    feeratePerKw,
  );
}

/**
 * Selects UTXOs to send the whole balance to `script`, skipping any UTXO that costs more to spend than it is worth.
 * `keptSat` stays in the wallet as change, and must be either 0 or above the dust limit. Throws the same errors as
 * `selectUtxos`.
 */
export function selectAll(utxos: readonly Utxo[], script: Uint8Array, feeratePerKw: number, keptSat: Sat): Selection {
  const worthy = economicalUtxos(utxos, feeratePerKw);
  const lengths = keptSat === 0n ? [script.length] : [script.length, P2WPKH_SCRIPT_LENGTH];
  const feeSat = feeFor(standardWeight(worthy.length, lengths), feeratePerKw);
  if (sumOf(worthy) < feeSat + keptSat + dustLimit(script))
    throw insufficientFunds(utxos, dustLimit(script) + keptSat, lengths, feeratePerKw);
  return { utxos: worthy, feeSat, changeSat: keptSat };
}

/** Spends all of `utxos` on the payments. Throws `insufficient_funds` or `transaction_too_large`. */
export function selectExactly(
  utxos: readonly Utxo[],
  payments: readonly Payment[],
  feeratePerKw: number,
  needsChange: boolean,
): Selection {
  const lengths = payments.map(({ script }) => script.length);
  const weight = transactionWeight(utxos.length, needsChange ? [...lengths, P2WPKH_SCRIPT_LENGTH] : lengths);
  const amountSat = sumOf(payments);
  const neededSat = amountSat + feeFor(weight, feeratePerKw) + (needsChange ? CHANGE_DUST_SAT : 0n);
  const availableSat = sumOf(utxos);
  if (availableSat >= neededSat) return complete(utxos, amountSat, lengths, feeratePerKw);
  const rest = needsChange ? ', the fee and a change output' : ' and the fee';
  throw new WalletError(
    'insufficient_funds',
    `the chosen UTXOs have ${formatSat(availableSat)}, and the transaction needs ${formatSat(neededSat)} (${formatSat(amountSat)}${rest})`,
    { neededSat, amountSat, availableSat },
  );
}

/** Returns the UTXOs that are worth more than the fee for spending them. */
export function economicalUtxos(utxos: readonly Utxo[], feeratePerKw: number): Utxo[] {
  const inputFeeSat = feeFor(INPUT_WEIGHT, feeratePerKw);
  return utxos.filter(({ amountSat }) => amountSat > inputFeeSat);
}

export const largestFirst = <T extends { readonly amountSat: Sat }>(utxos: readonly T[]): T[] =>
  utxos.toSorted((a, b) => Number(b.amountSat - a.amountSat));

/** Returns the maximum number of inputs in a standard transaction with output scripts of these lengths. */
export function maxInputs(scriptLengths: readonly number[]): number {
  const count = Math.floor((MAX_WEIGHT - transactionWeight(0, scriptLengths)) / INPUT_WEIGHT);
  // `count` was computed with a one-byte varint for the number of inputs, but this many inputs need three bytes. Drop
  // one input if the two extra bytes push the transaction over the weight limit.
  return Math.max(0, transactionWeight(count, scriptLengths) > MAX_WEIGHT ? count - 1 : count);
}

/**
 * Returns the total value of `utxos`, minus the fee for a transaction that spends them. The transaction has one output
 * per entry of `scriptLengths`, plus a change output. The result may be negative.
 */
export function netSat(utxos: readonly Utxo[], scriptLengths: readonly number[], feeratePerKw: number): Sat {
  return sumOf(utxos) - feeFor(transactionWeight(utxos.length, [...scriptLengths, P2WPKH_SCRIPT_LENGTH]), feeratePerKw);
}

/** Computes the exact fee and change. Change below the dust limit is added to the fee. */
function complete(utxos: readonly Utxo[], amountSat: Sat, lengths: readonly number[], feeratePerKw: number): Selection {
  const leftSat = sumOf(utxos) - amountSat;
  const changeFeeSat = feeFor(standardWeight(utxos.length, [...lengths, P2WPKH_SCRIPT_LENGTH]), feeratePerKw);
  if (leftSat - changeFeeSat >= CHANGE_DUST_SAT)
    return { utxos, feeSat: changeFeeSat, changeSat: leftSat - changeFeeSat };
  return { utxos, feeSat: leftSat, changeSat: 0n };
}

export function sumOf(utxos: readonly { readonly amountSat: Sat }[]): Sat {
  return utxos.reduce((sum, utxo) => sum + utxo.amountSat, 0n);
}

function standardWeight(inputCount: number, lengths: readonly number[]): number {
  return relayedWeight(transactionWeight(inputCount, lengths), inputCount);
}

/**
 * Returns `weight` unchanged if it is within the standardness limit. Otherwise, throws a `WalletError` with the code
 * `transaction_too_large`.
 */
export function relayedWeight(weight: number, inputCount: number): number {
  if (weight <= MAX_WEIGHT) return weight;
  throw new WalletError(
    'transaction_too_large',
    `the transaction would have ${inputCount} inputs and a weight of ${weight}, more than the maximum of ${MAX_WEIGHT}`,
    { weight, inputCount },
  );
}

function insufficientFunds(
  utxos: readonly Utxo[],
  amountSat: Sat,
  lengths: readonly number[],
  feeratePerKw: number,
): WalletError {
  const availableSat = sumOf(utxos);
  const neededSat = amountSat + feeFor(transactionWeight(Math.max(utxos.length, 1), lengths), feeratePerKw);
  return new WalletError(
    'insufficient_funds',
    `the wallet can spend ${formatSat(availableSat)} now, and needs ${formatSat(neededSat)} (${formatSat(amountSat)} and the fee)`,
    { neededSat, amountSat, availableSat },
  );
}

function outputWeight(scriptLength: number): number {
  return 4 * (8 + countSize(scriptLength) + scriptLength);
}

/**
 * Returns the weight of a transaction's common fields, excluding inputs and outputs. This weight includes the varint
 * that encodes the number of inputs. To cover the worst case, the caller sets `inputCount` to the number of available
 * UTXOs.
 */
function fixedWeight(inputCount: number, outputCount: number): number {
  return transactionWeight(inputCount, []) - inputCount * INPUT_WEIGHT + 4 * (countSize(outputCount) - countSize(0));
}

/** Returns the size in bytes of the Bitcoin varint (CompactSize) that encodes `count`. */
function countSize(count: number): number {
  return count < 0xfd ? 1 : 3;
}

/**
 * Converts an amount to msat, as a JavaScript number. Throws above 2^52 msat, about 45,000 bitcoin. Numbers are exact
 * up to 2^53, so this limit leaves headroom for adding amounts.
 */
function toMsatNumber(amountSat: Sat): number {
  const msat = toMsat(amountSat);
  if (msat <= 2n ** 52n) return Number(msat);
  throw new WalletError('invalid_amount', `${formatSat(amountSat)} is more than one transaction can send`, {
    amountSat,
  });
}
