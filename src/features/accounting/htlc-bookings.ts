/** Finds the payment, receipt or forward to which an HTLC belongs, and when that was booked. */
import { equals } from 'uint8arrays';
import { MAX_HTLC_CLTV } from '../../../machines/forwarding/rules.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import type { Msat } from '../../../protocols/units.ts';
import { u64, type Database } from '../../common/storage/database.ts';
import { PAID_PART, PART_MSAT } from '../../lightning/payments/storage/compact-texts.ts';
import { PAYMENT_OF_HTLC } from '../../lightning/payments/storage/schema.ts';
import { CIRCUIT_COLUMNS, type CircuitRow } from './lightning-entries.ts';

/** An HTLC that was fulfilled, in one of our channels. */
export interface Leg extends Pick<HtlcDetails, 'direction' | 'id' | 'amountMsat'> {
  readonly channelIndex: number;
  /** The time of its entry in the books. It is undefined while other HTLCs of its payment or forward are open. */
  readonly bookedMs: number | undefined;
}

/** Returns what a fulfilled HTLC adds to our share. */
export const signedMsat = ({ direction, amountMsat }: Pick<Leg, 'direction' | 'amountMsat'>): Msat =>
  direction === 'offered' ? -amountMsat : amountMsat;

/** A turn reads the clock for each thing that it writes. The books assume that these times differ by at most this much. */
export const TURN_MS = 1_000;

const PAID_AMP_SETS = `invoices INDEXED BY amp_sets
  WHERE amp_set_id IS NOT NULL AND paid_ms IS NOT NULL AND instr(taken_parts, ?) ORDER BY created_ms DESC`;

export class HtlcBookings {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Returns all fulfilled HTLCs of the payment or forward that an HTLC belongs to. `atMs` is a time at which the channel
   * had the HTLC. The rows of a closed channel do not show what became of their HTLCs.
   */
  legsWith(channelIndex: number, htlc: HtlcRow, atMs: number, isClosed: boolean): Leg[] {
    if (htlc.details.direction === 'received')
      return this.#ofIncoming(channelIndex, htlc.details) ?? this.#ofInvoice(channelIndex, htlc);
    const isDecided = isClosed || htlc.removal?.kind === 'fulfilled';
    const { details } = htlc;
    return this.#ofPayment(channelIndex, details) ?? (isDecided ? this.#ofOutgoing(channelIndex, details, atMs) : []);
  }

  /** Returns the HTLCs of forwards that were booked just after a time. The journal may have ended them just before. */
  legsAfter(timeMs: number): Leg[] {
    const sql = `SELECT ${CIRCUIT_COLUMNS} FROM circuits INDEXED BY circuits_earned
      WHERE state = 'settled' AND finished_ms >= ? AND finished_ms < ? AND created_ms < ?`;
    return this.#database.all<CircuitRow>(sql, timeMs, timeMs + TURN_MS, timeMs).flatMap(legsOfCircuit);
  }

