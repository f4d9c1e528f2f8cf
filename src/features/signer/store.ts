import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import type { Database, Migration, SqlParameter } from '../../common/storage/database.ts';
import { htlcKey } from '../../lightning/payments/switch/htlc-key.ts';

export const signerMigrations: readonly Migration[] = [
  {
    name: 'tables',
    sql: `
      CREATE TABLE signer (first_index INTEGER NOT NULL, first_height INTEGER) STRICT;
      CREATE TABLE signer_channels (
        channel_index INTEGER PRIMARY KEY, terms_hash BLOB NOT NULL, is_opened INTEGER NOT NULL,
        is_admitted INTEGER NOT NULL, close_fee_sat INTEGER NOT NULL
      ) STRICT;
      CREATE TABLE signer_offers (
        channel_index INTEGER, id INTEGER, amount_msat INTEGER NOT NULL, incoming_index INTEGER, incoming_id INTEGER,
        charged_period INTEGER, PRIMARY KEY (channel_index, id)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE signer_preimages (
        channel_index INTEGER, id INTEGER, preimage BLOB NOT NULL, PRIMARY KEY (channel_index, id)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE signer_usage (
        kind TEXT, period INTEGER, amount_msat INTEGER NOT NULL, PRIMARY KEY (kind, period)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE signer_spends (txid TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
    `,
  },
];

/** What the signer remembers of a channel beside its statechart. The row stays forever, since it reserves the keys. */
export interface ChannelRecord {
  readonly termsHash: Uint8Array;
  /** True once the channel has had a statechart on disk, which may have revealed secrets. */
  readonly isOpened: boolean;
  /** True once the channel has counted towards the daily number of channels. */
  readonly isAdmitted: boolean;
  /** The highest cost to us of any closing transaction that we have signed. */
  readonly closeFeeSat: Sat;
}

/** An outgoing HTLC that the signer has signed. A forward stays until its incoming HTLC is resolved too. */
export interface Offer extends HtlcLocation {
  readonly amountMsat: Msat;
  readonly incoming: HtlcLocation | undefined;
  /** The period in which the amount was charged to the spending limit. Undefined if `incoming` covers the offer. */
  readonly chargedPeriod: number | undefined;
}

export interface Preimage extends HtlcLocation {
  readonly paymentPreimage: Uint8Array;
}

/** Payments and fees are counted in msat, and channels one by one. */
export type Usage = 'payments' | 'fees' | 'channels';

const PERIOD_MS = 10 * 60_000;
/** A charge counts for the rest of its period and for this many more, so for at least 24 hours. */
const PERIODS = 144;

/**
 * Holds the signer's own state in memory, and writes the changes in the same database transaction as the channels.
 * It is a participant of each turn.
 */
export class SignerStore {
  readonly #database: Database;
  readonly #now: () => number;
  readonly #offers = new Map<string, Offer>();
  readonly #forwards = new Map<string, Offer>();
  readonly #preimages = new Map<string, Preimage>();
  readonly #channels = new Map<number, ChannelRecord | undefined>();
  readonly #usage: Record<Usage, Map<number, bigint>> = { payments: new Map(), fees: new Map(), channels: new Map() };
  /** The turn's writes. A later write to the same row replaces an earlier one. */
  readonly #writes = new Map<string, () => void>();
  firstIndex = 0;
  firstHeight: number | undefined;
  nextIndex = 0;

  constructor(database: Database, now: () => number) {
    this.#database = database;
    this.#now = now;
    database.migrate('signer', signerMigrations);
    this.reset();
  }

  /** Prepares the database of a new signer, which opens no channel below `firstIndex`. */
  static create(database: Database, firstIndex: number): void {
    database.migrate('signer', signerMigrations);
    database.run('INSERT INTO signer (first_index) VALUES (?)', firstIndex);
  }

  begin(height: number): void {
    this.firstHeight = height;
    this.#write('signer', 'UPDATE signer SET first_height = ?', height);
  }

