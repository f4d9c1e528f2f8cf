import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { Sat } from '../../protocols/units.ts';
import { feerateProblem } from '../feerates.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import type { AddressBook } from './address-book.ts';
import {
  CHANGE_DUST_SAT,
  dustLimit,
  selectAll,
  selectCoins,
  sumOf,
  type Payment,
  type Selection,
} from './coin-selection.ts';
import type { Coins } from './coins.ts';
import { WalletError } from './errors.ts';
import { reserveError } from './fee-reserve.ts';
import { selectMerge, withSendable } from './many-coins.ts';
import type { ReservationStore } from './reservation-store.ts';
import type { WalletStore } from './store.ts';
import { buildTransaction } from './transaction-builder.ts';
import type { FundedTransaction, FundingRequest, Merge, MergeRequest } from './types.ts';

export interface SpenderOptions {
  readonly store: WalletStore;
  readonly reservations: ReservationStore;
  readonly coins: Coins;
  readonly addresses: AddressBook;
  readonly signer: OnchainSigner;
  readonly reserveSat: () => Sat;
}

/** Makes the payments of users and the fundings of channels. It runs within the caller's database transaction. */
export class Spender {
  readonly #options: SpenderOptions;

  constructor(options: SpenderOptions) {
    this.#options = options;
  }

  fund({ outputs, feeratePerKw, reference }: FundingRequest): FundedTransaction {
    if (outputs.length === 0) throw new WalletError('invalid_amount', 'expected at least one output');
    this.#check(outputs, feeratePerKw, reference);
    const scripts = outputs.map(({ script }) => script);
    const selection = this.#namingSendable(scripts, feeratePerKw, () => this.#select(outputs, feeratePerKw));
    this.#checkReserve(outputs, selection);
    return this.#complete(outputs, selection, reference);
  }

  sendAll(script: Uint8Array, { feeratePerKw, reference }: Omit<FundingRequest, 'outputs'>): FundedTransaction {
    this.#check([], feeratePerKw, reference);
    const { coins, reserveSat } = this.#options;
    const confirmed = coins.confirmed();
    const missingSat = reserveSat() - sumOf(coins.ownChange());
    const keptSat = missingSat <= 0n ? 0n : missingSat < CHANGE_DUST_SAT ? CHANGE_DUST_SAT : missingSat;
    const selection = this.#namingSendable([script], feeratePerKw, () =>
      this.#selectAll(confirmed, script, feeratePerKw, keptSat),
    );
    const amountSat = sumOf(selection.coins) - selection.feeSat - selection.changeSat;
    return this.#complete([{ script, amountSat }], selection, reference);
  }

  merge(request: MergeRequest): Merge {
    this.#check([], request.feeratePerKw, request.reference);
    const { coins, reserveSat } = this.#options;
    const selection = selectMerge(coins.confirmed(), request, reserveSat());
    return { ...this.#complete([], selection, request.reference), numLeft: selection.numLeft };
  }

  /** Runs a selection. If it needs too many coins, its error names an amount that would go. */
  #namingSendable(scripts: readonly Uint8Array[], feeratePerKw: number, select: () => Selection): Selection {
    try {
      return select();
    } catch (error) {
      if (!(error instanceof WalletError) || error.code !== 'transaction_too_large') throw error;
      const { coins, reserveSat } = this.#options;
      throw withSendable(error, coins.confirmed(), scripts, feeratePerKw, reserveSat() - sumOf(coins.ownChange()));
    }
  }

  #selectAll(coins: Parameters<typeof selectAll>[0], script: Uint8Array, feerate: number, keptSat: Sat): Selection {
    try {
      return selectAll(coins, script, feerate, keptSat);
    } catch (error) {
      if (keptSat === 0n || !(error instanceof WalletError) || error.code !== 'insufficient_funds') throw error;
      // This throws if the coins do not suffice even without the reserve. If they do, the reserve is the reason.
      selectAll(coins, script, feerate, 0n);
      throw reserveError(this.#options.reserveSat(), 0n);
    }
  }

  #check(outputs: readonly Payment[], feeratePerKw: number, reference: string): void {
    checkFeerate(feeratePerKw);
    for (const { script, amountSat } of outputs) {
      const limit = dustLimit(script);
      if (amountSat < limit)
        throw new WalletError(
          'dust_output',
          `${amountSat} sat are too little for an output: expected at least ${limit} sat`,
          {
            amountSat,
            limit,
          },
        );
    }
    if (this.#options.reservations.references().includes(reference)) {
      throw new WalletError('reservation_exists', `coins are reserved under '${reference}' already`, { reference });
    }
  }

  #select(outputs: readonly Payment[], feeratePerKw: number): Selection {
    const { coins } = this.#options;
    try {
      return selectCoins(coins.confirmed(), outputs, feeratePerKw);
    } catch (error) {
      if (!(error instanceof WalletError) || error.code !== 'insufficient_funds') throw error;
      return selectCoins([...coins.confirmed(), ...coins.ownChange()], outputs, feeratePerKw);
    }
  }

  /** Counts the change as part of the reserve, although it cannot pay fees before a block holds it. */
  #checkReserve(outputs: readonly Payment[], { coins, changeSat }: Selection): void {
    const reserveSat = this.#options.reserveSat();
    const haveSat = sumOf(this.#options.coins.confirmed()) + sumOf(this.#options.coins.ownChange());
    const leftSat = haveSat - sumOf(coins) + changeSat;
    if (leftSat >= reserveSat) return;
    const sendableSat = sumOf(outputs) - (reserveSat - leftSat);
    throw reserveError(reserveSat, sendableSat > 0n ? sendableSat : 0n);
  }

  #complete(payments: readonly Payment[], selection: Selection, reference: string): FundedTransaction {
    const { addresses, store, reservations, signer } = this.#options;
    const { coins, feeSat, changeSat } = selection;
    const change = changeSat === 0n ? undefined : addresses.next(1);
    const outputs = change === undefined ? payments : [...payments, { script: change.script, amountSat: changeSat }];
    const spendable = coins.map((coin) => ({ ...coin, script: addresses.scriptAt(coin) }));
    const transaction = buildTransaction(spendable, outputs, store.tip().height ?? 0, signer);
    for (const coin of coins) reservations.reserve(coin, reference, change?.index);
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

/** Throws `WalletError` `invalid_feerate`. */
export function checkFeerate(feeratePerKw: number): void {
  const problem = feerateProblem(feeratePerKw);
  if (problem !== undefined) throw new WalletError('invalid_feerate', problem, { feeratePerKw });
}

/** Returns the index of each payment's output. Equal payments get different ones. */
function placesOf(payments: readonly Payment[], transaction: Transaction): number[] {
  const taken = new Set<number>();
  return payments.map(({ script, amountSat }) => {
    const place = transaction.outs.findIndex(
      (output, index) => !taken.has(index) && output.value === amountSat && equals(output.script, script),
    );
    taken.add(place);
    return place;
  });
}
