import { WITNESS_SCALE_FACTOR } from '../consensus/params.ts';
import { chunksOf } from './chunks.ts';
import { feerateSatPerKvb } from './feerate.ts';
import { type Mempool, type MempoolEntry, totals } from './pool.ts';

/**
 * A transaction must pay at least this feerate to be relayed, 1 sat/vB. A replacement must pay as much on top of the
 * fees that it replaces.
 */
export const MIN_RELAY_FEERATE_SAT_PER_KVB = 1_000n;
export const INCREMENTAL_FEERATE_SAT_PER_KVB = 1_000n;

const HALF_LIFE_S = 12 * 3_600;
const EXPIRY_S = 336 * 3_600;

/** As in bitcoind, the floor is computed again only after this time. */
const UPDATE_INTERVAL_S = 10;

/** These transactions are evicted together, with their descendants. */
interface Eviction {
  readonly entries: readonly MempoolEntry[];
  readonly feerate: bigint;
  readonly packageFeerate: bigint;
}

/**
 * Keeps the mempool within its size. When the mempool is too large, the transactions that pay least are dropped, and
 * new ones must pay more than those did. After a block, this floor falls by half in twelve hours, or faster while the
 * mempool is far from full.
 */
export class MempoolFloor {
  readonly #pool: Mempool;
  readonly #maxBytes: number;
  /** The floor has fractions, as in bitcoind. The feerate that transactions must pay is rounded to whole satoshis. */
  #feerate = 0;
  #updatedS = 0;
  #blockSinceRaise = false;

  constructor(pool: Mempool, maxBytes: number) {
    this.#pool = pool;
    this.#maxBytes = maxBytes;
  }

  /** Returns the present floor in satoshi per 1,000 vbytes, or 0 if only the relay fee applies. */
  feerate(nowS: number): bigint {
    if (this.#blockSinceRaise && this.#feerate !== 0 && nowS > this.#updatedS + UPDATE_INTERVAL_S) {
      const fullness = this.#pool.bytes / this.#maxBytes;
      const halfLifeS = fullness < 0.25 ? HALF_LIFE_S / 4 : fullness < 0.5 ? HALF_LIFE_S / 2 : HALF_LIFE_S;
      this.#feerate /= 2 ** ((nowS - this.#updatedS) / halfLifeS);
      this.#updatedS = nowS;
      if (this.#feerate < Number(INCREMENTAL_FEERATE_SAT_PER_KVB) / 2) this.#feerate = 0;
    }
    return BigInt(Math.round(this.#feerate));
  }

  blockConnected(nowS: number): void {
    this.#updatedS = nowS;
    this.#blockSinceRaise = true;
  }

  /**
   * Sets the floor as if the mempool had just dropped transactions with this feerate. Transactions that pay less are
   * dropped. Tests use this for a full mempool. 0 removes the floor.
   */
  set(feerate: bigint): MempoolEntry[] {
    this.#feerate = Number(feerate);
    this.#blockSinceRaise = false;
    const gone: MempoolEntry[] = [];
    for (const worst of this.#evictions()) {
      if (worst.feerate + INCREMENTAL_FEERATE_SAT_PER_KVB >= feerate) break;
      gone.push(...this.#pool.removeWithDescendants(worst.entries));
    }
    return gone;
  }

  /**
   * Drops the transactions that are older than two weeks, then those that pay least until the rest fits. Returns the
   * dropped ones.
   */
  trim(nowS: number): MempoolEntry[] {
    const expired: MempoolEntry[] = [];
    for (const entry of this.#pool.entries()) {
      if (entry.timeS >= nowS - EXPIRY_S) break;
      expired.push(entry);
    }
    const gone = this.#pool.removeWithDescendants(expired);
    const evictions = this.#evictions();
    while (this.#pool.bytes > this.#maxBytes) {
      const worst = evictions.next().value;
      if (worst === undefined) break;
      gone.push(...this.#pool.removeWithDescendants(worst.entries));
      const raised = worst.packageFeerate + INCREMENTAL_FEERATE_SAT_PER_KVB;
      if (Number(raised) <= this.#feerate) continue;
      this.#feerate = Number(raised);
      this.#blockSinceRaise = false;
    }
    return gone;
  }

  /** Yields the transactions that pay least. The caller must remove them before it asks for more. */
  *#evictions(): Generator<Eviction, undefined> {
    if (this.#pool.kind === 'cluster') {
      for (const { entries, feeSat, weight } of chunksOf(this.#pool.entries()).reverse()) {
        const feerate = feerateSatPerKvb(feeSat, Math.ceil(weight / WITNESS_SCALE_FACTOR));
        yield { entries, feerate, packageFeerate: feerate };
      }
    } else for (let worst = this.#worst(); worst !== undefined; worst = this.#worst()) yield worst;
  }

  /**
   * Returns the entry with the lowest feerate, and the feerate of the entry with all its descendants. An entry counts
   * with its own feerate or that one, whichever is higher, since a child that pays well keeps its parents.
   */
  #worst(): Eviction | undefined {
    let worst: Eviction | undefined;
    for (const entry of this.#pool.entries()) {
      const together = totals(this.#pool.descendants(entry));
      const own = feerateSatPerKvb(entry.feeSat, entry.vsize);
      const packageFeerate = feerateSatPerKvb(together.feeSat, together.vsize);
      const feerate = own > packageFeerate ? own : packageFeerate;
      if (worst === undefined || feerate < worst.feerate) worst = { entries: [entry], feerate, packageFeerate };
    }
    return worst;
  }
}
