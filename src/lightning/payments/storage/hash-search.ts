import { bytesOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';

/** A payment, probe, invoice or forward whose payment hash matches a searched prefix. */
export interface HashMatch {
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat | undefined;
  readonly description: string | undefined;
}

/** The maximum number of search results. If more hashes match, the user has to enter a longer prefix anyway. */
const MAX_MATCHES = 100;
const HASH_DIGITS = 64;

/**
 * A search by hash scans only this many of the newest forwards. Forwards have no index by payment hash, because such an
 * index would cost an extra page write per forward.
 */
const MAX_FORWARDS = 100_000;
export const RECENT_FORWARDS = `circuits WHERE rowid > (SELECT MAX(rowid) FROM circuits) - ${MAX_FORWARDS}`;

/** The unary `+` makes SQLite use the index on the payment hash, not the index on `purpose`. */
const ROWS = {
  payment: "payments WHERE +purpose = 'payment'",
  probe: "payments WHERE +purpose = 'probe'",
  invoice: 'invoices WHERE TRUE',
  forward: `(SELECT payment_hash, outgoing_msat AS amount_msat, NULL AS description FROM ${RECENT_FORWARDS}) WHERE TRUE`,
} as const;

export type Hashed = keyof typeof ROWS;

/**
 * Returns the payments, probes, invoices or forwards whose payment hash begins with these hex digits. If `tokenId` is
 * given, the search covers only the payments and probes made with that API token.
 */
export function searchHashes(database: Database, kind: Hashed, digits: string, tokenId?: number): HashMatch[] {
  const ofToken = tokenId === undefined ? '' : `AND token_id = ${tokenId}`;
  const rows = database.all<{ payment_hash: Uint8Array; amount_msat: Msat | null; description: string | null }>(
    `SELECT payment_hash, amount_msat, description FROM ${ROWS[kind]} ${ofToken}
       AND payment_hash BETWEEN ? AND ? LIMIT ?`,
    bytesOf(digits.padEnd(HASH_DIGITS, '0')),
    bytesOf(digits.padEnd(HASH_DIGITS, 'f')),
    MAX_MATCHES,
  );
  return rows.map((row) => ({
    paymentHash: row.payment_hash,
    amountMsat: row.amount_msat ?? undefined,
    description: row.description ?? undefined,
  }));
}
