import { equals } from 'uint8arrays/equals';
import { hexOf } from '../../../protocols/hex.ts';
import type { Sat } from '../../../protocols/units.ts';
import { reportDamage } from '../../common/storage/damaged-rows.ts';
import { atomically, type Database } from '../../common/storage/database.ts';
import type { ChainEvent } from '../chain/chain.ts';
import type { Descriptor } from './descriptor.ts';

export interface ColdWallet {
  readonly descriptor: Descriptor;
  /** The number of addresses that the cold wallet scans beyond the last address that received a payment. */
  readonly gapLimit: number;
  /** The addresses below this index were in use before the node knew the descriptor. */
  readonly firstIndex: number;
}

/** Tells whether the node has run with this descriptor before. */
export const wasColdStorage = (database: Database, descriptor: Descriptor): boolean =>
  database.get('SELECT 1 FROM wallet_cold_addresses WHERE descriptor = ?', hexOf(descriptor.scriptAt(0))) !== undefined;

/**
 * Gives out cold storage addresses within the cold wallet's gap limit, and records confirmed payments to these
 * addresses. If the descriptor changes, we keep watching the old descriptor's addresses. We need the old addresses for
 * accounting, and a watchtower may still pay to one of them.
 */
export class ColdAddresses {
  readonly #database: Database;
  readonly #wallet: ColdWallet | undefined;
  /**
   * The descriptor's first script, in hex. We use this script as the descriptor's id, because it is the same for every
   * way of writing the descriptor.
   */
  readonly #id: string;
  readonly #hasAddresses: boolean;
  /** The scripts that were derived, by index. */
  readonly #scripts = new Map<number, Uint8Array>();

