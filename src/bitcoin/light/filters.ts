import { filterHasAll, filterMatches } from '../../../protocols/bitcoin/block-filter.ts';
import { BASIC_FILTER } from '../../../protocols/bitcoin/messages.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { displayHash } from '../../../protocols/hex.ts';
import type { Block } from '../chain/chain.ts';
import { hasHeight } from './blocks.ts';
import type { HeaderStore } from './header-store.ts';
import { PeerLie, type Peer } from './peer.ts';
import type { Race } from './race.ts';

/** So many filters are fetched at once. They take some 5 MB on mainnet. */
const BATCH_BLOCKS = 250;
/** One request asks for so many filters. They are smaller than a block, so any line that carries blocks carries them. */
const REQUEST_BLOCKS = 50;
/** A peer may promise and send this much for one request. */
const MAX_REQUEST_BYTES = 8_000_000;
/** One peer's word is not enough to skip a block. */
const LEAST_WITNESSES = 2;

/** The hash of each filter in a range, as one peer gives them. */
interface Claim {
  readonly peer: Peer;
  readonly filterHashes: readonly string[];
}

/**
 * The compact filters of some blocks in a row (BIP 157). Every peer that has them is asked for their hashes. A block is
 * skipped only if all agree on its filter, so a single honest peer among them is enough.
 */
export class FilterBatch {
  readonly #race: Race;
  readonly #startHeight: number;
  readonly #blockHashes: readonly string[];
  #claims: readonly Claim[] = [];
  #filters: readonly Uint8Array[] = [];
  /** The hashes of `#filters`. */
  #filterHashes: readonly string[] = [];
  #isJudging = false;

  private constructor(race: Race, startHeight: number, blockHashes: readonly string[]) {
    this.#race = race;
    this.#startHeight = startHeight;
    this.#blockHashes = blockHashes;
  }

  /** Never rejects. If the filters cannot be had, the batch skips no block. */
  static async fetch(
    peers: readonly Peer[],
    store: HeaderStore,
    race: Race,
    from: number,
    upTo: number,
  ): Promise<FilterBatch> {
    const to = Math.min(upTo, from + BATCH_BLOCKS - 1);
    // Bitcoin Core disconnects whoever asks for the filter of a block that it lacks.
    const able = peers.filter((peer) => peer.hasFilters && hasHeight(peer, store, to));
    // Otherwise misbehaving peers could stall the queue for header sync, and be our only source of filters meanwhile.
    const lacksWitness = peers.some((peer) => peer.hasFilters && peer.isInLine && !able.includes(peer));
    // More peers may be there when the next block is read.
    if (able.length < LEAST_WITNESSES || lacksWitness) return new FilterBatch(race, from, []);
    const batch = new FilterBatch(race, from, store.hashes(from, to));
    await batch.#load(able);
    return batch;
  }

  covers(height: number, hash: string): boolean {
    return this.#blockHashes[height - this.#startHeight] === hash;
  }

  /** Tells whether a block that this batch covers surely has none of these scripts. */
  maySkip(height: number, scripts: readonly Uint8Array[]): boolean {
    const i = height - this.#startHeight;
    const [filter, hash] = [this.#filters[i], this.#blockHashes[i]];
    if (filter === undefined || hash === undefined) return false;
    if (this.#claims.length < LEAST_WITNESSES || this.#isDisputed(i)) return false;
    try {
      return !filterMatches(filter, hash, scripts);
    } catch {
      return false;
    }
  }

  /**
   * If peers disagree on a block's filter, bans those whose filter lacks one of its outputs. A missing spend cannot be
   * proved, and a minority may be right, so other peers stay.
   */
  async judge({ height, hash, transactions }: Block): Promise<void> {
    const i = height - this.#startHeight;
    // Trials must not pile up behind a peer that stalls.
    if (!this.#isDisputed(i) || this.#isJudging) return;
    this.#isJudging = true;
    const scripts = transactions.flatMap(({ outs }) => outs.map(({ script }) => script));
    const disproved = new Set<Claim>();
    const check = async (claim: Claim): Promise<void> => {
      const [filter] = await this.#askFilters(claim, i, i + 1).catch(() => []);
      if (filter === undefined || hasAll(filter, hash, scripts)) return;
      disproved.add(claim);
      claim.peer.end(`its filter of block ${height} is invalid`, true);
    };
    await Promise.all(this.#claims.map(check));
    this.#isJudging = false;
    if (disproved.size === 0) return;
    this.#claims = this.#claims.filter((claim) => !disproved.has(claim));
    await this.#loadFilters();
  }

  #isDisputed(i: number): boolean {
    return this.#claims.some(({ filterHashes }) => filterHashes[i] !== this.#filterHashes[i]);
  }

  async #load(peers: readonly Peer[]): Promise<void> {
    const range = this.#range(0, this.#blockHashes.length);
    const ask = (peer: Peer): Promise<Claim[]> =>
      peer.ask({ command: 'getcfheaders', ...range }, (message) => {
        if (message.command !== 'cfheaders' || message.stopHash !== range.stopHash) return undefined;
        if (message.filterHashes.length !== this.#blockHashes.length) throw new PeerLie('it left out filters');
        return { value: [{ peer, filterHashes: message.filterHashes }] };
      });
    this.#claims = (await Promise.all(peers.map((peer) => ask(peer).catch(() => [])))).flat();
    await this.#loadFilters();
  }

  async #loadFilters(): Promise<void> {
    if (this.#claims.length < LEAST_WITNESSES) return;
    const claims = new Map(this.#claims.map((claim) => [claim.peer, claim]));
    const able = (): Peer[] => [...claims.keys()].filter(({ isReady }) => isReady);
    const filters: Uint8Array[] = [];
    while (filters.length < this.#blockHashes.length) {
      const [start, end] = [filters.length, Math.min(filters.length + REQUEST_BLOCKS, this.#blockHashes.length)];
      const part = await this.#race.run(able, (peer) => this.#askFilters(claims.get(peer) as Claim, start, end));
      if (part === undefined) return;
      filters.push(...part);
    }
    [this.#filters, this.#filterHashes] = [filters, filters.map(hashOf)];
  }

  #askFilters({ peer, filterHashes }: Claim, start: number, end: number): Promise<Uint8Array[]> {
    const filters: Uint8Array[] = [];
    let bytes = 0;
    return peer.ask({ command: 'getcfilters', ...this.#range(start, end) }, (message) => {
      const i = start + filters.length;
      if (message.command !== 'cfilter' || message.blockHash !== this.#blockHashes[i]) return undefined;
      if (hashOf(message.filter) !== filterHashes[i])
        throw new PeerLie('its filter does not match the filter hash that it sent');
      if ((bytes += message.filter.length) > MAX_REQUEST_BYTES) throw new Error('its filters are too large');
      return start + filters.push(message.filter) === end ? { value: filters } : 'more';
    });
  }

  #range(start: number, end: number): { filterType: number; startHeight: number; stopHash: string } {
    const stopHash = this.#blockHashes[end - 1] ?? '';
    return { filterType: BASIC_FILTER, startHeight: this.#startHeight + start, stopHash };
  }
}

const hashOf = (filter: Uint8Array): string => displayHash(hash256(filter));

function hasAll(filter: Uint8Array, blockHash: string, scripts: readonly Uint8Array[]): boolean {
  try {
    return filterHasAll(filter, blockHash, scripts);
  } catch {
    return false;
  }
}
