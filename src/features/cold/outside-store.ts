import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { OutsideState } from '../../../machines/batch/batch.ts';
import type { DisplayTxid, NodeId } from '../../../protocols/units.ts';
import type { ChainEvent } from '../../bitcoin/chain/chain.ts';
import { storedTransaction } from '../../bitcoin/chain/stored-transaction.ts';
import { readUnsigned, type UnsignedPsbt } from '../../bitcoin/cold/funding-psbt.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { isNodeId, oneOf, RowReader } from '../../common/storage/row-reader.ts';

export const outsideMigrations: readonly Migration[] = [
  {
    name: 'fundings by PSBT',
    sql: `
      CREATE TABLE outside_fundings (
        txid TEXT PRIMARY KEY,
        psbt BLOB NOT NULL,
        channels TEXT NOT NULL,
        opened_height INTEGER NOT NULL,
        state TEXT NOT NULL,
        reason TEXT,
        signed BLOB,
        spender_txid TEXT,
        spender_height INTEGER,
        stray_txid TEXT,
        stray_height INTEGER
      ) STRICT;
    `,
  },
];

export interface FundedChannel {
  readonly channelIndex: number;
  readonly nodeId: NodeId;
  readonly outputIndex: number;
}

/** A batch that an outside wallet pays for. It is kept until no reorg can change its fate. */
export interface OutsideFunding {
  readonly txid: DisplayTxid;
  readonly psbt: UnsignedPsbt;
  readonly channels: readonly FundedChannel[];
  readonly openedHeight: number;
  readonly state: OutsideState;
  /** Says why the batch was cancelled. */
  readonly reason: string | undefined;
  readonly signed: Transaction | undefined;
  /** The first transaction in a block that spends one of the coins: the funding, or one in its place. */
  readonly spender: { readonly txid: DisplayTxid; readonly height: number } | undefined;
  /** Another transaction in a block pays to a funding script. No commitment spends that output. */
  readonly strayTxid: DisplayTxid | undefined;
}

interface Row {
  readonly txid: DisplayTxid;
  readonly channels: string;
  readonly opened_height: number;
  readonly state: OutsideState;
  readonly reason: string | null;
  readonly signed: Uint8Array | null;
  readonly spender_txid: DisplayTxid | null;
  readonly spender_height: number | null;
  readonly stray_txid: DisplayTxid | null;
}

export const sharesCoins = (one: Transaction, other: Transaction): boolean =>
  one.ins.some(({ hash, index }) => other.ins.some((input) => input.index === index && equals(input.hash, hash)));

/** Tells whether a transaction pays to the funding script of one of the batch's channels. */
export const paysChannels = ({ outs }: Transaction, { psbt, channels }: OutsideFunding): boolean =>
  channels.some(({ outputIndex }) => {
    const { script = new Uint8Array() } = psbt.transaction.outs[outputIndex] ?? {};
    return outs.some((output) => equals(output.script, script));
  });