  constructor(database: Database, wallet: ColdWallet | undefined) {
    this.#database = database;
    this.#wallet = wallet;
    this.#id = wallet === undefined ? '' : hexOf(wallet.descriptor.scriptAt(0));
    if (wallet !== undefined) atomically(database, () => this.#watchGap());
    this.#hasAddresses = database.get('SELECT 1 FROM wallet_cold_addresses') !== undefined;
  }

  get isSet(): boolean {
    return this.#wallet !== undefined;
  }

  /**
   * Returns the cold storage script assigned to `purpose`, or undefined if no cold storage is configured. `purpose`
   * names what the script is for, such as a channel.
   *
   * Calls with the same `purpose` return the same script until a payment to that script confirms, so retries and RBF
   * attempts do not use up addresses. Once the gap limit is reached, every new `purpose` gets the last address within
   * the limit.
   */
  scriptFor(purpose: string): Uint8Array | undefined {
    const database = this.#database;
    const kept = database.get<{ address_index: number }>(
      `SELECT address_index FROM wallet_cold_purposes JOIN wallet_cold_addresses USING (script)
       WHERE purpose = ? AND descriptor = ? AND script NOT IN (SELECT script FROM wallet_cold_outputs)`,
      purpose,
      this.#id,
    );
    if (kept !== undefined && kept.address_index >= 0) return this.#scriptAt(kept.address_index);
    const { script } = this.next() ?? {};
    if (script === undefined) return undefined;
    atomically(database, () => {
      database.run('UPDATE wallet_cold_addresses SET is_given = 1 WHERE script = ?', script);
      database.run('INSERT OR REPLACE INTO wallet_cold_purposes (purpose, script) VALUES (?, ?)', purpose, script);
    });
    return script;
  }

  /** Returns the address that `scriptFor` would assign next. */
  next(): { readonly index: number; readonly script: Uint8Array } | undefined {
    if (this.#wallet === undefined) return undefined;
    const lastPaid = this.#lastPaid();
    const index = Math.min(Math.max(lastPaid, this.#last('is_given = 1')) + 1, lastPaid + this.#wallet.gapLimit);
    const script = this.#scriptAt(index);
    return script && { index, script };
  }

  /** Derives a script that is to be paid from the descriptor, since funds sent to a damaged script would be lost. */
  #scriptAt(index: number): Uint8Array | undefined {
    const script = this.#scripts.get(index) ?? this.#wallet?.descriptor.scriptAt(index);
    if (script === undefined) return undefined;
    this.#scripts.set(index, script);
    const sql = 'SELECT 1 FROM wallet_cold_addresses WHERE script = ? AND descriptor = ? AND address_index = ?';
    if (this.#database.get(sql, script, this.#id, index) !== undefined) return script;
    reportDamage(this.#database, ['wallet_cold_addresses', index], 'it does not match the descriptor', true);
    this.#database.run('INSERT OR REPLACE INTO wallet_cold_addresses VALUES (?, ?, ?, 1)', script, this.#id, index);
    return script;
  }

  /** Returns whether the script is one of the current descriptor's, within the gap limit. */
  owns(script: Uint8Array): boolean {
    const sql = 'SELECT address_index FROM wallet_cold_addresses WHERE script = ? AND descriptor = ?';
    const index = this.#database.get<{ address_index: number }>(sql, script, this.#id)?.address_index ?? -1;
    return index >= 0 && equals(this.#scriptAt(index) ?? new Uint8Array(), script);
  }

  wasGiven(script: Uint8Array): boolean {
    const sql = 'SELECT 1 FROM wallet_cold_addresses WHERE script = ? AND is_given = 1';
    return this.#database.get(sql, script) !== undefined;
  }

  /**
   * Returns the total amount that our cold storage addresses have received in confirmed payments. Counts only the
   * addresses that this node gave out.
   */
  receivedSat(): Sat {
    const sql = `SELECT SUM(amount_sat) AS received_sat FROM wallet_cold_outputs JOIN wallet_cold_addresses USING (script)
      WHERE is_given = 1 AND amount_sat > 0`;
    return this.#database.get<{ received_sat: Sat | null }>(sql)?.received_sat ?? 0n;
  }

  watched(): Uint8Array[] {
    if (!this.#hasAddresses) return [];
    const rows = this.#database.all<{ script: Uint8Array }>('SELECT script FROM wallet_cold_addresses');
    return rows.map(({ script }) => script);
  }

  /** Applies a chain event within the caller's database transaction. It is safe to apply the same block twice. */
  handle(event: ChainEvent): void {
    if (!this.#hasAddresses) return;
    if (event.type === 'blockDisconnected') {
      this.#database.run('DELETE FROM wallet_cold_outputs WHERE block_height >= ?', event.block.height);
      return;
    }
    const { transactions, height } = event.block;
    // Scan the block again whenever a payment extends the watched range, since the block may also pay to the newly
    // watched addresses.
    do {
      const watched = new Set(this.watched().map(hexOf));
      for (const transaction of transactions) {
        for (const [index, { script, value }] of transaction.outs.entries()) {
          if (!watched.has(hexOf(script))) continue;
          const sql = `INSERT OR REPLACE INTO wallet_cold_outputs (txid, output_index, script, amount_sat, block_height)
            VALUES (?, ?, ?, ?, ?)`;
          this.#database.run(sql, transaction.getId(), index, script, value, height);
        }
      }
    } while (this.#watchGap());
  }

  /** Watches all addresses up to the gap limit. Returns true if any of them is newly watched. */
  #watchGap(): boolean {
    if (this.#wallet === undefined) return false;
    const { descriptor, gapLimit, firstIndex } = this.#wallet;
    const rows = this.#database.all<{ address_index: number }>(
      'SELECT address_index FROM wallet_cold_addresses WHERE descriptor = ?',
      this.#id,
    );
    const known = new Set(rows.map((row) => row.address_index));
    const before = known.size;
    for (let index = firstIndex, last = this.#lastPaid() + gapLimit; index <= last; index++) {
      if (known.has(index)) continue;
      // The script is already there if the other columns of its row are damaged.
      const sql = `INSERT INTO wallet_cold_addresses (script, descriptor, address_index) VALUES (?, ?, ?)
        ON CONFLICT (script) DO UPDATE SET descriptor = excluded.descriptor, address_index = excluded.address_index`;
      this.#database.run(sql, descriptor.scriptAt(index), this.#id, index);
      known.add(index);
    }
    return known.size > before;
  }

  #lastPaid(): number {
    const firstIndex = this.#wallet?.firstIndex ?? 0;
    return Math.max(this.#last('script IN (SELECT script FROM wallet_cold_outputs)'), firstIndex - 1);
  }

  /**
   * Returns the highest index of an address that belongs to the current descriptor and matches the SQL `condition`.
   * Returns -1 if there is no such address.
   */
  #last(condition: string): number {
    const sql = `SELECT MAX(address_index) AS last FROM wallet_cold_addresses WHERE descriptor = ? AND ${condition}`;
    return this.#database.get<{ last: number | null }>(sql, this.#id)?.last ?? -1;
  }
}