  #ofIncoming(channelIndex: number, { id, paymentHash }: HtlcDetails): Leg[] | undefined {
    const sql = `SELECT ${CIRCUIT_COLUMNS} FROM circuits
      WHERE incoming_channel = ? AND incoming_htlc_u64 = ? AND payment_hash = ?`;
    const row = this.#database.get<CircuitRow>(sql, channelIndex, u64(id), paymentHash);
    return row && legsOfCircuit(row);
  }

  /**
   * No index has the ids of outgoing HTLCs. So the search goes back from the last forward that began by `atMs`. It ends
   * at a forward that had expired before this HTLC can have been offered, since the HTLC may belong to none.
   */
  #ofOutgoing(channelIndex: number, { id, paymentHash, cltvExpiry }: HtlcDetails, atMs: number): Leg[] {
    const sql = `SELECT ${CIRCUIT_COLUMNS} FROM circuits INDEXED BY circuits_outgoing
      WHERE outgoing_channel = ? AND outgoing_htlc_u64 IS NOT NULL
        AND (outgoing_htlc_u64 = ? AND payment_hash = ? OR incoming_expiry < ?)
        AND rowid <= (SELECT rowid FROM circuits WHERE created_ms <= ? ORDER BY created_ms DESC, rowid DESC LIMIT 1)
      ORDER BY rowid DESC LIMIT 1`;
    const earliest = cltvExpiry - MAX_HTLC_CLTV;
    const row = this.#database.get<CircuitRow>(sql, channelIndex, u64(id), paymentHash, earliest, atMs + TURN_MS);
    return row?.outgoing_htlc_u64 === id && equals(row.payment_hash, paymentHash) ? legsOfCircuit(row) : [];
  }

  #ofPayment(channelIndex: number, { id, paymentHash }: HtlcDetails): Leg[] | undefined {
    const parts = this.#database.all<{
      channel_index: number;
      htlc_u64: bigint;
      amount_msat: Msat;
      is_paid: number | null;
      booked_ms: number | null;
    }>(
      `SELECT channel_index, htlc_u64, ${PART_MSAT} AS amount_msat, ${PAID_PART} AS is_paid,
         IIF(state = 'succeeded', finished_ms, NULL) AS booked_ms
       FROM payments CROSS JOIN payment_parts USING (created_ms, payment_hash)
       WHERE payments.payment_hash = ${PAYMENT_OF_HTLC} AND htlc_u64 IS NOT NULL`,
      paymentHash,
      paymentHash,
    );
    if (!parts.some((part) => part.channel_index === channelIndex && part.htlc_u64 === id)) return undefined;
    return parts
      .filter((part) => part.is_paid === 1)
      .map((part) => ({
        channelIndex: part.channel_index,
        direction: 'offered',
        id: part.htlc_u64,
        amountMsat: part.amount_msat,
        bookedMs: part.booked_ms ?? undefined,
      }));
  }

  /** An invoice takes its parts before any of them ends, so the other parts need no look. */
  #ofInvoice(channelIndex: number, { details, state, removal }: HtlcRow): Leg[] {
    const isTaken = removal === undefined ? state === 'RCVD_ADD_ACK_REVOCATION' : removal.kind === 'fulfilled';
    if (!isTaken) return [];
    const { direction, id, amountMsat, paymentHash } = details;
    const paid = (rows: string, value: Uint8Array | string) =>
      this.#database.get<{ paid_ms: number }>(`SELECT paid_ms FROM ${rows} LIMIT 1`, value);
    // The receipt of an AMP payment does not have the payment hash of its HTLCs.
    const row =
      paid('invoices WHERE payment_hash = ? AND paid_ms IS NOT NULL', paymentHash) ??
      paid(PAID_AMP_SETS, `[${channelIndex},"${amountMsat}",${id},`);
    return row === undefined ? [] : [{ channelIndex, direction, id, amountMsat, bookedMs: row.paid_ms }];
  }
}

function legsOfCircuit(row: CircuitRow): Leg[] {
  const { state, outgoing_channel: channelIndex, outgoing_htlc_u64: id } = row;
  const isBooked = state === 'settled' || state === 'lost';
  if (!(isBooked || row.has_preimage === 1)) return [];
  const bookedMs = isBooked ? (row.finished_ms ?? undefined) : undefined;
  // A forward that a hook has settled has no outgoing HTLC.
  const outgoing: Leg[] =
    channelIndex === null || id === null
      ? []
      : [{ channelIndex, direction: 'offered', id, amountMsat: row.outgoing_msat, bookedMs }];
  if (state !== 'settled') return outgoing;
  const incoming = { channelIndex: row.incoming_channel, id: row.incoming_htlc_u64, amountMsat: row.incoming_msat };
  return [...outgoing, { direction: 'received', bookedMs, ...incoming }];
}
