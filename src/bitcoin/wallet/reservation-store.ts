import type { Database } from '../../common/storage/database.ts';
import type { Outpoint } from './records.ts';

/** Stores which UTXOs are reserved for transactions under construction. Callers decide what to reserve. */
export class ReservationStore {
  readonly #database: Database;

  /** The tables must already exist. `WalletStore` creates them. */
  constructor(database: Database) {
    this.#database = database;
  }

  /** `changeIndex` is the index of the change address that the transaction uses. */
  reserve({ txid, outputIndex }: Outpoint, reference: string, changeIndex: number | undefined): void {
    this.#database.run(
      'INSERT INTO wallet_reservations (txid, output_index, reference, change_index) VALUES (?, ?, ?, ?)',
      txid,
      outputIndex,
      reference,
      changeIndex,
    );
  }

  /** Frees one output, regardless of which reservation holds it. */
  unreserve({ txid, outputIndex }: Outpoint): void {
    this.#database.run('DELETE FROM wallet_reservations WHERE txid = ? AND output_index = ?', txid, outputIndex);
  }

  /**
   * Frees the UTXOs reserved under `reference`.
   *
   * Also rewinds the next change index, so that the reservation's change address is given out again if nothing else
   * uses it. Otherwise, abandoned transactions would leave a gap of unused addresses, and a restore from the seed could
   * miss the funds beyond that gap.
   */
  release(reference: string): void {
    this.#database.run('DELETE FROM wallet_reservations WHERE reference = ?', reference);
    this.#database.run(
      `UPDATE wallet_state SET next_change = MAX(
         COALESCE((SELECT MAX(address_index) + 1 FROM wallet_outputs WHERE chain = 1), 0),
         COALESCE((SELECT MAX(change_index) + 1 FROM wallet_reservations), 0),
         COALESCE(payout_index + 1, 0))`,
    );
  }

  references(): string[] {
    return this.#database
      .all<{ reference: string }>('SELECT DISTINCT reference FROM wallet_reservations ORDER BY reference')
      .map(({ reference }) => reference);
  }
}
