import { Transaction } from 'bitcoinjs-lib';
import { revealCommitmentNumber } from '../../../../machines/commitment/commitment-number.ts';
import { usesRevocationKey } from '../../../../machines/onchain/spend.ts';
import type { OutputSpend } from '../../../../machines/tower/client-breach.machine.ts';
import { shortHint } from '../../../../machines/tower/server-session.machine.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { breachHint } from '../../../../protocols/watchtower/lnd-blob.ts';
import type { BlobType } from '../../../../protocols/watchtower/lnd-messages.ts';
import type { Block } from '../../../bitcoin/chain/chain.ts';
import type { Database } from '../../../common/storage/database.ts';

/** A blob still finds its commitment if it comes so many blocks after it, which is a day. */
export const LATE_BLOB_BLOCKS = 144;
/** So many blobs are tried on a commitment at once. A guest may have sent any number with one hint. */
const BLOBS_AT_ONCE = 64;

export interface SeenCommitment {
  readonly id: number;
  readonly transaction: Transaction;
  readonly height: number;
}

/** A blob has the hint of a commitment, and comes with the terms of its session. */
export interface Candidate {
  readonly id: number;
  readonly invitationId: number;
  readonly blobType: BlobType;
  readonly feeratePerKw: number;
  readonly blob: Uint8Array;
}

/** The join leaves out blobs whose session has ended. */
const HAS_UNTRIED = `EXISTS (
  SELECT 1 FROM guest_blobs b JOIN guest_sessions s ON s.id = b.session_id
  WHERE b.hint = seen_commitments.hint AND b.id > tried_blob_id)`;
const CANDIDATES = `
  SELECT b.id, invitation_id AS invitationId, blob_type AS blobType, feerate_per_kw AS feeratePerKw, blob
  FROM guest_blobs b JOIN guest_sessions s ON s.id = b.session_id
  WHERE hint = ? AND b.id > ? ORDER BY b.id LIMIT ?`;

/**
 * Remembers the commitment transactions of recent blocks, and who has spent their outputs. So it does not matter whether
 * a blob or its commitment comes first. Methods that write must be called within a transaction.
 */
export class SeenCommitments {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Only a transaction with the marks of a commitment can be a breach (BOLT 3, "Commitment Transaction"). */
  connect({ height, transactions }: Block): void {
    for (const transaction of transactions) {
      if (revealCommitmentNumber(0, transaction) === undefined) continue;
      const txid = transaction.getHash();
      const sql = 'INSERT OR IGNORE INTO seen_commitments (txid, hint, height, raw) VALUES (?, ?, ?, ?)';
      this.#database.run(sql, txid, shortHint(breachHint(txid)), height, transaction.toBuffer());
    }
    const seen = this.#database.all<{ id: number; txid: Uint8Array }>('SELECT id, txid FROM seen_commitments');
    const ids = new Map(seen.map(({ id, txid }) => [hexOf(txid), id]));
    for (const transaction of ids.size === 0 ? [] : transactions) {
      for (const { hash, index, witness } of transaction.ins) {
        const id = ids.get(hexOf(hash));
        if (id === undefined) continue;
        const sql = 'INSERT OR REPLACE INTO commitment_spends VALUES (?, ?, ?, ?, ?)';
        this.#database.run(sql, id, index, transaction.getHash(), height, Number(usesRevocationKey(witness)));
      }
    }
  }

  /** Forgets the spends of a block that a reorg has removed. */
  disconnect(height: number): void {
    this.#database.run('DELETE FROM commitment_spends WHERE height >= ?', height);
  }

  /** Forgets the commitments that a reorg has removed, and the old ones that nothing waits for. */
  prune(tipHeight: number): void {
    this.#database.run(
      `DELETE FROM seen_commitments WHERE height > ?
         OR (height < ? AND id NOT IN (SELECT commitment_id FROM guest_matches) AND NOT ${HAS_UNTRIED})`,
      tipHeight,
      tipHeight - LATE_BLOB_BLOCKS,
    );
  }

  hasHint(hint: number): boolean {
    return this.#database.get('SELECT 1 AS found FROM seen_commitments WHERE hint = ?', hint) !== undefined;
  }

  spendsOf(id: number): OutputSpend[] {
    const sql = `SELECT output_index AS outputIndex, txid, height, is_penalty AS isPenalty
                 FROM commitment_spends WHERE commitment_id = ?`;
    return this.#database
      .all<Omit<OutputSpend, 'isPenalty'> & { isPenalty: number }>(sql, id)
      .map((row) => ({ ...row, isPenalty: row.isPenalty === 1 }));
  }

  /** Returns the commitments whose hint a blob has that was not tried on them yet. */
  withUntriedBlobs(): number[] {
    return this.#database
      .all<{ id: number }>(`SELECT id FROM seen_commitments WHERE ${HAS_UNTRIED}`)
      .map(({ id }) => id);
  }

  /** Returns some of these blobs, which count as tried from now on. Returns undefined if the commitment is forgotten. */
  takeUntried(id: number): { readonly commitment: SeenCommitment; readonly candidates: Candidate[] } | undefined {
    const sql = 'SELECT hint, height, raw, tried_blob_id AS tried FROM seen_commitments WHERE id = ?';
    const row = this.#database.get<{ hint: number; height: number; raw: Uint8Array; tried: number }>(sql, id);
    if (row === undefined) return undefined;
    const candidates = this.#database.all<Candidate>(CANDIDATES, row.hint, row.tried, BLOBS_AT_ONCE);
    const tried = candidates.at(-1)?.id ?? row.tried;
    this.#database.run('UPDATE seen_commitments SET tried_blob_id = ? WHERE id = ?', tried, id);
    return { commitment: { id, transaction: Transaction.fromBuffer(row.raw), height: row.height }, candidates };
  }
}
