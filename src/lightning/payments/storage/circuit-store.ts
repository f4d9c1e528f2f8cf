import { type CircuitData, type CircuitFailure } from '../../../../machines/forwarding/circuit.ts';
import { forwardingMachine, type CircuitState } from '../../../../machines/forwarding/forwarding.machine.ts';
import { isSettledByHook } from '../../../../machines/forwarding/interception.ts';
import { decodeJson, encodeJson } from '../../../../protocols/json.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import { InvalidValue, reportDamage } from '../../../common/storage/damaged-rows.ts';
import { u64, type Database } from '../../../common/storage/database.ts';
import { RowReader, stateOf } from '../../../common/storage/row-reader.ts';
import type { ForwardRecord, ForwardStatus, Page } from '../records.ts';
import { Archived } from './archived.ts';
import { all, paidWithin, parametersOf, readPage, within, type Condition, type PageOfRows } from './list-page.ts';
import { HOUR_MS } from './totals-schema.ts';

/**
 * A circuit as stored in the database: the statechart's state and data, plus secrets and timestamps that are kept
 * outside the statechart.
 */
export interface StoredCircuit {
  readonly state: CircuitState;
  readonly data: CircuitData;
  /** The onion secret that we share with the payment's sender. We use the secret to create and wrap error packets. */
  readonly sharedSecret: Uint8Array;
  /** SHA-256 of the onion for the next node. Used to find the outgoing HTLC if the HTLC's id is not known. */
  readonly onionHash: Uint8Array;
  /** The `sha256_of_onion` to return with any failure. Set only if we are the introduction node of a blinded path. */
  readonly introducedOnionHash?: Uint8Array | undefined;
  readonly createdAtMs: number;
  readonly finishedAtMs: number | undefined;
}

interface CircuitRow {
  readonly incoming_channel: number;
  readonly incoming_htlc_u64: bigint;
  readonly payment_hash: Uint8Array;
  readonly state: CircuitState;
  readonly incoming_msat: Msat;
  readonly incoming_expiry: number;
  readonly outgoing_scid_u64: bigint;
  readonly outgoing_channel: number | null;
  readonly outgoing_htlc_u64: bigint | null;
  readonly outgoing_msat: Msat;
  readonly outgoing_expiry: number;
  readonly shared_secret: Uint8Array;
  readonly onion_hash: Uint8Array;
  readonly introduced_onion_hash: Uint8Array | null;
  readonly preimage: Uint8Array | null;
  readonly failure: string | null;
  readonly created_ms: number;
  readonly finished_ms: number | null;
}

/** The totals of all forwards that this node ever made. */
export interface ForwardTotals {
  readonly earnedMsat: Msat;
  /** The total amount that we paid downstream without being paid upstream. */
  readonly lostMsat: Msat;
}

export interface ForwardList {
  readonly total: number;
  /** The total fees ever earned by forwarding, minus the total amount lost in forwards. */
  readonly feeMsat: Msat;
  readonly forwards: readonly ForwardRecord[];
  readonly next: string | undefined;
}

/** Selects the forwards that were settled in a period, with both of its ends. */
export interface SettledQuery {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly offset: number;
  readonly limit: number;
  /** The indexes of the channels over which a forward may have come in, and gone out (default: all). */
  readonly incoming?: readonly number[] | undefined;
  readonly outgoing?: readonly number[] | undefined;
}

const WHERE: Readonly<Record<ForwardStatus, string>> = {
  inFlight: 'finished_ms IS NULL',
  settled: "state = 'settled'",
  failed: "state = 'failed'",
  lost: "state = 'lost'",
};

const NOTHING = new Uint8Array();

/** Only damage can make the fee of a settled forward negative. */
const SUM_OF_FEES = 'SUM(MAX(fee_msat, 0)) AS fee_msat, MIN(fee_msat) < 0 AS is_damaged';

interface FeeSum {
  readonly fee_msat: Msat | null;
  readonly is_damaged: number | null;
}

export class CircuitStore {
  readonly #database: Database;
  readonly #archived: Archived;

  constructor(database: Database) {
    this.#database = database;
    this.#archived = new Archived(database);
  }

