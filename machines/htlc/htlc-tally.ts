import type { Msat } from '../../protocols/units.ts';
import type { HtlcRow } from './htlc-table.ts';
import type { HtlcDetails, HtlcState } from './htlc.machine.ts';

/**
 * The totals of all HTLCs that are in the same state. We group by state because an HTLC's state determines which
 * commitments contain that HTLC.
 */
export interface StateSums {
  readonly state: HtlcState;
  readonly direction: HtlcDetails['direction'];
  count: number;
  amountMsat: Msat;
  /** The total amount of the HTLCs whose preimage is known. */
  fulfilledMsat: Msat;
  /** The number of HTLCs below the dust limit. */
  dustCount: number;
  dustMsat: Msat;
}

/**
 * Keeps running totals of a channel's HTLCs, grouped by state. We read the totals several times to validate each new
 * HTLC. Recomputing them every time would be slow in a channel with many HTLCs.
 */
export class HtlcTally {
  readonly dustLimitMsat: Msat;
  readonly #byState = new Map<HtlcState, StateSums>();

  constructor(dustLimitMsat: Msat, rows: Iterable<HtlcRow>) {
    this.dustLimitMsat = dustLimitMsat;
    for (const row of rows) this.count(row, 1);
  }

  /** Returns the totals for each state that has at least one HTLC. */
  sums(): Iterable<Readonly<StateSums>> {
    return this.#byState.values();
  }

  /** Adds an HTLC to the totals for its state if `change` is 1, and subtracts the HTLC if `change` is -1. */
  count({ details, state, removal }: HtlcRow, change: 1 | -1): void {
    const { direction, amountMsat } = details;
    let sums = this.#byState.get(state);
    if (sums === undefined) {
      sums = { state, direction, count: 0, amountMsat: 0n, fulfilledMsat: 0n, dustCount: 0, dustMsat: 0n };
      this.#byState.set(state, sums);
    }
    const changeMsat = change === 1 ? amountMsat : -amountMsat;
    sums.count += change;
    sums.amountMsat += changeMsat;
    if (removal?.kind === 'fulfilled') sums.fulfilledMsat += changeMsat;
    if (amountMsat < this.dustLimitMsat) {
      sums.dustCount += change;
      sums.dustMsat += changeMsat;
    }
    if (sums.count === 0) this.#byState.delete(state);
  }
}
