import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { AddressBook } from './address-book.ts';
import type { WalletHistory } from './history.ts';
import type { WalletStore } from './store.ts';
import type { BlockMovement, PaidTransaction } from './types.ts';

export interface ReportParts {
  readonly store: WalletStore;
  readonly addresses: AddressBook;
  readonly history: WalletHistory;
  /** Looks up an unconfirmed mutual close by its txid. */
  readonly waitingClose: (txid: DisplayTxid) => PaidTransaction | undefined;
}

/** Read-only queries about the wallet's transactions, for the event log, fee estimates and backups. */
export class WalletReports {
  readonly #parts: ReportParts;

  constructor(parts: ReportParts) {
    this.#parts = parts;
  }

  /** Returns the height of the wallet's earliest confirmed transaction, if any. */
  firstHeight(): number | undefined {
    return this.#parts.store.firstHeight();
  }

  /** Returns the wallet's transactions that confirmed at `height`. */
  movementsAt(height: number): BlockMovement[] {
    const { store, addresses, history } = this.#parts;
    const txids = store.txidsAt(height);
    if (txids.length === 0) return [];
    const { movements } = history.page({ txids, limit: txids.length, offset: 0 });
    return movements.toReversed().map((movement) => ({
      outputs: store.outputsOf(movement.txid).map((output) => ({
        outpoint: `${movement.txid}:${output.outputIndex}`,
        address: addresses.addressOf(addresses.scriptAt(output)),
        amountSat: output.amountSat,
      })),
      ...movement,
    }));
  }

  /**
   * Returns the amount of an unconfirmed transaction. Normally this is what the transaction pays to others. For a
   * mutual close or a payment to ourselves, it is what the transaction pays to this wallet. Returns 0 for an unknown
   * transaction.
   */
  amountOf(txid: DisplayTxid): Sat {
    const { store, addresses, waitingClose } = this.#parts;
    const close = waitingClose(txid)?.transaction;
    const waiting = store.unconfirmedOwn();
    const { outs = [] } = close ?? waiting.find((each) => each.getId() === txid) ?? {};
    const paidSat = (isOurs: boolean): Sat =>
      sumOf(outs.filter(({ script }) => (addresses.pathOf(script) !== undefined) === isOurs).map(({ value }) => value));
    const toOthersSat = paidSat(false);
    return close === undefined && toOthersSat > 0n ? toOthersSat : paidSat(true);
  }
}
