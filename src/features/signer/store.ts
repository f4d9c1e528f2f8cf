import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { Custody } from '../../../machines/signer/custody.machine.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import { htlcKey } from '../../lightning/payments/switch/htlc-key.ts';
import { Approvals } from './approvals.ts';
import { SignerLog } from './log.ts';
import { signerMigrations } from './schema.ts';
import { TurnWrites } from './turn-writes.ts';
import { Usage } from './usage.ts';

/** What the signer remembers of a channel beside its statechart. The row stays forever, since it reserves the keys. */
export interface ChannelRecord {
  readonly termsHash: Uint8Array;
  /** True once the channel has had a statechart on disk, which may have revealed secrets. */
  readonly isOpened: boolean;
  /** True once the channel has counted towards the daily number of channels. */
  readonly isAdmitted: boolean;
  /** The highest feerate of any commitment that we have signed. The peer can still broadcast a revoked one. */
  readonly highestFeeratePerKw: number;
  /** The least that any closing transaction which we have signed pays to the owner. */
  readonly payoutSat: Sat | undefined;
}

/** An outgoing HTLC that the signer has signed. A forward stays until its incoming HTLC is resolved too. */
export interface Offer extends HtlcLocation {
  readonly amountMsat: Msat;
  readonly incoming: HtlcLocation | undefined;
  /** What answers for the amount: the incoming HTLC, the spending limit, or an approval of the owner. */
  readonly backing: 'cover' | 'limit' | 'approval';
}

export interface Preimage extends HtlcLocation {
  readonly paymentPreimage: Uint8Array;
}

/**
 * Holds the signer's own state in memory, and writes the changes in the same database transaction as the channels.
 * It is a participant of each turn.
 */
export class SignerStore {
  readonly usage: Usage;
  readonly approvals: Approvals;
  readonly log: SignerLog;
  readonly #database: Database;
  readonly #writes: TurnWrites;
  readonly #offers = new Map<string, Offer>();
  readonly #forwards = new Map<string, Offer>();
  /** By channel index, and then by HTLC id. */
  readonly #preimages = new Map<number, Map<bigint, Preimage>>();
  /** The channels that have got a preimage. `claimIncoming` empties this set. */
  readonly withNewPreimages: Set<number> = new Set();
  readonly #channels = new Map<number, ChannelRecord | undefined>();
  firstIndex = 0;
  firstHeight: number | undefined;
  nextIndex = 0;
  custody: Custody = 'serving';
  /** See `Feerates.allowedPerKw`. */
  allowedFeeratePerKw = 0;

