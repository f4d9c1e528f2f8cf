import { maxOf, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import type { FundedInputs, FundsRequest } from '../sweep/sweep-wallet.ts';
import {
  INPUT_WEIGHT,
  P2WPKH_CHANGE,
  economicalUtxos,
  feeFor,
  inputWeight,
  relayedWeight,
  sumOf,
  transactionWeight,
  type Payment,
  type Selection,
  type Sizes,
} from './coin-selection.ts';
import { WalletError } from './errors.ts';
import type { Utxo } from './records.ts';
import { paysSingles, Singles } from './singles.ts';
import { REPLACEABLE, unsignedTransaction } from './transaction-builder.ts';
import { without } from './utxo-set.ts';

/** A transaction that needs wallet UTXOs to pay its fee. */
export interface Shortage {
  /** The existing inputs, each with its maximum weight. */
  readonly inputs: readonly { readonly amountSat: Sat; readonly weight: number }[];
  readonly outputs: readonly Payment[];
  readonly feeratePerKw: number;
  /** An amount to add to the fee that the transaction pays for its own weight. */
  readonly extraFeeSat: Sat;
  readonly minFeeSat?: (weight: number) => Sat;
  readonly needsChange?: boolean;
  /** By default, the change is P2WPKH. */
  readonly sizes?: Sizes;
}

/** The wallet UTXOs to add to a transaction. `weight` is an upper bound on the weight of the signed transaction. */
export type AddedFunds = Selection & { readonly weight: number };

/** Builds a transaction whose fee is paid from the wallet's confirmed UTXOs: see `SweepWallet.addFunds`. */
export function withFunds(
  { lockTime, keep, avoid = [], singlesSat = [], ...shortage }: FundsRequest,
  all: readonly Utxo[],
  changeScript: () => Uint8Array,
): FundedInputs {
  const confirmed = without(all, avoid);
  const kept = keep.flatMap(
    ({ txid, outputIndex }) => confirmed.find((utxo) => utxo.txid === txid && utxo.outputIndex === outputIndex) ?? [],
  );
  const others = confirmed.filter((utxo) => !kept.includes(utxo));
  const { inputs, outputs } = shortage;
  const { utxos, feeSat, changeSat, weight } = selectBeside(singlesSat, shortage, kept, others);
  const change = changeSat === 0n ? [] : [{ script: changeScript(), amountSat: changeSat }];
  const added = utxos.map(({ txid, outputIndex }) => ({ txid, outputIndex }));
  const allInputs = [...inputs, ...added.map((utxo) => ({ ...utxo, sequence: REPLACEABLE }))];
  const transaction = unsignedTransaction(allInputs, [...outputs, ...change], lockTime);
  return { transaction, feeSat, weight, utxos: added };
}

/**
 * Like `selectFunds`, but protects the wallet's fee reserve for zero-fee channels. `singlesSat` lists the amount
 * reserved for each such channel, and each amount must remain available within a single UTXO. If we have to spend a
 * UTXO that holds a reserved amount, that amount comes back as change. Only the rest of the UTXO can go toward the fee.
 */
function selectBeside(singlesSat: readonly Sat[], shortage: Shortage, first: Utxo[], others: Utxo[]): AddedFunds {
  const [all, usual] = [[...first, ...others], selectFunds(shortage, first, others)];
  if (paysSingles([...without(all, usual.utxos), { amountSat: usual.changeSat }], singlesSat)) return usual;
  const singles = new Singles(all);
  for (const amountSat of singlesSat) singles.keep(amountSat);
  const reduced = (utxo: Utxo): Utxo => ({ ...utxo, amountSat: utxo.amountSat - singles.keptSat(utxo) });
  const funds = selectFunds({ ...shortage, needsChange: true }, first.map(reduced), others.map(reduced));
  const utxos = without(all, without(all, funds.utxos));
  return { ...funds, utxos, changeSat: funds.changeSat + sumOf(utxos) - sumOf(funds.utxos) };
}

/**
 * Selects the UTXOs to add to a transaction. Selects none if the existing inputs suffice.
 *
 * Takes UTXOs from `first` in order, and then as few as possible from `others`. Skips any UTXO that costs more to spend
 * than it is worth. Change below the dust limit is normally added to the fee. If the change is the transaction's only
 * output, we instead add UTXOs until the change reaches the dust limit.
 *
 * Throws a `WalletError` with the code `transaction_too_large` or `insufficient_funds` (details: `neededSat`,
 * `availableSat`).
 */
export function selectFunds(shortage: Shortage, first: readonly Utxo[], others: readonly Utxo[]): AddedFunds {
  const chosen: Utxo[] = [];
  let added = NOTHING_ADDED;
  const choose = (utxo: Utxo): void => {
    chosen.push(utxo);
    added = withUtxo(added, utxo);
  };
  const suffices = (utxo?: Utxo): boolean => complete(shortage, utxo ? withUtxo(added, utxo) : added) !== undefined;
  for (const utxo of economicalUtxos(first, shortage.feeratePerKw)) {
    if (suffices()) break;
    choose(utxo);
  }
  const rest = economicalUtxos(others, shortage.feeratePerKw).sort((a, b) => (a.amountSat < b.amountSat ? -1 : 1));
  while (!suffices()) {
    const largest = rest.pop();
    if (largest === undefined) throw insufficientFunds(shortage, [...first, ...others]);
    // For the last input, use the smallest UTXO that suffices, so that large UTXOs remain available.
    choose(suffices(largest) ? (rest.find(suffices) ?? largest) : largest);
  }
  const result = complete(shortage, added);
  if (result === undefined) throw insufficientFunds(shortage, [...first, ...others]);
  relayedWeight(result.weight, shortage.inputs.length + chosen.length);
  return { ...result, utxos: chosen };
}

/** The totals of the wallet UTXOs that a transaction gets. */
interface Added {
  readonly count: number;
  readonly amountSat: Sat;
  readonly weight: number;
}

const NOTHING_ADDED: Added = { count: 0, amountSat: 0n, weight: 0 };

const withUtxo = ({ count, amountSat, weight }: Added, utxo: Pick<Utxo, 'amountSat' | 'isTaproot'>): Added => ({
  count: count + 1,
  amountSat: amountSat + utxo.amountSat,
  weight: weight + inputWeight(utxo),
});

/**
 * Returns the transaction's fee, change and weight with the `added` UTXOs. Returns undefined if those UTXOs are not
 * enough to fund the transaction.
 */
function complete(shortage: Shortage, added: Added): Omit<AddedFunds, 'utxos'> | undefined {
  const { inputs, outputs, sizes = P2WPKH_CHANGE } = shortage;
  const leftSat = sumOf(inputs) + added.amountSat - sumOf(outputs);
  const changeWeight = weightOf(shortage, added, true);
  const changeFeeSat = feeAt(shortage, changeWeight);
  const changeSat = leftSat - changeFeeSat;
  if (changeSat >= sizes.changeDustSat) return { feeSat: changeFeeSat, changeSat, weight: changeWeight };
  const weight = weightOf(shortage, added, false);
  if (outputs.length === 0 || shortage.needsChange || leftSat < feeAt(shortage, weight)) return undefined;
  return { feeSat: leftSat, changeSat: 0n, weight };
}

const feeAt = ({ feeratePerKw, extraFeeSat, minFeeSat }: Shortage, weight: number): Sat =>
  maxOf(feeFor(weight, feeratePerKw) + extraFeeSat, minFeeSat?.(weight) ?? 0n);

function weightOf({ inputs, outputs, sizes = P2WPKH_CHANGE }: Shortage, added: Added, hasChange: boolean): number {
  const lengths = outputs.map(({ script }) => script.length);
  const foreign = inputs.reduce((sum, { weight }) => sum + weight, 0);
  const count = inputs.length + added.count;
  const rest = transactionWeight(count, hasChange ? [...lengths, sizes.changeLength] : lengths) - count * INPUT_WEIGHT;
  return rest + foreign + added.weight;
}

function insufficientFunds(shortage: Shortage, utxos: readonly Utxo[]): WalletError {
  const { inputs, outputs, sizes = P2WPKH_CHANGE } = shortage;
  const needsChange = outputs.length === 0;
  const weight = weightOf(
    shortage,
    (utxos.length > 0 ? utxos : [{ amountSat: 0n }]).reduce(withUtxo, NOTHING_ADDED),
    needsChange,
  );
  const neededSat = sumOf(outputs) + feeAt(shortage, weight) + (needsChange ? sizes.changeDustSat : 0n) - sumOf(inputs);
  const availableSat = sumOf(utxos);
  return new WalletError(
    'insufficient_funds',
    `the fee needs ${formatSat(neededSat)} in confirmed UTXOs, and the wallet has ${formatSat(availableSat)}: deposit more`,
    { neededSat, availableSat, isForFee: true },
  );
}
