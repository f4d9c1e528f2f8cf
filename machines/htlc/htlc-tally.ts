import type { Msat } from '../../protocols/units.ts';
import type { HtlcRow } from './htlc-table.ts';
import type { HtlcDetails, HtlcState } from './htlc.machine.ts';

/** The totals of all HTLCs in one state. Commitments treat such HTLCs alike. */
export interface StateSums {
  readonly state: HtlcState;
  readonly direction: HtlcDetails['direction'];
  count: number;
  amountMsat: Msat;
  /** The total of the HTLCs whose preimage is known. */
  fulfilledMsat: Msat;
  /** The number of HTLCs below the dust limit. */
  dustCount: number;
  dustMsat: Msat;
}

/**
 * Keeps running totals of HTLCs by state. Validating a new HTLC needs these totals several times, so recomputing them
 * would slow down a channel with many HTLCs.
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

  /** Adds an HTLC to the sums of its state, or takes it out. */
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
