import { readHeader, workOf, type Header } from '../../../protocols/bitcoin/header.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { atomically, type Database } from '../../common/storage/database.ts';
import type { BlockRef } from '../chain/chain.ts';
import { correctHeaders, headerOf, isChain, type HeaderRow } from './damaged-headers.ts';
import { SAMPLED_BLOCKS, type FeeSample } from './fee-estimator.ts';
import type { BitcoinNetwork } from './networks.ts';

/** The newest headers stay in memory, where the disk cannot damage their heights or their order. */
const RECENT_HEADERS = 288;

/** Keeps the headers of the best chain from the checkpoint on, and what the fees of its newest blocks were. */
export class HeaderStore {
  /** The lowest height that has a header. */
  readonly firstHeight: number;
  /** True if the stored headers were damaged, and had to be corrected or deleted. */
  readonly wasDamaged: boolean;
  readonly #database: Database;
  #tip: BlockRef;
  /** The last of these is the tip. */
  #recent: Header[];

  constructor(database: Database, { checkpoint }: BitcoinNetwork) {
    this.#database = database;
    const edge = (order: string): BlockRef | undefined =>
      database.get(`SELECT height, hash FROM headers ORDER BY height ${order} LIMIT 1`);
    const header = readHeader(bytesOf(checkpoint.header));
    this.wasDamaged = !isChain(database, { height: checkpoint.height, hash: header.hash });
    if (this.wasDamaged)
      atomically(database, () => {
        const corrected = correctHeaders(database);
        database.run('DELETE FROM headers');
        for (const each of corrected) this.#insert(each.height, each.header);
      });
    // A store that began at the checkpoint of an earlier version keeps that.
    const first = edge('ASC');
    if (first === undefined) this.#insert(checkpoint.height, header);
    this.firstHeight = first?.height ?? checkpoint.height;
    const { height, hash } = edge('DESC') ?? { height: checkpoint.height, hash: header.hash };
    this.#tip = { height, hash };
    this.#recent = this.#stored(height - RECENT_HEADERS, height);
  }

  /** The highest header that is not in memory has this height. */
  get #oldHeight(): number {
    return this.#tip.height - this.#recent.length;
  }

  get tip(): BlockRef {
    return this.#tip;
  }

  at(height: number): Header | undefined {
    return this.#between(height - 1, height)[0];
  }

  /** Returns the hashes from one height up to another, both included. */
  hashes(from: number, to: number): string[] {
    return this.#between(from - 1, to).map(({ hash }) => hash);
  }

  /** Returns undefined for a block that is not on the best chain. */
  heightOf(hash: string): number | undefined {
    const place = this.#recent.findLastIndex((header) => header.hash === hash);
    if (place >= 0) return this.#oldHeight + 1 + place;
    return this.#database.get<{ height: number }>('SELECT height FROM headers WHERE hash = ?', hash)?.height;
  }

  /** Returns the parent of a block that has left the best chain. */
  parentOfStale(hash: string): string | undefined {
    const sql = 'SELECT previous_hash AS parent FROM stale_headers WHERE hash = ?';
    return this.#database.get<{ parent: string }>(sql, hash)?.parent;
  }

  /**
   * Names the newest ten blocks and then ever fewer, by which a peer finds where its chain leaves ours. It begins below
   * our tip, so that a peer with the same tip sends that, which shows that it has the block. It grows dense again below
   * `peerHeight`, or a peer that is far behind would send thousands of headers that we have.
   */
  locator(peerHeight: number): string[] {
    const heights: number[] = [];
    const descend = (from: number, above: number): void => {
      for (let at = from, step = 1, count = 1; at > above; at -= step, count++) {
        heights.push(at);
        if (count >= 10) step *= 2;
      }
    };
    const middle = Math.max(this.firstHeight, Math.min(peerHeight, this.#tip.height) - 1);
    descend(this.#tip.height - 1, middle);
    descend(middle, this.firstHeight);
    return [...heights, this.firstHeight].flatMap((height) => this.hashes(height, height));
  }

  /** Tells whether our headers above a height have at least this much work. It reads only as many as that takes. */
  hasWorkAbove(height: number, work: bigint): boolean {
    let sum = 0n;
    for (let at = this.#tip.height; at > height && sum < work; at--) sum += workOf(this.at(at)?.bits ?? 0);
    return sum >= work;
  }

  /** Puts these headers in the place of all above a height. */
  replaceAbove(height: number, headers: readonly Header[]): void {
    const database = this.#database;
    atomically(database, () => {
      for (const { hash, previousHash } of this.#between(height, this.#tip.height))
        database.run('INSERT OR IGNORE INTO stale_headers VALUES (?, ?)', hash, previousHash);
      database.run('DELETE FROM headers WHERE height > ?', height);
      database.run('DELETE FROM fee_samples WHERE height > ?', height);
      for (const [i, header] of headers.entries()) this.#insert(height + 1 + i, header);
    });
    const last = headers.at(-1);
    if (last === undefined) return;
    const kept = this.#between(Math.max(height - RECENT_HEADERS, this.#oldHeight), height);
    this.#recent = [...kept, ...headers].slice(-RECENT_HEADERS);
    this.#tip = { height: height + headers.length, hash: last.hash };
  }

  addSample({ height, feeratePerKw, weight }: FeeSample): void {
    const database = this.#database;
    atomically(database, () => {
      database.run('INSERT OR REPLACE INTO fee_samples VALUES (?, ?, ?)', height, feeratePerKw, weight);
      database.run('DELETE FROM fee_samples WHERE height <= ?', this.#tip.height - SAMPLED_BLOCKS);
    });
  }

  /** Returns the samples, the oldest first. */
  samples(): FeeSample[] {
    return this.#database.all('SELECT height, feerate_per_kw AS feeratePerKw, weight FROM fee_samples ORDER BY height');
  }

  /** Returns the headers above one height, up to and including another. */
  #between(above: number, to: number): Header[] {
    const old = this.#oldHeight;
    const recent = this.#recent.slice(Math.max(above - old, 0), Math.max(to - old, 0));
    return above < old ? [...this.#stored(above, Math.min(to, old)), ...recent] : recent;
  }

  #stored(above: number, to: number): Header[] {
    const sql = 'SELECT * FROM headers WHERE height > ? AND height <= ? ORDER BY height';
    return this.#database.all<HeaderRow>(sql, above, to).map((row) => headerOf(row) ?? readHeader(row.bytes));
  }

  #insert(height: number, { hash, bytes }: Header): void {
    this.#database.run('INSERT INTO headers VALUES (?, ?, ?)', height, hash, bytes);
  }
}
