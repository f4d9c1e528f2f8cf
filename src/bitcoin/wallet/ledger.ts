import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Block, BlockRef, ChainEvent } from '../chain/chain.ts';
import type { AddressBook } from './address-book.ts';
import { WalletError } from './errors.ts';
import type { Parents } from './parents.ts';
import { outpointsSpentBy, type StoredTransaction } from './records.ts';
import type { ReservationStore } from './reservation-store.ts';
import type { WalletStore } from './store.ts';

/**
 * Keeps the wallet's transactions in sync with the chain, including reorgs. It runs within the caller's database
 * transaction.
 */
export class Ledger {
  readonly listeners = new Set<(txid: DisplayTxid) => void>();
  readonly #store: WalletStore;
  readonly #reservations: ReservationStore;
  readonly #addresses: AddressBook;
  readonly #parents: Parents;

  constructor(store: WalletStore, reservations: ReservationStore, addresses: AddressBook, parents: Parents) {
    this.#parents = parents;
    this.#store = store;
    this.#reservations = reservations;
    this.#addresses = addresses;
  }

  /**
   * Applies a chain event. If the event is out of order, throws `WalletError` `block_out_of_order` and writes nothing.
   */
  handle(event: ChainEvent): void {
    if (event.type === 'blockConnected') this.#connect(event.block);
    else this.#disconnect(event.block);
  }

  /**
   * Adds an unconfirmed transaction if it spends from or pays to the wallet. The new transaction takes precedence over
   * any conflicting unconfirmed transactions. Idempotent.
   */
  addUnconfirmed(transaction: Transaction): void {
    const txid = transaction.getId();
    if (this.#store.transaction(txid) === undefined) this.#put(transaction, undefined, false);
    else this.#store.setArrived(txid);
    this.#store.setRecorded(txid);
    this.#resolveConflicts();
  }

  /** Removes an unconfirmed transaction and all its descendants. */
  removeUnconfirmed(txid: DisplayTxid): void {
    const known = this.#store.transaction(txid);
    if (known === undefined || known.blockHeight !== undefined) return;
    this.#delete(txid);
    this.#resolveConflicts();
  }

  #connect(block: Block): void {
    this.#expect(block.height, block.previousHash, 1);
    // Check the block for double spends only if the wallet has unconfirmed transactions. Usually it has none.
    const hasUnconfirmed = this.#store.hasUnconfirmed();
    // A payment to a fresh address can make us watch further addresses, and the same block may pay to those too. Rescan
    // the block until the set of watched addresses stops growing.
    while (this.#scan(block, hasUnconfirmed));
    if (hasUnconfirmed) this.#resolveConflicts();
    this.#store.setTip(block.height, block.hash);
  }

  /**
   * Records each transaction in the block that involves the wallet. Returns true if we started watching more addresses
   * as a result.
   */
  #scan(block: Block, mayConflict: boolean): boolean {
    let grew = false;
    for (const [position, transaction] of block.transactions.entries()) {
      const isCoinbase = position === 0;
      if (mayConflict && !isCoinbase) this.#markConflicts(transaction, block.height);
      grew = this.#put(transaction, block.height, isCoinbase) || grew;
    }
    return grew;
  }

  #disconnect(block: BlockRef): void {
    this.#expect(block.height, block.hash, 0);
    // A coinbase transaction is valid only in its own block. Once that block is disconnected, the coinbase and its
    // descendants cannot confirm in another block, so we delete them.
    for (const txid of this.#store.coinbasesAt(block.height)) this.#delete(txid);
    this.#store.disconnect(block.height);
    this.#resolveConflicts();
    this.#store.setTip(block.height - 1, undefined);
  }

