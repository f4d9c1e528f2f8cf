/** The owner's control over single UTXOs: which are frozen, and which a transaction is to spend. */
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import type { Deposits } from './deposits.ts';
import { WalletError } from './errors.ts';
import { outpointText, type Outpoint, type Utxo } from './records.ts';
import type { WalletStore } from './store.ts';
import { without, type UtxoSet } from './utxo-set.ts';

const PROBLEMS = {
  duplicate: 'is named twice',
  unknown: 'is not a UTXO of this wallet',
  spent: 'is already spent',
  replaced: 'belongs to a transaction that was replaced',
  reserved: 'is reserved for another transaction',
  frozen: 'is frozen: run `runnel unfreezeutxo` first',
  immature: 'is a mining reward with fewer than 100 confirmations',
  unconfirmed: 'is unconfirmed: wait for a confirmation',
} as const;

const refusal = (utxo: Outpoint, problem: keyof typeof PROBLEMS): WalletError =>
  new WalletError('utxo_unavailable', `${outpointText(utxo)} ${PROBLEMS[problem]}`, {
    outpoint: outpointText(utxo),
    problem,
  });

/** All methods run within the caller's database transaction, and throw `WalletError` `utxo_unavailable`. */
export class CoinControl {
  readonly #database: Database;
  readonly #store: WalletStore;
  readonly #utxoSet: UtxoSet;
  readonly #deposits: Deposits;

  constructor(database: Database, store: WalletStore, utxoSet: UtxoSet, deposits: Deposits) {
    this.#deposits = deposits;
    this.#database = database;
    this.#store = store;
    this.#utxoSet = utxoSet;
  }

  /** Returns the chosen UTXOs if all may be spent. `change` lists the unconfirmed outputs that may. */
  spendable(outpoints: readonly Outpoint[], change: readonly Utxo[]): Utxo[] {
    const allowed = new Set([...this.#utxoSet.spendable(), ...change].map(outpointText));
    return this.#unreserved(outpoints).map((utxo) => {
      if (allowed.has(outpointText(utxo))) return utxo;
      if (without([utxo], this.#utxoSet.confirmed()).length === 0) throw refusal(utxo, 'reserved');
      throw refusal(utxo, utxo.isFrozen ? 'frozen' : utxo.blockHeight === undefined ? 'unconfirmed' : 'immature');
    });
  }

  /** An unconfirmed output cannot be frozen: a fee bump may need it for CPFP, or replace its transaction. */
  freeze(outpoints: readonly Outpoint[]): void {
    for (const utxo of this.#unreserved(outpoints)) {
      if (utxo.blockHeight === undefined && !utxo.isFrozen) throw refusal(utxo, 'unconfirmed');
      this.#database.run('INSERT OR IGNORE INTO wallet_frozen VALUES (?, ?)', utxo.txid, utxo.outputIndex);
    }
  }

  unfreeze(outpoints: readonly Outpoint[]): void {
    for (const utxo of outpoints) {
      if (this.#store.output(utxo) === undefined) throw refusal(utxo, 'unknown');
      this.#database.run('DELETE FROM wallet_frozen WHERE txid = ? AND output_index = ?', utxo.txid, utxo.outputIndex);
    }
  }

  /** Notes that the owner chose the inputs of a transaction, so that its fee bumps add no others unasked. */
  setChosen(txid: DisplayTxid): void {
    this.#database.run('INSERT OR IGNORE INTO wallet_chosen VALUES (?)', txid);
  }

  isChosen(txid: DisplayTxid): boolean {
    return this.#database.get('SELECT 1 FROM wallet_chosen WHERE txid = ?', txid) !== undefined;
  }

  #unreserved(outpoints: readonly Outpoint[]): Utxo[] {
    const unspent = new Map(this.#utxoSet.all().map((utxo) => [outpointText(utxo), utxo]));
    const seen = new Set<string>();
    return outpoints.map((outpoint) => {
      const text = outpointText(outpoint);
      if (seen.has(text)) throw refusal(outpoint, 'duplicate');
      seen.add(text);
      const utxo = unspent.get(text);
      if (utxo?.reference !== undefined) throw refusal(outpoint, 'reserved');
      if (utxo !== undefined) return utxo;
      if (this.#deposits.get(outpoint.txid)?.outputs.some((each) => outpointText(each) === text) === true)
        throw refusal(outpoint, 'unconfirmed');
      if (this.#store.output(outpoint) === undefined) throw refusal(outpoint, 'unknown');
      throw refusal(outpoint, this.#store.transaction(outpoint.txid)?.conflicted === true ? 'replaced' : 'spent');
    });
  }
}
