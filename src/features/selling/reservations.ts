import { encodeJson } from '../../../protocols/json.ts';
import type { OpeningFeeParams } from '../../../protocols/lsps/lsps2.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import { checkedJsonRows, crcOf } from '../../common/storage/checksum.ts';
import { u64, type Database } from '../../common/storage/database.ts';
import type { Counts } from './sale-store.ts';

/** A payment to this short channel id buys a channel on these terms. A reservation binds no capital. */
export interface Reservation {
  readonly shortChannelId: bigint;
  readonly buyer: NodeId;
  readonly params: OpeningFeeParams;
  /** Undefined if the payer chooses the amount, and pays in one part. */
  readonly paymentMsat: Msat | undefined;
  readonly cltvExpiryDelta: number;
  readonly expiresAtMs: number;
}

export const reservationRows = checkedJsonRows<Reservation>('jit_reservations', 'scid_u64', 'reservation');

/** Keeps the reservations, which are written with their turn. */
export class Reservations {
  readonly #database: Database;
  readonly #added: Reservation[] = [];
  #expiredByMs: number | undefined;

  constructor(database: Database) {
    this.#database = database;
  }

  get(shortChannelId: bigint, nowMs: number): Reservation | undefined {
    const sql = `SELECT ${reservationRows.columns} FROM jit_reservations WHERE scid_u64 = ? AND expires_ms > ?`;
    return reservationRows.ifSound(this.#database, this.#database.get(sql, u64(shortChannelId), nowMs));
  }

  counts(buyer: NodeId): Counts {
    const sql =
      'SELECT COUNT(*) AS own, (SELECT COUNT(*) FROM jit_reservations) AS "all" FROM jit_reservations WHERE buyer = ?';
    const { own = 0, all = 0 } = this.#database.get<Counts>(sql, buyer) ?? {};
    return { own: own + this.#added.filter((each) => each.buyer === buyer).length, all: all + this.#added.length };
  }

  add(reservation: Reservation): void {
    this.#added.push(reservation);
  }

  deleteExpired(nowMs: number): void {
    this.#expiredByMs = nowMs;
  }

  hasExpired(nowMs: number): boolean {
    return this.#database.get('SELECT buyer FROM jit_reservations WHERE expires_ms <= ? LIMIT 1', nowMs) !== undefined;
  }

  persist(): void {
    if (this.#expiredByMs !== undefined)
      this.#database.run('DELETE FROM jit_reservations WHERE expires_ms <= ?', this.#expiredByMs);
    for (const each of this.#added) {
      const text = encodeJson(each);
      const row = [u64(each.shortChannelId), each.buyer, each.expiresAtMs, text, crcOf(text)];
      this.#database.run(
        'INSERT INTO jit_reservations (scid_u64, buyer, expires_ms, reservation, checksum) VALUES (?, ?, ?, ?, ?)',
        ...row,
      );
    }
    this.reset();
  }

  reset(): void {
    this.#added.length = 0;
    this.#expiredByMs = undefined;
  }
}