export class OutsideStore {
  readonly #database: Database;
  /** A PSBT may be large and never changes, and each block asks for it. */
  readonly #psbts = new Map<DisplayTxid, UnsignedPsbt>();

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the oldest first. */
  all(): OutsideFunding[] {
    const sql = `SELECT txid, channels, opened_height, state, reason, signed, spender_txid, spender_height, stray_txid
      FROM outside_fundings ORDER BY rowid`;
    return outsideRows.all(this.#database, this.#database.all(sql)).flatMap((funding) => {
      const psbt = this.#psbtOf(funding.txid);
      return psbt === undefined ? [] : [{ psbt, ...funding }];
    });
  }

  get(txid: DisplayTxid): OutsideFunding | undefined {
    return this.all().find((funding) => funding.txid === txid);
  }

  add(psbt: UnsignedPsbt, channels: readonly FundedChannel[], openedHeight: number): void {
    const sql = `INSERT INTO outside_fundings (txid, psbt, channels, opened_height, state) VALUES (?, ?, ?, ?, 'completing')`;
    this.#database.run(sql, psbt.transaction.getId(), psbt.bytes, JSON.stringify(channels), openedHeight);
  }

  setState(txid: DisplayTxid, state: OutsideState, reason: string | undefined): void {
    const sql = 'UPDATE outside_fundings SET state = ?, reason = COALESCE(reason, ?) WHERE txid = ?';
    this.#database.run(sql, state, reason, txid);
  }

  setSigned(signed: Transaction): void {
    this.#database.run('UPDATE outside_fundings SET signed = ? WHERE txid = ?', signed.toBuffer(), signed.getId());
  }

  remove(txid: DisplayTxid): void {
    this.#database.run('DELETE FROM outside_fundings WHERE txid = ?', txid);
    this.#psbts.delete(txid);
  }

  /** A light node finds the blocks that spend the coins by these scripts. */
  watchedScripts(): Uint8Array[] {
    return this.all().flatMap(({ psbt }) => psbt.utxos.map(({ script }) => script));
  }

  /** Notes what a block does with the coins. It runs within the block's database transaction. */
  handleChainEvent(event: ChainEvent): void {
    const database = this.#database;
    const { height } = event.block;
    for (const funding of this.all()) {
      const note = (role: 'spender' | 'stray', by: Transaction | undefined): void => {
        const sql = `UPDATE outside_fundings SET ${role}_txid = ?, ${role}_height = ? WHERE txid = ? AND ${role}_txid IS NULL`;
        if (by !== undefined) database.run(sql, by.getId(), height, funding.txid);
      };
      if (event.type === 'blockConnected') {
        const { transactions } = event.block;
        const isStray = (each: Transaction): boolean => paysChannels(each, funding) && each.getId() !== funding.txid;
        const spender = transactions.find((each) => sharesCoins(each, funding.psbt.transaction));
        note('spender', spender);
        // The owner's wallet may have broadcast it. After a reorg this node offers it to the chain again.
        if (spender?.getId() === funding.txid && spender.hasWitnesses()) this.setSigned(spender);
        note('stray', transactions.find(isStray));
        continue;
      }
      for (const role of ['spender', 'stray']) {
        const sql = `UPDATE outside_fundings SET ${role}_txid = NULL, ${role}_height = NULL WHERE txid = ? AND ${role}_height >= ?`;
        database.run(sql, funding.txid, height);
      }
    }
  }

  #psbtOf(txid: DisplayTxid): UnsignedPsbt | undefined {
    const sql = 'SELECT txid, psbt FROM outside_fundings WHERE txid = ?';
    const psbt = this.#psbts.get(txid) ?? psbtRows.ifSound(this.#database, this.#database.get(sql, txid));
    if (psbt !== undefined) this.#psbts.set(txid, psbt);
    return psbt;
  }
}

export const outsideRows = new RowReader<Row, Omit<OutsideFunding, 'psbt'>>({
  table: 'outside_fundings',
  key: ['txid'],
  formats: { state: oneOf(['completing', 'awaitingOwner', 'published', 'cancelled']) },
  decode(row) {
    const channels = JSON.parse(row.channels) as FundedChannel[];
    const isWhole = ({ channelIndex, nodeId, outputIndex }: FundedChannel): boolean =>
      isNodeId(nodeId) && channelIndex >= 0 && outputIndex >= 0;
    if (!channels.every(isWhole)) throw new InvalidValue('one of its channels is invalid');
    return {
      txid: row.txid,
      channels,
      openedHeight: row.opened_height,
      state: row.state,
      reason: row.reason ?? undefined,
      signed: row.signed === null ? undefined : storedTransaction({ txid: row.txid, raw: row.signed }),
      spender: row.spender_txid === null ? undefined : { txid: row.spender_txid, height: row.spender_height ?? 0 },
      strayTxid: row.stray_txid ?? undefined,
    };
  },
});

export const psbtRows = new RowReader<{ readonly txid: DisplayTxid; readonly psbt: Uint8Array }, UnsignedPsbt>({
  table: 'outside_fundings',
  key: ['txid'],
  decode(row) {
    const psbt = readUnsigned(row.psbt);
    if (psbt.transaction.getId() !== row.txid) throw new InvalidValue('its PSBT does not match its txid');
    return psbt;
  },
});