  get(incomingChannel: number, incomingId: bigint): StoredCircuit | undefined {
    const sql = 'SELECT * FROM circuits WHERE incoming_channel = ? AND incoming_htlc_u64 = ?';
    const row = this.#database.get<CircuitRow>(sql, incomingChannel, u64(incomingId));
    return row && circuitRows.one(this.#database, row);
  }

  /** Returns the unfinished circuits. A damaged one must not be skipped, or its incoming HTLC would never be claimed. */
  live(): StoredCircuit[] {
    const rows = this.#database.all<CircuitRow>('SELECT * FROM circuits WHERE finished_ms IS NULL ORDER BY +rowid');
    return rows.map((row) => circuitRows.ifSound(this.#database, row) ?? salvaged(row));
  }

  /** Finds a failed circuit by its outgoing HTLC. */
  failedByOutgoingHtlc(outgoingChannel: number, outgoingId: bigint): StoredCircuit | undefined {
    const row = this.#database.get<CircuitRow>(
      "SELECT * FROM circuits WHERE state = 'failed' AND outgoing_channel = ? AND outgoing_htlc_u64 = ?",
      outgoingChannel,
      u64(outgoingId),
    );
    return circuitRows.ifSound(this.#database, row);
  }

  save(
    { state, data, sharedSecret, onionHash, introducedOnionHash, createdAtMs, finishedAtMs }: StoredCircuit,
    isNew = false,
  ): void {
    const { incoming, outgoing, paymentHash, paymentPreimage, failure } = data;
    const progressAndKey = [
      state,
      outgoing.id === undefined ? undefined : u64(outgoing.id),
      paymentPreimage,
      failure && encodeJson(finishedAtMs === undefined ? failure : withoutReason(failure)),
      finishedAtMs,
      // The shared secret and the onion hash are erased once the circuit is finished.
      finishedAtMs === undefined ? sharedSecret : NOTHING,
      finishedAtMs === undefined ? onionHash : NOTHING,
      incoming.channelIndex,
      u64(incoming.id),
    ];
    // Fast path: update an existing row whose outgoing channel is unchanged. The outgoing amount is assumed to be
    // unchanged too. This statement does not assign `outgoing_channel`, because even assigning the same value would
    // make SQLite rewrite an index page.
    const isUpdated =
      !isNew &&
      this.#database.run(
        `UPDATE OR FAIL circuits SET state = ?, outgoing_htlc_u64 = ?, preimage = ?, failure = ?, finished_ms = ?,
         shared_secret = ?, onion_hash = ?
         WHERE incoming_channel = ? AND incoming_htlc_u64 = ? AND outgoing_channel IS ?`,
        ...progressAndKey,
        outgoing.channelIndex,
      ).changes > 0;
    if (isUpdated) return;
    this.#database.run(
      `INSERT OR FAIL INTO circuits (state, outgoing_htlc_u64, preimage, failure, finished_ms, shared_secret, onion_hash,
         incoming_channel, incoming_htlc_u64, payment_hash, incoming_msat, incoming_expiry, outgoing_scid_u64,
         outgoing_channel, outgoing_msat, outgoing_expiry, introduced_onion_hash, created_ms)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
       ON CONFLICT DO UPDATE SET state = excluded.state, outgoing_htlc_u64 = excluded.outgoing_htlc_u64,
         preimage = excluded.preimage, failure = excluded.failure, finished_ms = excluded.finished_ms,
         shared_secret = excluded.shared_secret, onion_hash = excluded.onion_hash,
         outgoing_channel = excluded.outgoing_channel, outgoing_msat = excluded.outgoing_msat`,
      ...progressAndKey,
      paymentHash,
      incoming.amountMsat,
      incoming.cltvExpiry,
      u64(outgoing.shortChannelId),
      outgoing.channelIndex,
      outgoing.amountMsat,
      outgoing.cltvExpiry,
      introducedOnionHash,
      createdAtMs,
    );
  }

  /** Rewrites the finished circuits with `after < rowid <= upTo` in the compact format (see `PaymentStore.compact`). */
  compact(after: number, upTo: number): void {
    const sql = `UPDATE circuits SET rowid = rowid, shared_secret = x'', onion_hash = x''
      WHERE rowid > ? AND rowid <= ? AND finished_ms IS NOT NULL`;
    this.#database.run(sql, after, upTo);
  }

  list({ status, ...page }: Page & { readonly status?: ForwardStatus } = {}): ForwardList {
    const { total, rows, next } = this.#page(status, page);
    const { earnedMsat, lostMsat } = this.totals();
    return {
      total,
      feeMsat: earnedMsat - lostMsat,
      forwards: circuitRows.all(this.#database, rows).map(forwardRecord),
      next,
    };
  }

  /** Returns the forwarding fees earned in a period, optionally filtered by channel. */
  earnedWithin(limits: Page): Msat {
    const conditions: Condition[] = [
      ["state = 'settled'"],
      ...over(limits),
      ...within(limits),
      ...paidWithin(this.#database, 'circuits', limits).conditions,
    ];
    const earned = this.#database.get<FeeSum>(
      `SELECT ${SUM_OF_FEES} FROM (SELECT incoming_msat - outgoing_msat AS fee_msat FROM circuits WHERE ${all(conditions)})`,
      ...parametersOf(conditions),
    );
    return this.#soundSum(earned);
  }

  totals(): ForwardTotals {
    const lost = this.#database.get<{ lost_msat: Msat | null }>(
      "SELECT SUM(MAX(outgoing_msat, 0)) AS lost_msat FROM circuits WHERE state = 'lost'",
    );
    const archivedMsat = this.#archived.total('forwards settled').amountMsat;
    return { earnedMsat: this.earnedSince(0) + archivedMsat, lostMsat: lost?.lost_msat ?? 0n };
  }

  /** Returns the fees earned by forwards settled since `sinceMs`. Archived forwards are not included. */
  earnedSince(sinceMs: number): Msat {
    const wholeHour = Math.ceil(sinceMs / HOUR_MS);
    const earned = this.#database.get<FeeSum>(
      `SELECT ${SUM_OF_FEES} FROM (
         SELECT fee_msat FROM circuit_totals WHERE state = 'settled' AND hour >= ?
         UNION ALL
         SELECT incoming_msat - outgoing_msat FROM circuits WHERE state = 'settled' AND finished_ms >= ? AND finished_ms < ?)`,
      wholeHour,
      sinceMs,
      wholeHour * HOUR_MS,
    );
    return this.#soundSum(earned);
  }