  constructor(database: Database, now: () => number) {
    this.#database = database;
    this.#writes = new TurnWrites(database);
    this.usage = new Usage(this.#writes, now);
    this.approvals = new Approvals(this.#writes, now);
    this.log = new SignerLog(this.#writes, now);
    database.migrate('signer', signerMigrations);
    this.reset();
  }

  /** Prepares the database of a new signer, which opens no channel below `firstIndex`. */
  static create(database: Database, firstIndex: number): void {
    database.migrate('signer', signerMigrations);
    database.run('INSERT INTO signer (first_index) VALUES (?)', firstIndex);
  }

  begin(height: number, firstIndex: number): void {
    this.firstHeight = height;
    this.firstIndex = this.nextIndex = firstIndex;
    this.#writes.run('signer', 'UPDATE signer SET first_height = ?, first_index = ?', height, firstIndex);
  }

  setCustody(custody: Custody): void {
    if (custody !== this.custody) this.#writes.run('custody', 'UPDATE signer SET custody = ?', custody);
    this.custody = custody;
  }

  setAllowedFeerate(feeratePerKw: number): void {
    this.allowedFeeratePerKw = feeratePerKw;
    this.#writes.run('feerate', 'UPDATE signer SET allowed_feerate = ?', feeratePerKw);
  }

  channel(channelIndex: number): ChannelRecord | undefined {
    const known = this.#channels.get(channelIndex);
    if (known !== undefined) return known;
    const sql = 'SELECT * FROM signer_channels WHERE channel_index = ?';
    const row = this.#database.get<{
      terms_hash: Uint8Array;
      is_opened: number;
      is_admitted: number;
      highest_feerate: number;
      payout_sat: Sat | null;
    }>(sql, channelIndex);
    const record = row && {
      termsHash: row.terms_hash,
      isOpened: row.is_opened === 1,
      isAdmitted: row.is_admitted === 1,
      highestFeeratePerKw: row.highest_feerate,
      payoutSat: row.payout_sat ?? undefined,
    };
    if (record !== undefined) this.#channels.set(channelIndex, record);
    return record;
  }

  putChannel(channelIndex: number, record: ChannelRecord): void {
    this.#channels.set(channelIndex, record);
    this.nextIndex = Math.max(this.nextIndex, channelIndex + 1);
    const { termsHash, isOpened, isAdmitted, highestFeeratePerKw, payoutSat } = record;
    const row = [channelIndex, termsHash, isOpened, isAdmitted, highestFeeratePerKw, payoutSat];
    this.#writes.run(
      `channel ${channelIndex}`,
      'INSERT OR REPLACE INTO signer_channels VALUES (?, ?, ?, ?, ?, ?)',
      ...row,
    );
  }

  /** Changes the record of a channel that the signer has opened itself, and so not restored from a backup. */
  updateChannel(channelIndex: number, change: Partial<ChannelRecord>): void {
    const record = this.channel(channelIndex);
    if (record !== undefined) this.putChannel(channelIndex, { ...record, ...change });
  }

  offers(): Iterable<Offer> {
    return this.#offers.values();
  }

  offer(outgoing: HtlcLocation): Offer | undefined {
    return this.#offers.get(htlcKey(outgoing));
  }

  /** Returns the offer that this incoming HTLC pays for. */
  forward(incoming: HtlcLocation): Offer | undefined {
    return this.#forwards.get(htlcKey(incoming));
  }

  putOffer(offer: Offer): void {
    const { channelIndex, id, amountMsat, incoming, backing } = offer;
    this.#keep(offer);
    const row = [channelIndex, id, amountMsat, incoming?.channelIndex, incoming?.id, backing];
    this.#writes.run(
      `offer ${htlcKey(offer)}`,
      'INSERT OR REPLACE INTO signer_offers VALUES (?, ?, ?, ?, ?, ?)',
      ...row,
    );
  }

  deleteOffer(offer: Offer): void {
    this.#offers.delete(htlcKey(offer));
    if (offer.incoming !== undefined) this.#forwards.delete(htlcKey(offer.incoming));
    const sql = 'DELETE FROM signer_offers WHERE channel_index = ? AND id = ?';
    this.#writes.run(`offer ${htlcKey(offer)}`, sql, offer.channelIndex, offer.id);
  }

