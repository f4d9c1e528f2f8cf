/**
 * Fee-bumps unconfirmed deposits by CPFP. The sender can replace or pin a deposit at any time, so a CPFP transaction
 * spends nothing but the deposit. It pays the same address again, where the mempool watch finds it after a restart.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Database } from '../../common/storage/database.ts';
import { RowReader } from '../../common/storage/row-reader.ts';
import type { FeeAndWeight, MempoolEntry } from '../chain/mempool.ts';
import { storedTransaction, type RawTransaction } from '../chain/stored-transaction.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import type { AddressBook } from './address-book.ts';
import { dustLimit, feeFor, spendingWeight } from './coin-selection.ts';
import type { DepositOutput } from './deposits.ts';
import { WalletError } from './errors.ts';
import { tooLow } from './fee-bumper.ts';
import { outpointsSpentBy, type Outpoint } from './records.ts';
import { REPLACEABLE, signInputs, unsignedTransaction } from './transaction-builder.ts';
import type { PaidTransaction } from './types.ts';

export interface DepositBumpRequest {
  readonly output: DepositOutput;
  readonly deposit: Transaction;
  readonly entry: MempoolEntry;
  readonly feeratePerKw: number;
  /** The fee of the CPFP transaction that the new one replaces. */
  readonly replacedFeeSat: Sat | undefined;
}

const bumpRows = new RowReader<RawTransaction & { deposit_txid: string; output_index: number }, Transaction>({
  table: 'wallet_deposit_bumps',
  key: ['deposit_txid', 'output_index'],
  decode: storedTransaction,
});

/**
 * A CPFP transaction is stored before it is broadcast, but joins the wallet's transactions only once its deposit has
 * confirmed. If a miner takes the deposit alone, the wallet thus knows that the new UTXO is already spent.
 */
export class DepositBumps {
  readonly #database: Database;
  readonly #addresses: AddressBook;
  readonly #signer: OnchainSigner;

  constructor(database: Database, addresses: AddressBook, signer: OnchainSigner) {
    this.#database = database;
    this.#addresses = addresses;
    this.#signer = signer;
  }

  /** Returns a signed CPFP transaction. Throws `WalletError` `not_bumpable` or `fee_too_low`. */
  build({ output, deposit, entry, feeratePerKw, replacedFeeSat }: DepositBumpRequest): PaidTransaction {
    const { txid, script, amountSat } = output;
    const path = this.#addresses.verifiedPathOf(script);
    if (path === undefined) throw new TypeError(`${txid} does not pay the wallet`);
    if (this.#signer.isRemote) {
      const message = `a validating signer spends the deposit ${txid} only once it confirms: ask its sender to raise the fee`;
      throw new WalletError('not_bumpable', message, { txid });
    }
    const weight = spendingWeight([path], [script.length]);
    // An ancestor with a high feerate does not help the deposit, since miners can take that ancestor alone.
    const packages: FeeAndWeight[] = [entry, entry.withAncestors];
    const ownFeeSat = feeFor(weight, feeratePerKw);
    const feeSat = packages.reduce(
      (max, each) => maxOf(max, ownFeeSat + feeFor(each.weight, feeratePerKw) - each.feeSat),
      0n,
    );
    const feerateAt = (paidSat: Sat, ownWeight: number): number =>
      Math.min(...packages.map((each) => Number(((each.feeSat + paidSat) * 1_000n) / BigInt(each.weight + ownWeight))));
    // BIP 125, rules 3 and 4.
    const minFeeSat = replacedFeeSat === undefined ? 0n : replacedFeeSat + feeFor(weight, INCREMENTAL_FEERATE_PER_KW);
    if (feeSat <= ownFeeSat || feeSat < minFeeSat)
      throw tooLow(txid, 1 + Math.max(feerateAt(0n, 0), feerateAt(minFeeSat, weight)));
    // The sender chooses the size of the deposit and of its ancestors, and thus what a feerate costs us.
    if (2n * feeSat > amountSat || amountSat - feeSat < dustLimit(script)) {
      const cost = `CPFP would cost ${formatSat(feeSat)}, and may take at most half of the deposit of ${formatSat(amountSat)}`;
      throw new WalletError('not_bumpable', `${cost}: choose a lower feerate, or ask the sender to raise the fee`, {
        txid,
      });
    }
    const payment = { script, amountSat: amountSat - feeSat };
    const transaction = unsignedTransaction([{ ...output, sequence: REPLACEABLE }], [payment], 0);
    // BIP 431, rule 2.
    if (deposit.version === TRUC_VERSION) transaction.version = TRUC_VERSION;
    signInputs(transaction, [{ ...output, ...path }], this.#signer);
    return { transaction, feeSat };
  }

  get({ txid, outputIndex }: Outpoint): Transaction | undefined {
    const sql = 'SELECT * FROM wallet_deposit_bumps WHERE deposit_txid = ? AND output_index = ?';
    return bumpRows.ifSound(this.#database, this.#database.get(sql, txid, outputIndex));
  }

  /** Tells whether the transaction spends a deposit that we have fee-bumped. */
  has(transaction: Transaction): boolean {
    const [input] = outpointsSpentBy(transaction);
    return input !== undefined && this.get(input) !== undefined;
  }

  set({ txid, outputIndex }: Outpoint, cpfp: Transaction | undefined): void {
    if (cpfp === undefined)
      this.#database.run(
        'DELETE FROM wallet_deposit_bumps WHERE deposit_txid = ? AND output_index = ?',
        txid,
        outputIndex,
      );
    else {
      const sql = 'INSERT OR REPLACE INTO wallet_deposit_bumps VALUES (?, ?, ?, ?)';
      this.#database.run(sql, txid, outputIndex, cpfp.getId(), cpfp.toBuffer());
    }
  }

  /** Forgets a CPFP transaction that has left the mempool. It would be a useless fee if the deposit confirms after all. */
  forget(cpfp: Transaction): void {
    const [input] = outpointsSpentBy(cpfp);
    if (input !== undefined && this.get(input)?.getId() === cpfp.getId()) this.set(input, undefined);
  }

  /** Returns the outputs of confirmed deposits that still have a CPFP transaction here. */
  ofConfirmed(): Outpoint[] {
    const sql = `SELECT b.deposit_txid AS txid, b.output_index AS outputIndex FROM wallet_deposit_bumps b
      CROSS JOIN wallet_transactions t ON t.txid = b.deposit_txid WHERE t.block_height IS NOT NULL ORDER BY 1, 2`;
    return this.#database.all<{ txid: DisplayTxid; outputIndex: number }>(sql);
  }
}
