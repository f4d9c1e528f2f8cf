import type { Transaction } from 'bitcoinjs-lib';
import { hexOf } from '../../../protocols/hex.ts';
import { maxOf, sumOf as total, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { feerateProblem } from '../../common/feerates.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import type { AddressBook, AddressType } from './address-book.ts';
import type { CoinControl } from './coin-control.ts';
import {
  dustLimit,
  feeFor,
  maxInputs,
  netSat,
  P2TR_CHANGE,
  P2WPKH_CHANGE,
  spendingWeight,
  transactionWeight,
  selectAll,
  selectExactly,
  selectUtxos,
  sumOf,
  economicalUtxos,
  type Payment,
  type Selection,
  type Sizes,
} from './coin-selection.ts';
import { selectMerge, withSendable } from './consolidation.ts';
import { WalletError } from './errors.ts';
import { reserveUtxos, reserveError } from './fee-reserve.ts';
import type { Utxo } from './records.ts';
import type { ReservationStore } from './reservation-store.ts';
import type { ReserveRule } from './reserve-rule.ts';
import { paysSingles } from './singles.ts';
import type { WalletStore } from './store.ts';
import { buildTransaction } from './transaction-builder.ts';
import type { FundedTransaction, FundingRequest, Merge, MergeRequest, UtxoChoice } from './types.ts';
import type { UnconfirmedChangeRule } from './unconfirmed-change-rule.ts';
import { without, type UtxoSet } from './utxo-set.ts';

export interface SpenderOptions {
  readonly store: WalletStore;
  readonly reservations: ReservationStore;
  readonly utxos: UtxoSet;
  readonly addresses: AddressBook;
  readonly signer: OnchainSigner;
  readonly reserve: ReserveRule;
  readonly children: UnconfirmedChangeRule;
  readonly control: CoinControl;
  /** The type of the change outputs (default: P2WPKH). */
  readonly changeType?: () => AddressType;
  readonly minInputWeight?: number;
}

/** Change that makes up the fee reserve is at least this, since a splice leaves out change below the peer's dust limit. */
const MIN_KEPT_SAT = 1_000n;

/** Builds on-chain payments and channel funding transactions. It runs within the caller's database transaction. */
export class Spender {
  readonly #options: SpenderOptions;

  constructor(options: SpenderOptions) {
    this.#options = options;
  }

  get sizes(): Sizes {
    const { changeType, minInputWeight = 0 } = this.#options;
    return { ...(changeType?.() === 'p2tr' ? P2TR_CHANGE : P2WPKH_CHANGE), minInputWeight };
  }

  fund(request: FundingRequest): FundedTransaction {
    return this.#noted(request, this.#fund(request));
  }

  sendAll(script: Uint8Array, request: Omit<FundingRequest, 'outputs'>): FundedTransaction {
    return this.#noted(request, this.#sendAll(script, request));
  }

  #noted({ choice }: Pick<FundingRequest, 'choice'>, funded: FundedTransaction): FundedTransaction {
    if (choice?.isByOwner === true) this.#options.control.setChosen(funded.txid);
    return funded;
  }

  #fund({ outputs, feeratePerKw, needsChange = false, reference, choice }: FundingRequest): FundedTransaction {
    if (outputs.length === 0) throw new WalletError('invalid_amount', 'expected at least one output');
    this.#check(outputs, feeratePerKw, reference);
    const scripts = outputs.map(({ script }) => script);
    const selection = this.#namingSendable(scripts, feeratePerKw, () => {
      if (choice)
        return selectExactly(this.#chosen(choice, needsChange), outputs, feeratePerKw, needsChange, this.sizes);
      const usual = this.#keepingSingles(outputs, feeratePerKw, needsChange);
      return needsChange && usual.changeSat === 0n
        ? this.#withChange(outputs, feeratePerKw, this.sizes.changeDustSat, true)
        : usual;
    });
    const spareSat = this.#spareSat(outputs, selection, feeratePerKw);
    const { amountsSat, feeSat } = this.#reserveUtxos(scripts, selection, feeratePerKw, needsChange ? 1 : 0);
    // Splitting the change into several outputs costs an extra `feeSat`. Keep a single change output if that cost would
    // cut into the wallet's fee reserve, or if the change is too small to split.
    if (spareSat < feeSat || selection.changeSat < 2n * feeSat + total(amountsSat))
      return this.#complete(outputs, selection, reference);
    const paid = { ...selection, feeSat: selection.feeSat + feeSat, changeSat: selection.changeSat - feeSat };
    return this.#complete(outputs, paid, reference, amountsSat);
  }

  #sendAll(script: Uint8Array, request: Omit<FundingRequest, 'outputs'>): FundedTransaction {
    const { feeratePerKw, reference, choice, needsChange = false } = request;
    this.#check([], feeratePerKw, reference);
    // Without a choice, this transaction spends all confirmed UTXOs, so the whole fee reserve must come back as change.
    const reserveSat = this.#options.reserve.neededSat();
    const keptSat = reserveSat === 0n && !needsChange ? 0n : maxOf(reserveSat, this.sizes.changeDustSat);
    const selection = choice
      ? this.#allChosen(this.#chosen(choice, needsChange), script, feeratePerKw, needsChange)
      : this.#namingSendable([script], feeratePerKw, () =>
          this.#selectAll(this.#options.utxos.spendable(), script, feeratePerKw, keptSat),
        );
    const amountSat = sumOf(selection.utxos) - selection.feeSat - selection.changeSat;
    const { amountsSat, feeSat } = this.#reserveUtxos([script], selection, feeratePerKw);
    if (amountSat - feeSat < dustLimit(script)) return this.#complete([{ script, amountSat }], selection, reference);
    const paid = { ...selection, feeSat: selection.feeSat + feeSat };
    return this.#complete([{ script, amountSat: amountSat - feeSat }], paid, reference, amountsSat);
  }

  merge(request: MergeRequest): Merge {
    this.#check([], request.feeratePerKw, request.reference);
    const { utxos, reserve } = this.#options;
    const selection = selectMerge(utxos.spendable(), request, reserve.neededSat(), reserve.singlesSat(), this.sizes);
    return { ...this.#complete([], selection, request.reference), numLeft: selection.numLeft };
  }

  #chosen({ utxos }: UtxoChoice, isZeroConf: boolean): Utxo[] {
    const { control, children } = this.#options;
    return control.spendable(utxos, children.spendableChange(isZeroConf));
  }

  /** Sends all of `utxos` to `script`, but keeps as change what the other UTXOs lack of the fee reserve. */
  #allChosen(utxos: readonly Utxo[], script: Uint8Array, feeratePerKw: number, needsChange: boolean): Selection {
    const { reserve } = this.#options;
    const reserveSat = reserve.neededSat();
    const missingSat = (changeSat: Sat): Sat => reserveSat - reserve.leftSat({ utxos, changeSat, feeratePerKw });
    // Change counts less the fee for spending it, and a zero-fee channel needs its part of the reserve in one UTXO.
    const firstSat = maxOf(missingSat(0n), MIN_KEPT_SAT);
    const tries = [needsChange ? firstSat : 0n, firstSat, firstSat + missingSat(firstSat), reserveSat + MIN_KEPT_SAT];
    const changeSat = tries.find((each) => missingSat(each) <= 0n);
    // This throws if the UTXOs cannot even pay the fee.
    selectExactly(utxos, [{ script, amountSat: dustLimit(script) }], feeratePerKw, false, this.sizes);
    const lengths = changeSat === 0n ? [script.length] : [script.length, this.sizes.changeLength];
    const feeSat = feeFor(spendingWeight(utxos, lengths, this.sizes), feeratePerKw);
    if (changeSat === undefined || sumOf(utxos) < feeSat + changeSat + dustLimit(script))
      throw reserveError(reserveSat, 0n);
    return { utxos, feeSat, changeSat };
  }

  /**
   * Runs the coin selection `select`. If the transaction is too large, the error says how much can be sent in one
   * transaction.
   */
  #namingSendable(scripts: readonly Uint8Array[], feeratePerKw: number, select: () => Selection): Selection {
    try {
      return select();
    } catch (error) {
      if (!(error instanceof WalletError)) throw error;
      const { utxos, reserve } = this.#options;
      if (error.code !== 'transaction_too_large') throw error;
      throw withSendable(error, utxos.spendable(), scripts, feeratePerKw, reserve.neededSat(), this.sizes);
    }
  }

  #selectAll(utxos: Parameters<typeof selectAll>[0], script: Uint8Array, feerate: number, keptSat: Sat): Selection {
    try {
      return selectAll(utxos, script, feerate, keptSat, this.sizes);
    } catch (error) {
      if (keptSat === 0n || !(error instanceof WalletError) || error.code !== 'insufficient_funds') throw error;
      // Retry while ignoring the fee reserve, to find out which error to report. If the retry also throws, the wallet
      // simply lacks funds. If the retry succeeds, only the fee reserve blocks the payment.
      selectAll(utxos, script, feerate, 0n, this.sizes);
      throw reserveError(this.#options.reserve.neededSat(), 0n);
    }
  }

  #check(outputs: readonly Payment[], feeratePerKw: number, reference: string): void {
    checkFeerate(feeratePerKw);
    for (const { script, amountSat } of outputs) {
      const limit = dustLimit(script);
      if (amountSat < limit)
        throw new WalletError(
          'dust_output',
          `${formatSat(amountSat)} is below the dust limit: expected at least ${formatSat(limit)}`,
          {
            amountSat,
            limit,
          },
        );
    }
    if (this.#options.reservations.references().includes(reference)) {
      throw new WalletError('reservation_exists', `UTXOs are already reserved under '${reference}'`, { reference });
    }
  }

  /**
   * Selects UTXOs for a payment. If possible, leaves enough confirmed UTXOs unspent to cover the wallet's fee reserve.
   * If that is impossible, the reserved funds end up in the payment's change output, and cannot pay for a fee bump
   * until the payment confirms.
   */
  #sparingReserve(outputs: readonly Payment[], feeratePerKw: number, isZeroConf: boolean): Selection {
    const confirmed = this.#options.utxos.spendable();
    const { reserve } = this.#options;
    const usual = this.#select(confirmed, outputs, feeratePerKw, isZeroConf);
    const left = without(confirmed, usual.utxos);
    if (reserve.worthSat(left, reserve.singlesSat()) >= reserve.neededSat()) return usual;
    try {
      return this.#select(without(confirmed, reserve.keptUtxos()), outputs, feeratePerKw, isZeroConf);
    } catch (error) {
      if (error instanceof WalletError) return usual;
      throw error;
    }
  }

  /**
   * Selects UTXOs for a payment, while preserving the wallet's fee reserve for zero-fee channels. After the payment,
   * the amount reserved for each such channel must still be available in a single UTXO. If the usual selection breaks
   * this rule, we select again, and require a change output large enough for all of the reserved amounts.
   */
  #keepingSingles(outputs: readonly Payment[], feeratePerKw: number, isZeroConf: boolean): Selection {
    const usual = this.#sparingReserve(outputs, feeratePerKw, isZeroConf);
    const singlesSat = this.#options.reserve.singlesSat();
    if (paysSingles([...this.#untouched(usual), { amountSat: usual.changeSat }], singlesSat)) return usual;
    try {
      return this.#withChange(outputs, feeratePerKw, total(singlesSat), isZeroConf);
    } catch (error) {
      if (error instanceof WalletError) return usual;
      throw error;
    }
  }

  /**
   * Selects enough UTXOs to pay `outputs` and leave at least `minSat` of change. To guarantee the change, we pass it to
   * coin selection as an extra payment.
   */
  #withChange(outputs: readonly Payment[], feeratePerKw: number, minSat: Sat, isZeroConf: boolean): Selection {
    const change = { script: new Uint8Array(this.sizes.changeLength), amountSat: minSat };
    const { utxos } = this.#sparingReserve([...outputs, change], feeratePerKw, isZeroConf);
    const lengths = outputs.map(({ script }) => script.length);
    const leftSat = netSat(utxos, lengths, feeratePerKw, this.sizes);
    return { utxos, feeSat: sumOf(utxos) - leftSat, changeSat: leftSat - sumOf(outputs) };
  }

  #select(
    confirmed: readonly Utxo[],
    outputs: readonly Payment[],
    feeratePerKw: number,
    isZeroConf: boolean,
  ): Selection {
    try {
      return selectUtxos(confirmed, outputs, feeratePerKw, this.sizes);
    } catch (error) {
      if (!(error instanceof WalletError) || error.code !== 'insufficient_funds') throw error;
      return selectUtxos(
        [...confirmed, ...this.#options.children.spendableChange(isZeroConf)],
        outputs,
        feeratePerKw,
        this.sizes,
      );
    }
  }

  /**
   * Returns how much the wallet would have in excess of its fee reserve after spending `selection`. If the wallet would
   * fall short of the reserve, throws a `WalletError` with the code `fee_reserve`.
   */
  #spareSat(outputs: readonly Payment[], selection: Selection, feeratePerKw: number): Sat {
    const { utxos, reserve } = this.#options;
    const reserveSat = reserve.neededSat();
    const spareSat = reserve.leftSat({ ...selection, feeratePerKw }) - reserveSat;
    if (spareSat >= 0n) return spareSat;
    const lengths = outputs.map(({ script }) => script.length);
    const isWithChange = selection.utxos.some(({ blockHeight }) => blockHeight === undefined);
    const countsChange = !isWithChange || reserve.leftSat({ ...selection, feeratePerKw: 0 }) - reserveSat === spareSat;
    // Compute how much the user could send instead, for the error message. The new transaction's change normally counts
    // toward the wallet's fee reserve. The change does not count if the transaction has an unconfirmed parent with a
    // lower feerate. In that case, compute the amount from the confirmed UTXOs alone.
    const sendableSat = countsChange
      ? sumOf(outputs) + spareSat
      : netSat(economicalUtxos(utxos.spendable(), feeratePerKw, this.sizes), lengths, feeratePerKw, this.sizes) -
        reserveSat;
    throw reserveError(reserveSat, maxOf(sendableSat, 0n), sumOf(outputs) + selection.feeSat);
  }

  /** Returns the UTXOs, confirmed or not, that a selection does not spend. */
  #untouched(selection: Selection): Utxo[] {
    const { utxos } = this.#options;
    return without([...utxos.confirmed(), ...utxos.ownChange()], selection.utxos);
  }

  /**
   * Plans how to split the change, so that the fee reserve is spread over several UTXOs. Returns the amounts of the
   * extra outputs, and the fee for adding those outputs.
   */
  #reserveUtxos(scripts: readonly Uint8Array[], selection: Selection, feeratePerKw: number, minCount = 0) {
    const { reserve } = this.#options;
    const untouched = this.#untouched(selection);
    const amountsSat = reserveUtxos(reserve.neededSat(), selection.changeSat, untouched, minCount);
    const before = [...scripts.map(({ length }) => length), this.sizes.changeLength];
    const after = [...before, ...amountsSat.map(() => this.sizes.changeLength)];
    const count = selection.utxos.length;
    const feeSat = feeFor(transactionWeight(count, after) - transactionWeight(count, before), feeratePerKw);
    const cut = [...amountsSat, selection.changeSat - feeSat - total(amountsSat)].map((amountSat) => ({ amountSat }));
    const isPossible = count <= maxInputs(after) && paysSingles([...untouched, ...cut], reserve.singlesSat());
    return isPossible ? { amountsSat, feeSat } : { amountsSat: [], feeSat: 0n };
  }

  /**
   * Builds and signs the transaction, and reserves its inputs. For each amount in `reserveSat`, we create an extra
   * wallet output and deduct the amount from the change. These outputs become UTXOs for the wallet's fee reserve.
   */
  #complete(
    payments: readonly Payment[],
    selection: Selection,
    reference: string,
    reserveSat: readonly Sat[] = [],
  ): FundedTransaction {
    const { addresses, store, reservations, signer, changeType } = this.#options;
    const { utxos, feeSat } = selection;
    const changeSat = selection.changeSat - total(reserveSat);
    const own = (changeSat === 0n ? [] : [changeSat, ...reserveSat]).map((amountSat) => ({
      amountSat,
      ...addresses.next(1, changeType?.()),
    }));
    const outputs = [...payments, ...own];
    const spendable = utxos.map((utxo) => ({ ...utxo, script: addresses.scriptAt(utxo) }));
    const transaction = buildTransaction(spendable, outputs, store.tip().height ?? 0, signer);
    for (const utxo of utxos) reservations.reserve(utxo, reference, own.at(-1)?.index);
    const places = placesOf(outputs, transaction);
    return {
      transaction,
      txid: transaction.getId(),
      outputIndexes: places.slice(0, payments.length),
      feeSat,
      changeSat,
      changeIndex: places[payments.length],
      reference,
    };
  }
}

/** Throws a `WalletError` with the code `invalid_feerate` if the feerate is not valid. */
export function checkFeerate(feeratePerKw: number): void {
  const problem = feerateProblem(feeratePerKw);
  if (problem !== undefined) throw new WalletError('invalid_feerate', problem, { feeratePerKw });
}

/** Returns the index of each payment's output in `transaction`. Identical payments get distinct indexes. */
function placesOf(payments: readonly Payment[], transaction: Transaction): number[] {
  const keyOf = (script: Uint8Array, amountSat: Sat): string => `${hexOf(script)} ${amountSat}`;
  const places = Map.groupBy([...transaction.outs.entries()].reverse(), ([, { script, value }]) =>
    keyOf(script, value),
  );
  return payments.map(({ script, amountSat }) => places.get(keyOf(script, amountSat))?.pop()?.[0] ?? -1);
}