  /**
   * Checks that a chain event arrives in order. Throws unless the last block that the wallet processed has the hash
   * `hash` and the height `height - distance`.
   */
  #expect(height: number, hash: string, distance: number): void {
    const tip = this.#store.tip();
    if (tip.height === undefined || (height === tip.height + distance && (tip.hash === undefined || hash === tip.hash)))
      return;
    throw new WalletError(
      'block_out_of_order',
      `the wallet is at block ${tip.height} (${tip.hash ?? 'hash unknown'}): ` +
        `block ${height} that ${distance === 1 ? 'builds on' : 'is'} ${hash} is out of order`,
      { tipHeight: tip.height, tipHash: tip.hash, height, hash },
    );
  }

  /**
   * Invalidates each unconfirmed transaction that shares an input with the confirmed `transaction`. The descendants of
   * an invalidated transaction are invalidated too.
   */
  #markConflicts(transaction: Transaction, height: number): void {
    const rivals = new Set(
      outpointsSpentBy(transaction).flatMap((outpoint) => this.#store.unconfirmedSpenders(outpoint)),
    );
    // Remove the transaction itself from the list of conflicts (`rivals`). Skip this step if the list is empty, because
    // computing the txid of every transaction in the block would be slow.
    if (rivals.size > 0) rivals.delete(transaction.getId());
    for (const rival of rivals) {
      for (const txid of [rival, ...this.#store.descendants(rival)]) this.#store.setConflict(txid, height);
    }
  }

  /**
   * Resolves conflicts among unconfirmed transactions. For example, after a reorg, both a sweep and its RBF replacement
   * can be unconfirmed.
   *
   * The transaction that most recently became unconfirmed wins, because miners have that version in their mempools. A
   * transaction becomes unconfirmed when we record it, or when a reorg removes it from the chain. The losers and their
   * descendants stay in the database, in case the winner is later replaced or removed.
   */
  #resolveConflicts(): void {
    this.#store.replaceDisplaced();
    const displaced = new Set<string>();
    for (const { standing, rival } of this.#store.conflicts()) {
      if (displaced.has(standing) || displaced.has(rival)) continue;
      for (const txid of [rival, ...this.#store.descendants(rival)]) {
        displaced.add(txid);
        this.#store.displace(txid);
      }
    }
  }

  /**
   * Records the transaction if it spends from or pays to the wallet. Returns true if we started watching more addresses
   * as a result.
   */
  #put(transaction: Transaction, blockHeight: number | undefined, isCoinbase: boolean): boolean {
    const inputs = isCoinbase ? [] : outpointsSpentBy(transaction);
    const spent = inputs.map((outpoint) => this.#store.output(outpoint)?.amountSat);
    const outputs = this.#ownOutputs(transaction);
    if (outputs.length === 0 && spent.every((amount) => amount === undefined)) return false;
    const feeSat = isCoinbase ? undefined : feeOf(transaction, spent);
    this.#store.putTransaction({
      txid: transaction.getId(),
      blockHeight,
      isCoinbase,
      feeSat,
      raw: feeSat === undefined ? undefined : transaction.toBuffer(),
      inputs,
      outputs,
    });
    for (const listener of this.listeners) listener(transaction.getId());
    if (feeSat === undefined && outputs.length > 0) this.#parents.keep(transaction);
    for (const input of inputs) this.#reservations.unreserve(input);
    return outputs.map((output) => this.#addresses.markUsed(output)).includes(true);
  }

  #ownOutputs(transaction: Transaction): StoredTransaction['outputs'] {
    return transaction.outs.flatMap(({ script, value }, outputIndex) => {
      const path = this.#addresses.verifiedPathOf(script);
      return path === undefined ? [] : [{ ...path, outputIndex, amountSat: value }];
    });
  }

  #delete(txid: DisplayTxid): void {
    for (const each of [...this.#store.descendants(txid), txid]) this.#store.deleteTransaction(each);
  }
}

/** Returns the fee if all inputs are ours. */
function feeOf(transaction: Transaction, spent: readonly (Sat | undefined)[]): Sat | undefined {
  let feeSat = -transaction.outs.reduce((sum, { value }) => sum + value, 0n);
  for (const amount of spent) {
    if (amount === undefined) return undefined;
    feeSat += amount;
  }
  return feeSat;
}
