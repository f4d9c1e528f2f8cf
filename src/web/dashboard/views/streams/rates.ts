import type { Msat } from '../../../../../protocols/units.ts';

interface Sample {
  readonly timeMs: number;
  readonly paidMsat: Msat;
}

/** A rate is that of this time. */
const SPAN_MS = 10_000;

/** Finds out how fast money flows through stream channels, from what was paid at several times. */
export class Rates {
  readonly #samples = new Map<string, readonly Sample[]>();

  /** Notes what was paid through a channel until now, and returns what is paid in a minute at this pace. */
  note(channel: string, paidMsat: Msat, timeMs: number): Msat {
    const recent = (this.#samples.get(channel) ?? []).filter((sample) => timeMs - sample.timeMs <= SPAN_MS);
    this.#samples.set(channel, [...recent, { timeMs, paidMsat }]);
    const [first] = recent;
    if (first === undefined || timeMs <= first.timeMs) return 0n;
    return ((paidMsat - first.paidMsat) * 60_000n) / BigInt(timeMs - first.timeMs);
  }
}