  /**
   * Returns settled forwards, the oldest first. It takes a step for each hour, and skips a whole hour by its total, so
   * a late page costs about as much as the first.
   */
  *settled({ sinceMs, untilMs, offset, limit, incoming, outgoing }: SettledQuery): Steps<ForwardRecord[]> {
    const hours = this.#database.all<{ hour: number; total: number }>(
      "SELECT hour, total FROM circuit_totals WHERE state = 'settled' AND hour BETWEEN ? AND ? AND total > 0 ORDER BY hour",
      Math.floor(sinceMs / HOUR_MS),
      Math.floor(untilMs / HOUR_MS),
    );
    const channels = Object.entries({ incoming, outgoing }).flatMap(([end, indexes]) =>
      indexes === undefined ? [] : { end, list: JSON.stringify(indexes) },
    );
    const lists = channels.map(({ list }) => list);
    const among = channels.map(({ end }) => ` AND ${end}_channel IN (SELECT value FROM json_each(?))`);
    const rows = `FROM circuits INDEXED BY circuits_earned
      WHERE state = 'settled' AND finished_ms BETWEEN ? AND ?${among.join('')}`;
    const found: ForwardRecord[] = [];
    for (const { hour, total } of hours) {
      if (found.length >= limit) break;
      const period = [Math.max(sinceMs, hour * HOUR_MS), Math.min(untilMs, (hour + 1) * HOUR_MS - 1)] as const;
      const isWhole = channels.length === 0 && period[1] - period[0] === HOUR_MS - 1;
      const count = (): number =>
        this.#database.get<{ total: number }>(`SELECT COUNT(*) AS total ${rows}`, ...period, ...lists)?.total ?? 0;
      const skipped = offset === 0 ? undefined : isWhole ? total : count();
      if (skipped !== undefined && skipped <= offset) {
        offset -= skipped;
        if (isWhole) continue;
      } else {
        const sql = `SELECT * ${rows} ORDER BY finished_ms, rowid LIMIT ? OFFSET ?`;
        const page = this.#database.all<CircuitRow>(sql, ...period, ...lists, limit - found.length, offset);
        for (const circuit of circuitRows.all(this.#database, page)) found.push(forwardRecord(circuit));
        offset = 0;
      }
      yield;
    }
    return found;
  }

  /** Counts the forwards by status, including archived forwards. */
  counts(): Readonly<Record<ForwardStatus, number>> {
    const count = (status: ForwardStatus): number => this.#page(status, { limit: 0 }).total;
    const ever = (status: 'settled' | 'failed'): number =>
      count(status) + this.#archived.total(`forwards ${status}`).total;
    return { inFlight: count('inFlight'), settled: ever('settled'), failed: ever('failed'), lost: count('lost') };
  }

  #soundSum(sum: FeeSum | undefined): Msat {
    if (sum?.is_damaged === 1) reportDamage(this.#database, ['circuit_totals'], 'a sum of fees is negative');
    return sum?.fee_msat ?? 0n;
  }

  #page(status: ForwardStatus | undefined, page: Page): PageOfRows<CircuitRow> {
    const conditions = [...(status === undefined ? [] : [[WHERE[status]] as const]), ...over(page)];
    const totals = status === 'inFlight' || page.channelIndex !== undefined ? undefined : 'circuit_totals';
    return readPage(this.#database, 'circuits', conditions, page, totals);
  }
}

/**
 * Returns the SQL condition that filters forwards by channel. If the query also filters by settlement time, a unary `+`
 * disables the channel indexes. SQLite then uses the time index instead of scanning the channel's whole history.
 */
function over({ channelIndex, paidSinceMs, paidUntilMs }: Page): Condition[] {
  if (channelIndex === undefined) return [];
  const plus = (paidSinceMs ?? paidUntilMs) === undefined ? '' : '+';
  return [[`(${plus}incoming_channel = ? OR ${plus}outgoing_channel = ?)`, channelIndex, channelIndex]];
}

/** Converts a stored circuit to the format used in API responses and events. */
export function forwardRecord({ state, data, createdAtMs, finishedAtMs }: StoredCircuit): ForwardRecord {
  const { incoming, outgoing, paymentHash, failure } = data;
  return {
    status: state === 'settled' || state === 'failed' || state === 'lost' ? state : 'inFlight',
    state,
    paymentHash,
    incomingChannelIndex: incoming.channelIndex,
    incomingHtlcId: incoming.id,
    incomingMsat: incoming.amountMsat,
    outgoingShortChannelId: outgoing.shortChannelId,
    outgoingChannelIndex: outgoing.channelIndex,
    outgoingHtlcId: outgoing.id,
    outgoingMsat: outgoing.amountMsat,
    isSettledByHook: isSettledByHook(data),
    feeMsat: gainedMsat(state, data),
    failureCode: failure && (failure.by === 'us' ? failure.failure.type : 'downstream'),
    limit: failure?.by === 'us' ? failure.limit : undefined,
    createdAtMs,
    finishedAtMs,
  };
}

function gainedMsat(state: CircuitState, { incoming, outgoing }: CircuitData): Msat {
  if (state === 'settled') return incoming.amountMsat - outgoing.amountMsat;
  return state === 'lost' ? -outgoing.amountMsat : 0n;
}

/**
 * Drops the error packet of a finished circuit to save space, since a peer can make the packet as large as 64 kB. We no
 * longer need the packet: we have irrevocably relayed it upstream, and only the payment's sender can decrypt it.
 */
function withoutReason(failure: CircuitFailure): CircuitFailure {
  return failure.by === 'us' ? failure : { by: 'downstream', reason: new Uint8Array() };
}

export const circuitRows = new RowReader<CircuitRow, StoredCircuit>({
  table: 'circuits',
  key: ['incoming_channel', 'incoming_htlc_u64'],
  formats: { state: stateOf(forwardingMachine) },
  decode: fromRow,
});

/**
 * Makes a circuit from a damaged row. The state follows from the other columns, and the channels repeat their notices
 * after a restart. In the state `offering`, the circuit looks for its outgoing HTLC, and fails if there is none.
 */
function salvaged(row: CircuitRow): StoredCircuit {
  const { data, ...circuit } = fromRow({ ...row, failure: null });
  if (row.preimage !== null) return { ...circuit, data, state: 'settling' };
  if (row.failure === null) return { ...circuit, data, state: row.outgoing_htlc_u64 === null ? 'offering' : 'offered' };
  const failure: CircuitFailure = { by: 'us', failure: { type: 'temporary_node_failure' } };
  return { ...circuit, data: { ...data, failure }, state: 'failing' };
}

function readFailure(text: string): CircuitFailure {
  const failure = decodeJson(text) as CircuitFailure;
  const isWhole =
    failure.by === 'us'
      ? typeof failure.failure.type === 'string'
      : failure.by === 'downstream' && failure.reason instanceof Uint8Array;
  if (isWhole) return failure;
  throw new InvalidValue('its failure is invalid');
}

function fromRow(row: CircuitRow): StoredCircuit {
  return {
    state: row.state,
    data: {
      incoming: {
        channelIndex: row.incoming_channel,
        id: row.incoming_htlc_u64,
        amountMsat: row.incoming_msat,
        cltvExpiry: row.incoming_expiry,
      },
      outgoing: {
        shortChannelId: row.outgoing_scid_u64,
        channelIndex: row.outgoing_channel ?? undefined,
        id: row.outgoing_htlc_u64 ?? undefined,
        amountMsat: row.outgoing_msat,
        cltvExpiry: row.outgoing_expiry,
      },
      paymentHash: row.payment_hash,
      paymentPreimage: row.preimage ?? undefined,
      failure: row.failure === null ? undefined : readFailure(row.failure),
    },
    sharedSecret: row.shared_secret,
    onionHash: row.onion_hash,
    introducedOnionHash: row.introduced_onion_hash ?? undefined,
    createdAtMs: row.created_ms,
    finishedAtMs: row.finished_ms ?? undefined,
  };
}
