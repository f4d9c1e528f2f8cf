import { hexOf } from '../../../protocols/hex.ts';
import { reportDamage } from '../../common/storage/damaged-rows.ts';
import type { Database } from '../../common/storage/database.ts';
import { plainRows } from '../../common/storage/row-reader.ts';
import type { AddressChain, AddressPath } from '../keys/signer-api.ts';
import { chainColumn, CHAINS, pathOfRow } from './wallet-rows.ts';

const suffixOf = ({ isTaproot }: AddressChain): string => (isTaproot ? '_taproot' : '');
const columnOf = (name: 'next' | 'reused', chain: AddressChain): string =>
  `${name}_${chain.chain === 0 ? 'receive' : 'change'}${suffixOf(chain)}`;

interface ScriptRow {
  readonly script: Uint8Array;
  readonly chain: number;
  readonly address_index: number;
}

/** Stores which addresses are watched and which were given out. The rules for choosing them are in `AddressBook`. */
export class AddressStore {
  readonly #database: Database;
  /**
   * The watched scripts stay in memory from the start, which has verified their rows. If a bit of a script flipped later,
   * the wallet would miss a deposit for good, since no block is read twice. A rollback may leave further scripts here,
   * which does no harm: they come from the seed.
   */
  readonly #paths = new Map<string, AddressPath>();
  readonly #scripts = new Map(CHAINS.map((chain) => [chainColumn(chain), new Map<number, Uint8Array>()]));

  /** The database must already contain the wallet's tables, which `WalletStore` creates. */
  constructor(database: Database) {
    this.#database = database;
    const rows = database.all<ScriptRow>('SELECT * FROM wallet_scripts ORDER BY chain, address_index');
    for (const row of rows) this.#remember(row.script, pathOfRow(row));
  }

  /** Returns the index of the next address to give out on `chain`. */
  nextIndex(chain: AddressChain): number {
    return this.#state(columnOf('next', chain)) ?? 0;
  }

  setNextIndex(chain: AddressChain, index: number): void {
    this.#database.run(`UPDATE wallet_state SET ${columnOf('next', chain)} = ?`, index);
  }

  /** Returns the index at which the next search for a reusable address starts. */
  reusedIndex(chain: AddressChain): number {
    return this.#state(columnOf('reused', chain)) ?? 0;
  }

  setReusedIndex(chain: AddressChain, index: number): void {
    this.#database.run(`UPDATE wallet_state SET ${columnOf('reused', chain)} = ?`, index);
  }

  /** Returns the largest gap limit ever used to restore this wallet, or 0 if it was never restored. */
  restoreGap(chain: AddressChain): number {
    return (
      this.#database.get<{ gap: number }>(`SELECT restore_gap${suffixOf(chain)} AS gap FROM wallet_state`)?.gap ?? 0
    );
  }

  widenRestoreGap(gap: number): void {
    this.#database.run(
      'UPDATE wallet_state SET restore_gap = MAX(restore_gap, ?), restore_gap_taproot = MAX(restore_gap_taproot, ?)',
      gap,
      gap,
    );
  }

  /**
   * Returns the address index of each payment received on `chain`, in block order. Skips payments with fewer than the
   * given number of `confirmations`.
   */
  paidIndexes(chain: AddressChain, confirmations: number): number[] {
    return this.#database
      .all<{ address_index: number }>(
        `SELECT o.address_index FROM wallet_outputs o JOIN wallet_transactions t ON t.txid = o.txid
         WHERE o.chain = ? AND t.block_height <= (SELECT tip_height FROM wallet_state) + 1 - ?
         ORDER BY t.block_height, o.address_index`,
        chainColumn(chain),
        confirmations,
      )
      .map((row) => row.address_index);
  }

  /** Returns the number of watched scripts on `chain`. Their indexes are consecutive and start at 0. */
  watchedCount(chain: AddressChain): number {
    const sql = 'SELECT MAX(address_index) AS last FROM wallet_scripts WHERE chain = ?';
    return (this.#database.get<{ last: number | null }>(sql, chainColumn(chain))?.last ?? -1) + 1;
  }

  /** Returns the watched scripts. */
  scripts(): Uint8Array[] {
    return [...this.#scripts.values()].flatMap((scripts) => [...scripts.values()]);
  }

  watch(script: Uint8Array, path: AddressPath): void {
    // The script is already there if the other columns of its row are damaged.
    this.#database.run(
      'INSERT OR REPLACE INTO wallet_scripts (script, chain, address_index) VALUES (?, ?, ?)',
      script,
      chainColumn(path),
      path.index,
    );
    this.#remember(script, path);
  }

  /** Returns the derivation path of `script`, or undefined if the script is not ours. */
  pathOf(script: Uint8Array): AddressPath | undefined {
    return this.#paths.get(hexOf(script));
  }

  scriptAt(path: AddressPath): Uint8Array | undefined {
    return this.#scripts.get(chainColumn(path))?.get(path.index);
  }

  /** Returns the index of the change address set aside for funds from closed channels, if there is one. */
  payoutIndex(): number | undefined {
    return this.#state('payout_index');
  }

  setPayoutIndex(index: number): void {
    this.#database.run('UPDATE wallet_state SET payout_index = ?', index);
  }

  /** Returns true if the address has received a confirmed payment. */
  isPaid(path: AddressPath): boolean {
    return (
      this.#database.get(
        `SELECT 1 FROM wallet_outputs o JOIN wallet_transactions t ON t.txid = o.txid
         WHERE o.chain = ? AND o.address_index = ? AND t.block_height IS NOT NULL LIMIT 1`,
        chainColumn(path),
        path.index,
      ) !== undefined
    );
  }

  /** Makes sure that we watch `script` at `path`. A damaged row would hide a payment to the address. */
  ensureWatched(script: Uint8Array, path: AddressPath): void {
    const [chain, { index }] = [chainColumn(path), path];
    const known = this.pathOf(script);
    if ((known?.index === index && chainColumn(known) === chain) || index >= this.watchedCount(path)) return;
    reportDamage(this.#database, ['wallet_scripts', chain, index], 'it does not match the seed', true);
    this.watch(script, path);
  }

  #remember(script: Uint8Array, path: AddressPath): void {
    this.#paths.set(hexOf(script), path);
    // A damaged row may name no chain.
    this.#scripts.get(chainColumn(path))?.set(path.index, script);
  }

  /** A damaged index counts as absent. At worst, the wallet then gives out an address again. */
  #state(column: string): number | undefined {
    const row = this.#database.get<Record<string, number | null>>(`SELECT id, ${column} FROM wallet_state`);
    return stateRows.ifSound(this.#database, row)?.[column] ?? undefined;
  }
}

const stateRows = plainRows<Record<string, number | null>>('wallet_state', ['id']);
