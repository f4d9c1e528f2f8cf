import type { Database } from '../../common/storage/database.ts';
import type { Outpoint } from './records.ts';
import { chainColumn } from './wallet-rows.ts';

const AFTER_PAID = 'COALESCE((SELECT MAX(address_index) + 1 FROM wallet_outputs WHERE chain = ?), 0)';
const AFTER_RESERVED = 'COALESCE((SELECT MAX(change_index) + 1 FROM wallet_reservations), 0)';

/** Stores which UTXOs are reserved for transactions under construction. Callers decide what to reserve. */
export class ReservationStore {
  readonly #database: Database;

  /** The database must already contain the wallet's tables, which `WalletStore` creates. */
  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Reserves a UTXO for a transaction under construction. `reference` names the reservation, and `changeIndex` is the
   * index of that transaction's change address.
   */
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
   * Also rewinds the index of the next change address, so that the reservation's change address can be reused if
   * nothing else needs it. Without the rewind, abandoned transactions would leave a gap of unused addresses. A restore
   * from the seed could then miss the funds beyond that gap.
   */
  release(reference: string): void {
    this.#database.run('DELETE FROM wallet_reservations WHERE reference = ?', reference);
    // A reservation does not say to which account its index belongs, so it holds both back, and must raise neither.
    this.#database.run(
      `UPDATE wallet_state SET
         next_change = MIN(next_change, MAX(${AFTER_PAID}, ${AFTER_RESERVED}, COALESCE(payout_index + 1, 0))),
         next_change_taproot = MIN(next_change_taproot, MAX(${AFTER_PAID}, ${AFTER_RESERVED}))`,
      chainColumn({ chain: 1 }),
      chainColumn({ chain: 1, isTaproot: true }),
    );
  }

  references(): string[] {
    return this.#database
      .all<{ reference: string }>('SELECT DISTINCT reference FROM wallet_reservations ORDER BY reference')
      .map(({ reference }) => reference);
  }
}