  /** Drops what is left of a channel that has ended. The ledger must have settled its offers. */
  forgetChannel(channelIndex: number): void {
    for (const preimage of this.preimagesOf(channelIndex)) this.deletePreimage(preimage);
    if (!this.#writes.has(`channel ${channelIndex}`)) this.#channels.delete(channelIndex);
  }

  channelsWithPreimages(): Iterable<number> {
    return this.#preimages.keys();
  }

  /** Returns the preimages of the incoming HTLCs that the channel has not been told to fulfill. */
  preimagesOf(channelIndex: number): Preimage[] {
    return [...(this.#preimages.get(channelIndex)?.values() ?? [])];
  }

  hasPreimage(incoming: HtlcLocation): boolean {
    return this.#preimages.get(incoming.channelIndex)?.has(incoming.id) === true;
  }

  putPreimage(preimage: Preimage): void {
    const { channelIndex, id, paymentPreimage } = preimage;
    this.#keepPreimage(preimage);
    const sql = 'INSERT OR REPLACE INTO signer_preimages VALUES (?, ?, ?)';
    this.#writes.run(`preimage ${htlcKey(preimage)}`, sql, channelIndex, id, paymentPreimage);
  }

  deletePreimage(incoming: HtlcLocation): void {
    const ofChannel = this.#preimages.get(incoming.channelIndex);
    if (ofChannel?.delete(incoming.id) !== true) return;
    if (ofChannel.size === 0) this.#preimages.delete(incoming.channelIndex);
    const sql = 'DELETE FROM signer_preimages WHERE channel_index = ? AND id = ?';
    this.#writes.run(`preimage ${htlcKey(incoming)}`, sql, incoming.channelIndex, incoming.id);
  }

  /** Returns whether the signer has signed this wallet transaction for the node or the owner, and not for a sweep. */
  hasSpend(txid: string): boolean {
    return this.#database.get('SELECT 1 FROM signer_spends WHERE txid = ?', txid) !== undefined;
  }

  /** `record` writes to the wallet, in the turn's database transaction. */
  putSpend(txid: string, record: () => void): void {
    this.#writes.run(`spend ${txid}`, 'INSERT OR IGNORE INTO signer_spends VALUES (?)', txid);
    this.#writes.call(`wallet ${txid}`, record);
  }

  persist(): void {
    this.#writes.persist();
  }

  committed(): void {
    this.#writes.clear();
  }

  reset(): void {
    const database = this.#database;
    for (const each of [this.#writes, this.#offers, this.#forwards, this.#preimages, this.#channels]) each.clear();
    const own = database.get<OwnRow>(
      'SELECT *, (SELECT MAX(channel_index) + 1 FROM signer_channels) AS next_index FROM signer',
    );
    if (own === undefined) throw new Error(`${database.path} is not the database of a signer`);
    this.firstIndex = own.first_index;
    this.firstHeight = own.first_height ?? undefined;
    this.nextIndex = own.next_index ?? own.first_index;
    this.custody = own.custody;
    this.allowedFeeratePerKw = own.allowed_feerate;
    for (const row of database.all<OfferRow>('SELECT * FROM signer_offers')) {
      const { incoming_index: channelIndex, incoming_id: id } = row;
      this.#keep({
        ...locationOf(row),
        amountMsat: row.amount_msat,
        incoming: channelIndex === null || id === null ? undefined : { channelIndex, id: BigInt(id) },
        // A damaged value must not exempt the HTLC from every limit.
        backing: row.backing === 'cover' || row.backing === 'approval' ? row.backing : 'limit',
      });
    }
    for (const row of database.all<LocationRow & { preimage: Uint8Array }>('SELECT * FROM signer_preimages'))
      this.#keepPreimage({ ...locationOf(row), paymentPreimage: row.preimage });
    this.usage.load();
    this.approvals.load();
  }

  #keepPreimage(preimage: Preimage): void {
    const { channelIndex, id } = preimage;
    this.#preimages.set(
      channelIndex,
      (this.#preimages.get(channelIndex) ?? new Map<bigint, Preimage>()).set(id, preimage),
    );
    this.withNewPreimages.add(channelIndex);
  }

  #keep(offer: Offer): void {
    this.#offers.set(htlcKey(offer), offer);
    if (offer.incoming !== undefined) this.#forwards.set(htlcKey(offer.incoming), offer);
  }
}

interface OwnRow {
  readonly first_index: number;
  readonly first_height: number | null;
  readonly next_index: number | null;
  readonly custody: Custody;
  readonly allowed_feerate: number;
}

interface LocationRow {
  readonly channel_index: number;
  readonly id: number;
}

interface OfferRow extends LocationRow {
  readonly amount_msat: Msat;
  readonly incoming_index: number | null;
  readonly incoming_id: number | null;
  readonly backing: Offer['backing'];
}

const locationOf = (row: LocationRow): HtlcLocation => ({ channelIndex: row.channel_index, id: BigInt(row.id) });