  channel(channelIndex: number): ChannelRecord | undefined {
    const known = this.#channels.get(channelIndex);
    if (known !== undefined) return known;
    const sql = 'SELECT * FROM signer_channels WHERE channel_index = ?';
    const row = this.#database.get<{
      terms_hash: Uint8Array;
      is_opened: number;
      is_admitted: number;
      close_fee_sat: Sat;
    }>(sql, channelIndex);
    const record = row && {
      termsHash: row.terms_hash,
      isOpened: row.is_opened === 1,
      isAdmitted: row.is_admitted === 1,
      closeFeeSat: row.close_fee_sat,
    };
    if (record !== undefined) this.#channels.set(channelIndex, record);
    return record;
  }

  putChannel(channelIndex: number, record: ChannelRecord): void {
    this.#channels.set(channelIndex, record);
    this.nextIndex = Math.max(this.nextIndex, channelIndex + 1);
    const sql = 'INSERT OR REPLACE INTO signer_channels VALUES (?, ?, ?, ?, ?)';
    const { termsHash, isOpened, isAdmitted, closeFeeSat } = record;
    this.#write(`channel ${channelIndex}`, sql, channelIndex, termsHash, isOpened, isAdmitted, closeFeeSat);
  }

  offer(outgoing: HtlcLocation): Offer | undefined {
    return this.#offers.get(htlcKey(outgoing));
  }

  /** Returns the offer that this incoming HTLC pays for. */
  forward(incoming: HtlcLocation): Offer | undefined {
    return this.#forwards.get(htlcKey(incoming));
  }

  forwards(): Iterable<Offer> {
    return this.#forwards.values();
  }

  putOffer(offer: Offer): void {
    const { channelIndex, id, amountMsat, incoming, chargedPeriod } = offer;
    this.#keep(offer);
    const row = [channelIndex, id, amountMsat, incoming?.channelIndex, incoming?.id, chargedPeriod];
    this.#write(`offer ${htlcKey(offer)}`, 'INSERT OR REPLACE INTO signer_offers VALUES (?, ?, ?, ?, ?, ?)', ...row);
  }

  deleteOffer(offer: Offer): void {
    this.#offers.delete(htlcKey(offer));
    if (offer.incoming !== undefined) this.#forwards.delete(htlcKey(offer.incoming));
    const sql = 'DELETE FROM signer_offers WHERE channel_index = ? AND id = ?';
    this.#write(`offer ${htlcKey(offer)}`, sql, offer.channelIndex, offer.id);
  }

  /** Drops what is left of a channel that has ended, except for forwards that still depend on their incoming HTLC. */
  forgetChannel(channelIndex: number): void {
    for (const offer of this.#offers.values())
      if ((offer.incoming ?? offer).channelIndex === channelIndex) this.deleteOffer(offer);
    for (const preimage of this.#preimages.values())
      if (preimage.channelIndex === channelIndex) this.deletePreimage(preimage);
    if (!this.#writes.has(`channel ${channelIndex}`)) this.#channels.delete(channelIndex);
  }

  /** Returns the preimages of the incoming HTLCs whose channels have not been told to fulfill them. */
  preimages(): Preimage[] {
    return [...this.#preimages.values()];
  }

  hasPreimage(incoming: HtlcLocation): boolean {
    return this.#preimages.has(htlcKey(incoming));
  }

  putPreimage(preimage: Preimage): void {
    const { channelIndex, id, paymentPreimage } = preimage;
    this.#preimages.set(htlcKey(preimage), preimage);
    const sql = 'INSERT OR REPLACE INTO signer_preimages VALUES (?, ?, ?)';
    this.#write(`preimage ${htlcKey(preimage)}`, sql, channelIndex, id, paymentPreimage);
  }

  deletePreimage(incoming: HtlcLocation): void {
    if (!this.#preimages.delete(htlcKey(incoming))) return;
    const sql = 'DELETE FROM signer_preimages WHERE channel_index = ? AND id = ?';
    this.#write(`preimage ${htlcKey(incoming)}`, sql, incoming.channelIndex, incoming.id);
  }

  /** Returns the total of the last 24 hours. If the clock was set back, the charges of later times count too. */
  used(kind: Usage): bigint {
    const first = this.#period - PERIODS;
    let total = 0n;
    for (const [period, amount] of this.#usage[kind]) if (period >= first) total += amount;
    return total;
  }

  /** Adds to the present period, and returns that period. */
  charge(kind: Usage, amount: bigint): number {
    const period = this.#period;
    if (!this.#usage[kind].has(period)) {
      for (const old of this.#usage[kind].keys()) if (old < period - PERIODS) this.#usage[kind].delete(old);
      this.#write(`old ${kind}`, 'DELETE FROM signer_usage WHERE kind = ? AND period < ?', kind, period - PERIODS);
    }
    this.#setUsage(kind, period, (this.#usage[kind].get(period) ?? 0n) + amount);
    return period;
  }

  /** Takes back the charge for an offer, which has cost us nothing after all. */
  refund({ amountMsat, chargedPeriod }: Offer): void {
    const usedMsat = this.#usage.payments.get(chargedPeriod ?? -1);
    if (chargedPeriod !== undefined && usedMsat !== undefined)
      this.#setUsage('payments', chargedPeriod, usedMsat - amountMsat);
  }

  /** Returns whether the node has asked for this wallet transaction, and the signer has signed it. */
  hasSpend(txid: string): boolean {
    return this.#database.get('SELECT 1 FROM signer_spends WHERE txid = ?', txid) !== undefined;
  }

  /** `record` writes to the wallet, in the turn's database transaction. */
  putSpend(txid: string, record: () => void): void {
    this.#write(`spend ${txid}`, 'INSERT OR IGNORE INTO signer_spends VALUES (?)', txid);
    this.#writes.set(`wallet ${txid}`, record);
  }

  persist(): void {
    for (const write of this.#writes.values()) write();
  }

  committed(): void {
    this.#writes.clear();
  }

  reset(): void {
    const database = this.#database;
    const usage = Object.values(this.#usage);
    for (const map of [this.#writes, this.#offers, this.#forwards, this.#preimages, this.#channels, ...usage])
      map.clear();
    const own = database.get<{ first_index: number; first_height: number | null; next_index: number | null }>(
      'SELECT *, (SELECT MAX(channel_index) + 1 FROM signer_channels) AS next_index FROM signer',
    );
    if (own === undefined) throw new Error(`${database.path} is not the database of a signer`);
    this.firstIndex = own.first_index;
    this.firstHeight = own.first_height ?? undefined;
    this.nextIndex = own.next_index ?? own.first_index;
    for (const row of database.all<OfferRow>('SELECT * FROM signer_offers')) {
      const { incoming_index: channelIndex, incoming_id: id } = row;
      this.#keep({
        ...locationOf(row),
        amountMsat: row.amount_msat,
        incoming: channelIndex === null || id === null ? undefined : { channelIndex, id: BigInt(id) },
        chargedPeriod: row.charged_period ?? undefined,
      });
    }
    for (const row of database.all<LocationRow & { preimage: Uint8Array }>('SELECT * FROM signer_preimages'))
      this.#preimages.set(htlcKey(locationOf(row)), { ...locationOf(row), paymentPreimage: row.preimage });
    for (const row of database.all<{ kind: Usage; period: number; amount_msat: Msat }>('SELECT * FROM signer_usage'))
      this.#usage[row.kind].set(row.period, row.amount_msat);
  }

  get #period(): number {
    return Math.floor(this.#now() / PERIOD_MS);
  }

  #setUsage(kind: Usage, period: number, amount: bigint): void {
    this.#usage[kind].set(period, amount);
    this.#write(`${kind} ${period}`, 'INSERT OR REPLACE INTO signer_usage VALUES (?, ?, ?)', kind, period, amount);
  }

  #keep(offer: Offer): void {
    this.#offers.set(htlcKey(offer), offer);
    if (offer.incoming !== undefined) this.#forwards.set(htlcKey(offer.incoming), offer);
  }

  #write(row: string, sql: string, ...parameters: readonly SqlParameter[]): void {
    this.#writes.set(row, () => this.#database.run(sql, ...parameters));
  }
}

interface LocationRow {
  readonly channel_index: number;
  readonly id: number;
}

interface OfferRow extends LocationRow {
  readonly amount_msat: Msat;
  readonly incoming_index: number | null;
  readonly incoming_id: number | null;
  readonly charged_period: number | null;
}

const locationOf = (row: LocationRow): HtlcLocation => ({ channelIndex: row.channel_index, id: BigInt(row.id) });
