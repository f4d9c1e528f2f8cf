/** Flips a bit in the victim's database, and checks that an alarm names it. */
import { checkTables } from '../../../../adapters/sqlite/background-check.ts';
import { ConnectedDatabase } from '../../../../adapters/sqlite/connected-database.ts';
import type { FeedEvent } from '../../../../api/contract/feed.ts';
import { atOnce } from '../../../../common/runtime/slices.ts';
import type { Database } from '../../../../common/storage/database.ts';
import { ROW_CHECKS } from '../../../../daemon/doctor/row-checks.ts';
import { Seeded } from '../../seeded.ts';
import type { Action } from '../moves.ts';
import type { World } from '../world.ts';
import { applyFlips, applyFlipToRow, columnsOf, drawFlip, tablesOf, type Flip } from './bit-flips.ts';
import { RECORDS } from './records.ts';

export class FaultyDisk {
  /** True if the flip has changed only a record. The node's ledger and events may then be wrong, but not its funds. */
  hasDamagedRecord = false;
  #earlierEvents: readonly FeedEvent[] = [];
  readonly #world: World;
  #flip: Flip | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  async flip(move: Action<'flipBit'>): Promise<void> {
    const { victim, mesh, note, rollback, owners } = this.#world;
    const { database } = victim.self;
    if (this.#flip !== undefined || rollback.hasHappened) return;
    if (owners.length > 1) {
      const feed = await victim.ask((api) => api.feed({ after: 0, limit: Number.MAX_SAFE_INTEGER }));
      this.#earlierEvents = feed?.events ?? [];
    }
    if (move.isRunning !== true) await mesh.outcome(victim.self.stop());
    const flip = this.#draw(move);
    const mayBeRenumbered = flip !== undefined && isRowidOfChecksum(database, flip);
    if (flip !== undefined) {
      const { where = '1', columns = [flip.column] } = RECORDS[flip.table] ?? { where: '0' };
      const isRecord = database.get(`SELECT 1 FROM ${flip.table} WHERE ${flip.where} AND ${where}`) !== undefined;
      // An event keeps a wrong amount that was read from the wallet before the hourly check.
      const spoilsLedger = move.isRunning === true && /^wallet_\w+\.\w+_sat,/.test(flip.name);
      this.hasDamagedRecord = spoilsLedger || (isRecord && columns.includes(flip.column));
      mesh.trace(() => `the disk of ${victim.name} flips ${flip.name}`);
      const skipsIndexes =
        move.isRunning === true && move.skipsIndexes === true && database instanceof ConnectedDatabase;
      if ((skipsIndexes ? applyFlipToRow(database, flip) : applyFlips(database, [flip])) > 0) this.#flip = flip;
      if (skipsIndexes && this.#flip !== undefined) victim.self.repair = () => this.#copyTables(flip);
    }
    if (!victim.self.isUp)
      await victim.start().catch((error: unknown) => {
        if (!victim.self.isUp) mesh.world.problem(`${victim.name} does not start with ${flip?.name}: ${String(error)}`);
        throw error;
      });
    if (this.#flip === undefined) return;
    note('flipBit');
    if (move.isRunning !== true && !this.hasDamagedRecord && !mayBeRenumbered) this.#expectAlarm(this.#flip);
  }

  /**
   * Returns the victim's events as they were before the flip, followed by the later ones. Only its events tell what it has
   * paid to other whole nodes, and a damaged record can change or hide one.
   */
  undamaged(events: readonly FeedEvent[]): readonly FeedEvent[] {
    if (!this.hasDamagedRecord) return events;
    const lastId = this.#earlierEvents.at(-1)?.id ?? -1;
    return [...this.#earlierEvents, ...events.filter(({ id }) => id > lastId)];
  }

  /**
   * A flip in a running node may be overwritten before anything reads it. What is left of it must be found by the node's
   * hourly check, which is run here before the verdict.
   */
  check(): void {
    const { victim } = this.#world;
    if (this.#flip !== undefined && victim.self.isUp) atOnce(victim.node.database.check({ withLazy: true }));
  }

  /** A daemon's start copies the tables of a file with a stale index into a new one. */
  #copyTables(flip: Flip): void {
    const { self } = this.#world.victim;
    self.database = self.copyDatabase();
    // A daemon copies a text byte by byte, but this copy has replaced an invalid character.
    const where = `typeof("${flip.column}") = 'text' AND instr("${flip.column}", char(65533))`;
    applyFlips(self.database, [{ ...flip, where }]);
  }

  #draw({ draw, ...wanted }: Action<'flipBit'>): Flip | undefined {
    const random = new Seeded(`flip ${draw}`);
    const { database } = this.#world.victim.self;
    const tables = tablesOf(database).filter((table) => database.get(`SELECT 1 FROM ${table}`) !== undefined);
    const table = tables.find((each) => each === wanted.table) ?? random.pick(tables);
    const columns = random.shuffled(columnsOf(database, table));
    for (const column of [...columns.filter((each) => each === wanted.column), ...columns]) {
      const flip = drawFlip(database, random, table, column);
      if (flip !== undefined) return flip;
    }
    return undefined;
  }

  /** A row that the start does not read has until the daemon's background check, which is run here without its pauses. */
  #expectAlarm({ table, name }: Flip): void {
    const { victim, checks } = this.#world;
    const { database, alarms } = victim.node;
    const isNamed = (): boolean =>
      alarms
        .list()
        .some(({ code, message }) => code === 'storage_repaired' || (code === 'rows_damaged' && names(message, table)));
    if (!isNamed()) {
      atOnce(database.check({ withLazy: true }));
      Array.from(checkTables(database, {}, () => {}, { readers: ROW_CHECKS, withIndexes: false }));
    }
    if (!isNamed()) checks.faults.add(`no alarm of ${victim.name} names the flipped bit in ${name}`);
  }
}

/** The checksum of a table without a key names a rowid. A copy of the database may change that too, so no alarm is due. */
function isRowidOfChecksum(database: Database, { table, column, where }: Flip): boolean {
  const sql = `SELECT 1 FROM row_checksums WHERE ${where} AND list IN (SELECT name FROM sqlite_schema)
    AND NOT EXISTS (SELECT 1 FROM pragma_table_info(list) WHERE pk)
    AND NOT EXISTS (SELECT 1 FROM pragma_index_list(list) WHERE origin = 'u')`;
  return table === 'row_checksums' && column === 'k0_u64' && database.get(sql) !== undefined;
}

/** A damaged checksum is reported under the row that it belongs to, an HTLC under its channel, and a search under its payment. */
const names = (message: string, table: string): boolean =>
  table === 'row_checksums' ||
  message.includes(table.replace(/^htlc.*/, 'channels').replace('payment_searches', 'payments')) ||
  message.includes(table);
