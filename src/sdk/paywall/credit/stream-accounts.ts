import type { Voucher } from '../../../../machines/stream/terms.ts';
import { txidOf } from '../../../../protocols/hex.ts';
import { maxOf, toSatCeil, type Msat, type Sat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { Closing, StreamStore } from '../store.ts';
import { AccountCache } from './account-cache.ts';
import { StreamAccount, type StreamRecord, type StreamState } from './stream-account.ts';

export interface StreamRow {
  readonly channel: string;
  readonly state: StreamState;
  readonly capacity_sat: Sat;
  readonly expiry_height: number;
  readonly payee_key: Uint8Array;
  readonly payee_salt: Uint8Array;
  readonly payer_key: Uint8Array;
  readonly refund_key: Uint8Array;
  readonly total_msat: Msat;
  readonly signature: Uint8Array;
  readonly spent_msat: Msat;
  readonly needs_key_proof: number;
}

/** Keeps the stream channels that pay this shop, until they have ended. */
export class StreamAccounts implements StreamStore {
  /** A node with an old copy of its data has forgotten channels, whose payers may never come again. */
  readonly dueEveryMs = 3_600_000;
  readonly #database: Database;
  readonly #accounts = new AccountCache<StreamAccount>();

  constructor(database: Database) {
    this.#database = database;
  }

  find(channel: string): StreamAccount | undefined {
    const known = this.#accounts.get(channel);
    if (known !== undefined) return known;
    const row = this.#database.get<StreamRow>('SELECT * FROM streams WHERE channel = ?', channel);
    return row && this.#accounts.keep(channel, new StreamAccount(recordOf(row)));
  }

  due(): readonly StreamAccount[] {
    return this.#database
      .all<{ channel: string }>('SELECT channel FROM streams')
      .flatMap(({ channel }) => this.find(channel) ?? []);
  }

  reported(): void {}

  refresh(): void {}

  accept(account: StreamAccount, voucher: Voucher): void {
    account.accept(voucher);
  }

  noteSignedNothing(account: StreamAccount): void {
    account.hasSignedNothing = true;
  }

  add(record: StreamRecord): StreamAccount {
    const known = this.find(record.channel);
    if (known !== undefined) return known;
    const { capacitySat, expiryHeight, payeeKey, payerKey, refundKey } = record.terms;
    this.#database.run(
      `INSERT INTO streams (channel, state, capacity_sat, expiry_height, payee_key, payee_salt, payer_key, refund_key,
         total_msat, signature, spent_msat, needs_key_proof) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      record.channel,
      record.state,
      capacitySat,
      expiryHeight,
      payeeKey,
      record.payeeSalt,
      payerKey,
      refundKey,
      record.voucher.totalMsat,
      record.voucher.signature,
      record.spentMsat,
      Number(record.needsKeyProof),
    );
    return this.#accounts.keep(record.channel, new StreamAccount(record));
  }

  demandKeyProof(account: StreamAccount): void {
    if (account.needsKeyProof) return;
    this.#database.run('UPDATE streams SET needs_key_proof = 1 WHERE channel = ?', account.channel);
    account.needsKeyProof = true;
  }

  note(account: StreamAccount, state: StreamState): void {
    if (account.state === state) return;
    this.#database.run('UPDATE streams SET state = ? WHERE channel = ?', state, account.channel);
    account.state = state;
  }

  /** A paywall with an old copy of its folder asks the node before it serves, so nothing is reserved then. */
  recall(account: StreamAccount, spentMsat: Msat, voucher: Voucher | undefined): void {
    if (spentMsat <= account.spentMsat || account.hasReserved) return;
    if (voucher !== undefined) account.accept(voucher);
    account.recall(spentMsat);
    account.write(this.#database, 0n);
  }

  close(account: StreamAccount, { totalMsat, signature }: Voucher): Closing {
    if (account.state === 'asked' || account.state === 'closing') return 'closed';
    if (account.hasReserved) return 'busy';
    // One signature is good for all totals of the same number of whole satoshis.
    if (toSatCeil(totalMsat) !== toSatCeil(account.spentMsat)) return 'notWhatWasSpent';
    const voucher = { totalMsat: maxOf(totalMsat, account.spentMsat), signature };
    account.close(voucher);
    this.#database.run(
      'UPDATE streams SET state = ?, total_msat = ?, signature = ? WHERE channel = ?',
      account.state,
      voucher.totalMsat,
      voucher.signature,
      account.channel,
    );
    return 'closed';
  }

  forget(account: StreamAccount): void {
    const { channel } = account;
    this.#database.run('DELETE FROM streams WHERE channel = ?', channel);
    this.#accounts.forget(channel);
    // A request that is under way may still have it.
    account.state = 'closing';
  }
}

export function recordOf(row: StreamRow): StreamRecord {
  const [txid = '', outputIndex] = row.channel.split(':');
  return {
    channel: row.channel,
    state: row.state,
    terms: {
      outpoint: { txid: txidOf(txid), outputIndex: Number(outputIndex) },
      capacitySat: row.capacity_sat,
      expiryHeight: row.expiry_height,
      payeeKey: row.payee_key,
      payerKey: row.payer_key,
      refundKey: row.refund_key,
    },
    payeeSalt: row.payee_salt,
    voucher: { totalMsat: row.total_msat, signature: row.signature },
    spentMsat: row.spent_msat,
    needsKeyProof: row.needs_key_proof === 1,
  };
}
