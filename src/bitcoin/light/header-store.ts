import { readHeader, workOf, type Header } from '../../../protocols/bitcoin/header.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { atomically, type Database } from '../../common/storage/database.ts';
import type { BlockRef } from '../chain/chain.ts';
import { SAMPLED_BLOCKS, type FeeSample } from './fee-estimator.ts';
import type { BitcoinNetwork } from './networks.ts';

/** Keeps the headers of the best chain from the checkpoint on, and what the fees of its newest blocks were. */
export class HeaderStore {
  /** The lowest height that has a header. */
  readonly firstHeight: number;
  readonly #database: Database;
  #tip: BlockRef;

  constructor(database: Database, { checkpoint }: BitcoinNetwork) {
    this.#database = database;
    const edge = (order: string): BlockRef | undefined =>
      database.get(`SELECT height, hash FROM headers ORDER BY height ${order} LIMIT 1`);
    const header = readHeader(bytesOf(checkpoint.header));
    // A store that began at the checkpoint of an earlier version keeps that.
    const first = edge('ASC');
    if (first === undefined) this.#insert(checkpoint.height, header);
    this.firstHeight = first?.height ?? checkpoint.height;
    const { height, hash } = edge('DESC') ?? { height: checkpoint.height, hash: header.hash };
    this.#tip = { height, hash };
  }

  get tip(): BlockRef {
    return this.#tip;
  }

  at(height: number): Header | undefined {
    const row = this.#database.get<{ bytes: Uint8Array }>('SELECT bytes FROM headers WHERE height = ?', height);
    return row && readHeader(row.bytes);
  }

  /** Returns the hashes from one height up to another, both included. */
  hashes(from: number, to: number): string[] {
    const sql = 'SELECT hash FROM headers WHERE height BETWEEN ? AND ? ORDER BY height';
    return this.#database.all<{ hash: string }>(sql, from, to).map(({ hash }) => hash);
  }

  /** Returns undefined for a block that is not on the best chain. */
  heightOf(hash: string): number | undefined {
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
      for (const { hash, previousHash } of this.#above(height))
        database.run('INSERT OR IGNORE INTO stale_headers VALUES (?, ?)', hash, previousHash);
      database.run('DELETE FROM headers WHERE height > ?', height);
      database.run('DELETE FROM fee_samples WHERE height > ?', height);
      for (const [i, header] of headers.entries()) this.#insert(height + 1 + i, header);
    });
    const last = headers.at(-1);
    if (last !== undefined) this.#tip = { height: height + headers.length, hash: last.hash };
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

  #above(height: number): Header[] {
    const rows = this.#database.all<{ bytes: Uint8Array }>('SELECT bytes FROM headers WHERE height > ?', height);
    return rows.map(({ bytes }) => readHeader(bytes));
  }

  #insert(height: number, { hash, bytes }: Header): void {
    this.#database.run('INSERT INTO headers VALUES (?, ?, ?)', height, hash, bytes);
  }
}
