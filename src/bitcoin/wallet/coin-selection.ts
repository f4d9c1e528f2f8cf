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
 * a 72-byte signature and a public key. No input of the wallet weighs more.
 */
export const INPUT_WEIGHT = 4 * 41 + (1 + 1 + 72 + 1 + 33);
/** The witness of a Taproot key path spend is one signature of 64 bytes. */
const TAPROOT_INPUT_WEIGHT = 4 * 41 + (1 + 1 + 64);
export const P2WPKH_SCRIPT_LENGTH = 22;
/** Bitcoin Core's MAX_STANDARD_TX_WEIGHT. Nodes do not relay transactions above this weight. */
const MAX_WEIGHT = 400_000;
/** The dust limit of the wallet's payout address, which is P2WPKH (BOLT 3, "Dust Limits"). */
export const CHANGE_DUST_SAT = 294n;

/** What the fee of a transaction depends on, besides its UTXOs and payments. */
export interface Sizes {
  readonly changeLength: number;
  readonly changeDustSat: Sat;
  /** Each input pays for at least this weight. */
  readonly minInputWeight?: number;
}

export const P2WPKH_CHANGE: Sizes = { changeLength: P2WPKH_SCRIPT_LENGTH, changeDustSat: CHANGE_DUST_SAT };
export const P2TR_CHANGE: Sizes = { changeLength: 34, changeDustSat: 330n };

type InputType = Pick<Utxo, 'isTaproot'>;

export const inputWeight = ({ isTaproot }: InputType, sizes?: Sizes): number =>
  Math.max(isTaproot ? TAPROOT_INPUT_WEIGHT : INPUT_WEIGHT, sizes?.minInputWeight ?? 0);

/** Returns the maximum weight of a transaction that spends `utxos`, with output scripts of these lengths. */
export const spendingWeight = (utxos: readonly InputType[], scriptLengths: readonly number[], sizes?: Sizes): number =>
  utxos.reduce(
    (weight, utxo) => weight - INPUT_WEIGHT + inputWeight(utxo, sizes),
    transactionWeight(utxos.length, scriptLengths),
  );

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
export function selectUtxos(
  utxos: readonly Utxo[],
  payments: readonly Payment[],
  feeratePerKw: number,
  sizes = P2WPKH_CHANGE,
): Selection {
  const lengths = payments.map(({ script }) => script.length);
  const amountSat = sumOf(payments);
  // The `coinselect` library needs an integer feerate, but accepts any units. We pass sizes in weight units and values
  // in msat. One sat/kw equals one msat per weight unit, so we can pass `feeratePerKw` unchanged.
  const { inputs } = coinSelect(
    utxos.map((utxo) => ({
      utxo,
      value: toMsatNumber(utxo.amountSat),
      script: { length: inputWeight(utxo, sizes) - 41 },
    })),
    payments.map((payment, index) => ({
      value: toMsatNumber(payment.amountSat),
      script: {
        length:
          outputWeight(payment.script.length) - 9 + (index === 0 ? fixedWeight(utxos.length, payments.length) - 10 : 0),
      },
    })),
    feeratePerKw,
  );
  if (inputs === undefined) throw insufficientFunds(utxos, amountSat, lengths, feeratePerKw, sizes);
  const max = maxInputs([...lengths, sizes.changeLength]);
  if (inputs.length > max) {
    // The selection has too many inputs. The `coinselect` library may have picked many small UTXOs just to avoid a
    // change output. If the largest UTXOs are enough for the payments, retry with only those UTXOs.
    const largest = largestFirst(utxos).slice(0, max);
    if (netSat(largest, lengths, feeratePerKw, sizes) >= amountSat)
      return selectUtxos(largest, payments, feeratePerKw, sizes);
  }
  return complete(
    inputs.map(({ utxo }) => utxo),
    amountSat,
    lengths,
    feeratePerKw,
    sizes,
  );
}

/**
 * Selects UTXOs to send the whole balance to `script`, skipping any UTXO that costs more to spend than it is worth.
 * `keptSat` stays in the wallet as change, and must be either 0 or above the dust limit. Throws the same errors as
 * `selectUtxos`.
 */
