import type { ChannelData } from '../../../machines/channel/data.ts';
import type { HtlcChange, HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { htlcMachine } from '../../../machines/htlc/htlc.machine.ts';
import type { HtlcDetails, HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import type { OutputHtlc } from '../../../machines/onchain/output.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import { toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import { ColumnsChecksum } from '../../common/storage/checksum.ts';
import { readRow, unlessDamaged } from '../../common/storage/damaged-rows.ts';
import { u64, type Database, type SqlParameter } from '../../common/storage/database.ts';
import { outputHtlcOf, PastHtlcs, type PastHtlcRow } from './past-htlcs.ts';

interface HtlcRecord {
  readonly id_u64: bigint;
  readonly direction: 'offered' | 'received';
  readonly amount_msat: Msat;
  readonly payment_hash: Uint8Array;
  readonly cltv_expiry: number;
  readonly onion: Uint8Array;
  readonly path_key: Uint8Array | null;
  readonly extra_fee_msat: Msat | null;
  readonly state: HtlcRow['state'];
  readonly removal: string | null;
  readonly attribution: Uint8Array | null;
}

type PendingRow = Omit<PastHtlcRow, 'last_commitment'> & { readonly checksum: number | null };

/** The peer's signatures cover neither fractions of a satoshi, nor the payment hash of a dust HTLC. */
const CHECKSUM = new ColumnsChecksum(['id_u64', 'amount_msat', 'payment_hash', 'cltv_expiry', 'first_commitment']);

/** An SQL list of the states in which an HTLC is not yet in any signed commitment. */
const UNSIGNED = "'SENT_ADD_HTLC', 'RCVD_ADD_HTLC'";

const IS_HTLC = 'channel_index = ? AND direction = ? AND id_u64 = ?';

/**
 * An SQL condition that selects a range of HTLCs. Its parameters are the channel index, the direction, the first id and
 * the last id.
 */
const IN_RUN = 'channel_index = ? AND direction = ? AND id_u64 BETWEEN ? AND ?';

/**
 * A group of HTLCs that have the same direction and move to the same state. `state` is undefined if the HTLCs were
 * removed.
 */
interface Move {
  readonly direction: HtlcDetails['direction'];
  readonly state: HtlcRow['state'] | undefined;
  readonly ids: bigint[];
}

/**
 * Stores the HTLCs of channels. Each HTLC is written at least five times as its state changes, so we keep those writes
 * cheap:
 * - The onion and the attribution data go into separate tables, and are written only once.
 * - A single statement updates all HTLCs that have consecutive ids and the same new state.
 */
export class HtlcStore {
  readonly #database: Database;
  readonly #past: PastHtlcs;

  constructor(database: Database) {
    this.#database = database;
    this.#past = new PastHtlcs(database);
  }

  load(channelIndex: number): HtlcRow[] {
    const sql = `SELECT * FROM htlcs JOIN htlc_onions USING (channel_index, direction, id_u64)
      LEFT JOIN htlc_attributions USING (channel_index, direction, id_u64)
      WHERE channel_index = ? ORDER BY direction, id_u64`;
    return this.#database
      .all<HtlcRecord & PendingRow>(sql, channelIndex)
      .map((row) => this.#corrected(row))
      .map((row) => ({
        details: {
          direction: row.direction,
          id: row.id_u64,
          amountMsat: row.amount_msat,
          paymentHash: row.payment_hash,
          cltvExpiry: row.cltv_expiry,
          onionRoutingPacket: row.onion,
          ...(row.path_key && { pathKey: row.path_key }),
          ...(row.extra_fee_msat !== null && { extraFeeMsat: row.extra_fee_msat }),
        },
        state: row.state,
        removal: removalOf(row),
      }));
  }

  /** Returns whether a channel's HTLCs match their checksums, and pair up with its onions. */
  areIntact(channelIndex: number, { afterCorrection = false } = {}): boolean {
    const sql = `SELECT htlcs.*, onion IS NOT NULL AS has_onion FROM htlcs
      LEFT JOIN htlc_onions USING (channel_index, direction, id_u64) WHERE channel_index = ?`;
    type Row = PendingRow & Pick<HtlcRecord, 'state'> & { has_onion: number };
    const rows = this.#database.all<Row>(sql, channelIndex);
    const isIntact = (row: Row): boolean =>
      row.has_onion === 1 &&
      row.state in htlcMachine.states &&
      (afterCorrection ? this.#verified(row) !== undefined : (row.checksum ?? CHECKSUM.of(row)) === CHECKSUM.of(row));
    const onions = this.#database.all('SELECT 1 FROM htlc_onions WHERE channel_index = ?', channelIndex);
    return rows.every(isIntact) && onions.length === rows.length;
  }

  save(channel: ChannelData, changes: readonly HtlcChange[]): void {
    const moves = new Map<string, Move>();
    for (const { before, after } of changes) {
      if (after !== undefined && (after.details !== before?.details || after.removal !== before.removal)) {
        if (after.details !== before?.details) this.#add(channel, after);
        if (after.removal !== before?.removal) this.#saveRemoval(channel, after, before?.removal);
      } else if (before !== undefined) {
        const { direction, id } = before.details;
        const name = after?.state ?? direction;
        const move = moves.get(name) ?? { direction, state: after?.state, ids: [] };
        move.ids.push(u64(id));
        moves.set(name, move);
      }
    }
    for (const { direction, state, ids } of moves.values()) {
      for (const { first, last } of runsOf(ids)) {
        const run = [channel.channelIndex, direction, first, last];
        if (state === undefined) this.#end(channel, run);
        else this.#database.run(`UPDATE htlcs SET state = ? WHERE ${IN_RUN}`, state, ...run);
      }
    }
  }

  /** Returns every packet for which the journal has a placeholder, even if other columns are corrupt. */
  packets(): Uint8Array[] {
    const sql = `SELECT onion AS packet FROM htlc_onions UNION ALL SELECT attribution FROM htlc_attributions
      UNION ALL SELECT unhex(coalesce(removal ->> '$.reason."$x"', removal ->> '$.fulfillmentPayload."$x"'))
      FROM htlcs WHERE json_valid(removal)`;
    return this.#database.all<{ packet: Uint8Array | null }>(sql).flatMap(({ packet }) => packet ?? []);
  }

  /**
   * Replaces a channel's stored HTLCs with `rows`. The rows do not say in which commitment each HTLC first appeared. To
   * be safe, we record each HTLC as possibly present in every earlier remote commitment.
   */
  replace(channel: ChannelData, rows: readonly HtlcRow[]): void {
    for (const table of ['htlcs', 'htlc_onions', 'htlc_attributions'])
      this.#database.run(`DELETE FROM ${table} WHERE channel_index = ?`, channel.channelIndex);
    for (const row of rows) {
      this.#add({ ...channel, remoteCommitmentNumber: 0 }, row);
      this.#saveRemoval(channel, row);
    }
  }

  /**
   * Returns the HTLCs that may have had an output in the given remote commitment. The result includes resolved HTLCs,
   * and HTLCs that were still pending at the start of the turn.
   *
   * We need the pending HTLCs because a single `revoke_and_ack` can both revoke the commitment and remove an HTLC. The
   * database still lists that HTLC as pending until the end of the turn.
   */
  past(channelIndex: number, commitmentNumber: number, missingSats: readonly Sat[] = []): OutputHtlc[] {
    const sql = `SELECT * FROM htlcs WHERE channel_index = ? AND first_commitment <= ? AND state NOT IN (${UNSIGNED})`;
    const pending = this.#database.all<PendingRow>(sql, channelIndex, commitmentNumber);
    return [
      ...this.#past.of(channelIndex, commitmentNumber, missingSats),
      ...pending.map((row) => outputHtlcOf(this.#corrected(row))),
    ];
  }

  /** A bit may flip after the start has checked the row. A past HTLC must not get a valid checksum for the wrong value. */
  #corrected<Row extends PendingRow>(row: Row): Row {
    return this.#verified(row) ?? row;
  }

  #verified<Row extends PendingRow>(row: Row): Row | undefined {
    const id = ['htlcs', row.channel_index, row.id_u64] as const;
    return unlessDamaged(() => readRow(this.#database, id, () => CHECKSUM.verified(this.#database, id, row)));
  }

  /**
   * Inserts an HTLC. An unsigned HTLC with the same id may have been dropped earlier in this turn. In that case, the
   * new HTLC overwrites the dropped HTLC's row.
   */
  #add({ channelIndex, remoteCommitmentNumber }: ChannelData, { details, state }: HtlcRow): void {
    const { direction, id, amountMsat, paymentHash, cltvExpiry, onionRoutingPacket, pathKey } = details;
    const key = [channelIndex, direction, u64(id)];
    this.#database.run(
      `INSERT INTO htlcs (channel_index, direction, id_u64, amount_msat, payment_hash, cltv_expiry, first_commitment,
         state, checksum)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)
       ON CONFLICT DO UPDATE SET state = excluded.state, first_commitment = excluded.first_commitment, checksum = excluded.checksum,
         amount_msat = excluded.amount_msat, payment_hash = excluded.payment_hash, cltv_expiry = excluded.cltv_expiry`,
      ...key,
      amountMsat,
      paymentHash,
      cltvExpiry,
      remoteCommitmentNumber,
      state,
      CHECKSUM.of({
        id_u64: id,
        amount_msat: amountMsat,
        payment_hash: paymentHash,
        cltv_expiry: cltvExpiry,
        first_commitment: remoteCommitmentNumber,
      }),
    );
    this.#database.run(
      'INSERT OR REPLACE INTO htlc_onions VALUES (?, ?, ?, ?, ?, ?)',
      ...key,
      onionRoutingPacket,
      pathKey,
      details.extraFeeMsat,
    );
  }

  /**
   * Writes an HTLC's removal, meaning its fulfillment or failure. The peer may have sent a removal for this HTLC
   * before, without ever committing to it. In that case, `earlier` is the old removal, and this call deletes or
   * overwrites it.
   */
  #saveRemoval({ channelIndex }: ChannelData, { details, state, removal }: HtlcRow, earlier?: HtlcRemoval): void {
    const key = [channelIndex, details.direction, u64(details.id)];
    const text = removal && encodeJson({ ...removal, attribution: undefined });
    this.#database.run(`UPDATE htlcs SET state = ?, removal = ? WHERE ${IS_HTLC}`, state, text, ...key);
    if (earlier !== undefined) this.#database.run(`DELETE FROM htlc_attributions WHERE ${IS_HTLC}`, ...key);
    if (removal !== undefined && removal.kind !== 'malformed' && removal.attribution !== undefined)
      this.#database.run('INSERT INTO htlc_attributions VALUES (?, ?, ?, ?)', ...key, removal.attribution);
  }

  /**
   * Moves resolved HTLCs to `PastHtlcs`.
   *
   * Two kinds of HTLC are simply deleted:
   * - HTLCs below the dust limit, since they have no output.
   * - HTLCs that were dropped before anyone signed them. They were never in a commitment, and a peer could create any
   *   number of them.
   */
  #end({ remoteCommitmentNumber, remote }: ChannelData, run: readonly SqlParameter[]): void {
    const sql = `SELECT * FROM htlcs WHERE amount_msat >= ? AND state NOT IN (${UNSIGNED}) AND ${IN_RUN}`;
    for (const row of this.#database.all<PendingRow>(sql, toMsat(remote?.dustLimitSatoshis ?? 0n), ...run))
      this.#past.add({ last_commitment: remoteCommitmentNumber, ...this.#corrected(row) });
    for (const table of ['htlcs', 'htlc_onions', 'htlc_attributions'])
      this.#database.run(`DELETE FROM ${table} WHERE ${IN_RUN}`, ...run);
  }
}

function removalOf({ removal, attribution }: HtlcRecord): HtlcRemoval | undefined {
  if (removal === null) return undefined;
  return { ...(decodeJson(removal) as HtlcRemoval), ...(attribution && { attribution }) };
}

/** Groups the ids into ranges of consecutive numbers. */
function runsOf(ids: bigint[]): { first: bigint; last: bigint }[] {
  const runs: { first: bigint; last: bigint }[] = [];
  for (const id of ids.sort((a, b) => (a < b ? -1 : 1))) {
    const run = runs.at(-1);
    if (run?.last === id - 1n) run.last = id;
    else runs.push({ first: id, last: id });
  }
  return runs;
}
