import { maxOf, sumOf, toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import type { Setting } from './moves.ts';

const DAY_MS = 24 * 3_600_000;
/** The payee takes whole satoshis. */
const ROUNDING_MSAT = 999n;
/** "What it has signed ahead: up to three requests, or three seconds of a stream." */
const AHEAD = 3n;
/** "What is left of one payment", and a seller that denies credit "is paid once more". */
const PAYMENTS = 2n;

/** What one run of the buyer's program has risked. A new run knows nothing of the lies that the last one heard. */
interface Program {
  /** The most requests that were under way at the same time. Each of them is signed or paid for. */
  atOnce: number;
  dearestMsat: Msat;
  /** What the server could get before this run. */
  readonly beforeMsat: Msat;
}

/** Counts what the server can keep of the buyer's money, and what the buyer has got for it. */
export class Books {
  readonly #setting: Setting;
  readonly #programs: Program[] = [];
  /** What has left in all, after each move. */
  readonly #left: { readonly atMs: number; readonly inAllMsat: Msat }[] = [];
  #gotMsat: Msat = 0n;
  #aheadOfFlowsMsat: Msat = 0n;

  constructor(setting: Setting) {
    this.#setting = setting;
  }

  programStarts(): void {
    this.#programs.push({ atOnce: 1, dearestMsat: 0n, beforeMsat: this.#left.at(-1)?.inAllMsat ?? 0n });
  }

  /** Notes that requests of these prices are sent at the same time. Those above the budget must cost nothing. */
  asks(pricesMsat: readonly Msat[]): void {
    const program = this.#programs.at(-1)!;
    const allowed = pricesMsat.filter((priceMsat) => priceMsat <= this.#setting.perRequestMsat);
    program.atOnce = Math.max(program.atOnce, allowed.length);
    program.dearestMsat = allowed.reduce(maxOf, program.dearestMsat);
  }

  got(worthMsat: Msat): void {
    this.#gotMsat += worthMsat;
  }

  /** Notes that an answer begins to flow. The server can keep what is signed ahead of each. */
  flows(partMsat: Msat): void {
    this.#aheadOfFlowsMsat += AHEAD * partMsat;
  }

  /** Takes the sums after a move, and returns the promises that they break. `paidMsat` is without the refunds. */
  check(signedMsat: Msat, paidMsat: Msat): string[] {
    const inAllMsat = signedMsat + paidMsat;
    this.#left.push({ atMs: Date.now(), inAllMsat });
    const { means, dayMsat, perRequestMsat, creditMsat = 0n } = this.#setting;
    const faults: string[] = [];
    const invoiceMsat = toMsat(toSatCeil(maxOf(perRequestMsat, creditMsat)));
    const risks = this.#programs.map(({ atOnce, dearestMsat }) => {
      const aheadMsat = (AHEAD - 1n + BigInt(atOnce)) * dearestMsat + ROUNDING_MSAT;
      // A payment is made when the credit is too small for the requests under way, and adds to what is left.
      // After a denial, each of those requests can cause a payment again.
      const onCreditMsat = PAYMENTS * invoiceMsat + (2n * BigInt(atOnce) - 1n) * dearestMsat;
      if (dearestMsat === 0n) return 0n;
      return (signedMsat > 0n ? aheadMsat : 0n) + (paidMsat > 0n ? onCreditMsat : 0n);
    });
    // The payer forgives one answer in a hundred, so that a rare loss does not end a channel.
    // On credit, a seller that "has served as much" as it denied is believed again.
    const forgivenMsat = paidMsat > 0n ? this.#gotMsat : this.#gotMsat / 100n;
    const boundMsat = sumOf(risks) + this.#aheadOfFlowsMsat + forgivenMsat;
    const sums = `${signedMsat} msat signed and ${paidMsat} paid`;
    if (inAllMsat - this.#gotMsat > boundMsat)
      faults.push(`the buyer lost more than the bound: ${sums}, ${this.#gotMsat} received, ${boundMsat} at risk`);
    const dayBeforeMsat = this.#left.findLast(({ atMs }) => atMs <= Date.now() - DAY_MS)?.inAllMsat ?? 0n;
    // Only a node remembers what earlier programs have paid.
    const sinceMsat = means.startsWith('node')
      ? dayBeforeMsat
      : maxOf(dayBeforeMsat, this.#programs.at(-1)!.beforeMsat);
    if (inAllMsat - sinceMsat > dayMsat + ROUNDING_MSAT)
      faults.push(`the buyer paid more than the budget of a day: ${sums}, ${inAllMsat - sinceMsat} of that in a day`);
    return faults;
  }
}
