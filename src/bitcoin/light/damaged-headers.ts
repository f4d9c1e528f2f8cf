/** Finds and corrects damage to the stored headers. They need no checksum, since each has its hash and names its parent. */
import { HEADER_BYTES, readHeader, type Header } from '../../../protocols/bitcoin/header.ts';
import type { Database } from '../../common/storage/database.ts';
import type { BlockRef } from '../chain/chain.ts';

const PAGE_ROWS = 2_000;

export interface HeaderRow extends BlockRef {
  readonly bytes: Uint8Array;
}

interface PlacedHeader {
  readonly height: number;
  readonly header: Header;
}

export function isChain(database: Database, checkpoint: BlockRef): boolean {
  const sql = `SELECT * FROM headers WHERE height > ? ORDER BY height LIMIT ${PAGE_ROWS}`;
  for (let below: BlockRef | undefined; ;) {
    const rows = database.all<HeaderRow>(sql, below?.height ?? Number.MIN_SAFE_INTEGER);
    for (const row of rows) {
      if (row.bytes.length !== HEADER_BYTES) return false;
      const { hash, previousHash } = readHeader(row.bytes);
      if (hash !== row.hash || (hash === checkpoint.hash && row.height !== checkpoint.height)) return false;
      if (below !== undefined && (previousHash !== below.hash || row.height !== below.height + 1)) return false;
      below = row;
    }
    if (rows.length < PAGE_ROWS) return true;
  }
}

/** Returns the header as it was stored, if at most one bit of its bytes or of its hash has flipped. */
export function headerOf({ hash, bytes }: HeaderRow): Header | undefined {
  if (bytes.length !== HEADER_BYTES) return undefined;
  const header = readHeader(bytes);
  // A flipped bit leaves the start or the end of the stored hash as it was. Other bytes would have a wholly different hash.
  if (hash.endsWith(header.hash.slice(40)) || hash.startsWith(header.hash.slice(0, 40))) return header;
  for (const [place, byte] of bytes.entries())
    for (let bit = 0; bit < 8; bit++) {
      const candidate = readHeader(bytes.with(place, byte ^ (1 << bit)));
      if (candidate.hash === hash) return candidate;
    }
  return undefined;
}

/**
 * Returns the stored chain as it was before a bit flipped, or nothing if the damage is worse. The peers cannot always
 * replace it: they lack the node's tip after a reorg, and a newer checkpoint may lie above that tip.
 */
export function correctHeaders(database: Database): PlacedHeader[] {
  const byParent = new Map<string, PlacedHeader>();
  const rows = database.all<HeaderRow>('SELECT * FROM headers');
  for (const row of rows) {
    const header = headerOf(row);
    if (header === undefined) return [];
    byParent.set(header.previousHash, { height: row.height, header });
  }
  const hashes = new Set([...byParent.values()].map(({ header }) => header.hash));
  const chain: PlacedHeader[] = [];
  let next = [...byParent.values()].find(({ header }) => !hashes.has(header.previousHash));
  for (; next !== undefined; next = byParent.get(next.header.hash)) chain.push(next);
  // At most one height is wrong, so the median of three is right.
  const starts = chain.slice(0, 3).map(({ height }, place) => height - place);
  const first = starts.length === 3 ? starts.sort((a, b) => a - b)[1] : undefined;
  if (first === undefined || chain.length < rows.length) return [];
  return chain.map(({ header }, place) => ({ height: first + place, header }));
}