export function selectAll(
  utxos: readonly Utxo[],
  script: Uint8Array,
  feeratePerKw: number,
  keptSat: Sat,
  sizes = P2WPKH_CHANGE,
): Selection {
  const worthy = economicalUtxos(utxos, feeratePerKw, sizes);
  const lengths = keptSat === 0n ? [script.length] : [script.length, sizes.changeLength];
  const feeSat = feeFor(standardWeight(worthy, lengths, sizes), feeratePerKw);
  if (sumOf(worthy) < feeSat + keptSat + dustLimit(script))
    throw insufficientFunds(utxos, dustLimit(script) + keptSat, lengths, feeratePerKw, sizes);
  return { utxos: worthy, feeSat, changeSat: keptSat };
}

/** Spends all of `utxos` on the payments. Throws `insufficient_funds` or `transaction_too_large`. */
export function selectExactly(
  utxos: readonly Utxo[],
  payments: readonly Payment[],
  feeratePerKw: number,
  needsChange: boolean,
  sizes = P2WPKH_CHANGE,
): Selection {
  const lengths = payments.map(({ script }) => script.length);
  const weight = spendingWeight(utxos, needsChange ? [...lengths, sizes.changeLength] : lengths, sizes);
  const amountSat = sumOf(payments);
  const neededSat = amountSat + feeFor(weight, feeratePerKw) + (needsChange ? sizes.changeDustSat : 0n);
  const availableSat = sumOf(utxos);
  if (availableSat >= neededSat) return complete(utxos, amountSat, lengths, feeratePerKw, sizes);
  const rest = needsChange ? ', the fee and a change output' : ' and the fee';
  throw new WalletError(
    'insufficient_funds',
    `the chosen UTXOs have ${formatSat(availableSat)}, and the transaction needs ${formatSat(neededSat)} (${formatSat(amountSat)}${rest})`,
    { neededSat, amountSat, availableSat, isChosen: true },
  );
}

/** Returns the UTXOs that are worth more than the fee for spending them. */
export function economicalUtxos(utxos: readonly Utxo[], feeratePerKw: number, sizes?: Sizes): Utxo[] {
  return utxos.filter((utxo) => utxo.amountSat > feeFor(inputWeight(utxo, sizes), feeratePerKw));
}

export const largestFirst = <T extends { readonly amountSat: Sat }>(utxos: readonly T[]): T[] =>
  utxos.toSorted((a, b) => Number(b.amountSat - a.amountSat));

/** Returns how many inputs of any type fit into a standard transaction with output scripts of these lengths. */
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
export function netSat(
  utxos: readonly Utxo[],
  scriptLengths: readonly number[],
  feeratePerKw: number,
  sizes = P2WPKH_CHANGE,
): Sat {
  return sumOf(utxos) - feeFor(spendingWeight(utxos, [...scriptLengths, sizes.changeLength], sizes), feeratePerKw);
}

/** Computes the exact fee and change. Change below the dust limit is added to the fee. */
function complete(
  utxos: readonly Utxo[],
  amountSat: Sat,
  lengths: readonly number[],
  feeratePerKw: number,
  sizes: Sizes,
): Selection {
  const leftSat = sumOf(utxos) - amountSat;
  const changeFeeSat = feeFor(standardWeight(utxos, [...lengths, sizes.changeLength], sizes), feeratePerKw);
  if (leftSat - changeFeeSat >= sizes.changeDustSat)
    return { utxos, feeSat: changeFeeSat, changeSat: leftSat - changeFeeSat };
  return { utxos, feeSat: leftSat, changeSat: 0n };
}

export function sumOf(utxos: readonly { readonly amountSat: Sat }[]): Sat {
  return utxos.reduce((sum, utxo) => sum + utxo.amountSat, 0n);
}

function standardWeight(utxos: readonly Utxo[], lengths: readonly number[], sizes: Sizes): number {
  return relayedWeight(spendingWeight(utxos, lengths, sizes), utxos.length);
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
  sizes: Sizes,
): WalletError {
  const availableSat = sumOf(utxos);
  const neededSat = amountSat + feeFor(spendingWeight(utxos.length > 0 ? utxos : [{}], lengths, sizes), feeratePerKw);
  return new WalletError(
    'insufficient_funds',
    `the wallet can spend ${formatSat(availableSat)} now, and needs ${formatSat(neededSat)} (${formatSat(amountSat)} and the fee)`,
    { neededSat, amountSat, availableSat, feeratePerKw },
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
