/** Describes the work that all implementations get, and what came of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Msat, Sat } from '../../../protocols/units.ts';
import type { RawRecord } from '../../../protocols/wire/tlv.ts';
import { sum } from '../shared/figures.ts';

/** Each side of a channel starts with half of this. */
export const CAPACITY_SAT: Sat = 10_000_000n;
/** A payer leaves this much for the channel's reserve and the commitment's fee. Then the other end pays. */
export const KEPT_MSAT: Msat = 300_000_000n;
/** No forwarding node takes more for a payment. */
export const MAX_HOP_FEE_MSAT: Msat = 5_000n;

export interface Load {
  readonly amountMsat: Msat;
  readonly atOnce: number;
  /** By default Runnel gets its calls on a stream. */
  readonly isByHttp?: boolean;
  /** By default each payment has an invoice, whose making counts in the payment's time. */
  readonly isKeysend?: boolean;
  /** Makes the records of one keysend. */
  readonly records?: () => readonly RawRecord[];
  /** So much time passes between the end of a payment and the start of the next one. */
  readonly pauseMs?: number;
  /** By default one end of a line pays. With this, each end has half of the payments that are under way. */
  readonly isBothWays?: boolean;
}

export const SMALL: Load = { amountMsat: 1_000n, atOnce: 100 };

/** No payment starts after the first of these limits. Those under way end, and their time counts. */
export interface Until {
  readonly payments?: number;
  readonly seconds?: number;
}

export interface Outcome {
  readonly seconds: number;
  /** Each payment that succeeded has its time here. */
  readonly latenciesMs: readonly number[];
  /** Each payment that failed has its reason here. */
  readonly failures: readonly string[];
}

export const perSecond = ({ latenciesMs, seconds }: Outcome): number => latenciesMs.length / seconds;

export const joinOutcomes = (outcomes: readonly Outcome[]): Outcome => ({
  seconds: sum(outcomes.map(({ seconds }) => seconds)),
  latenciesMs: outcomes.flatMap(({ latenciesMs }) => latenciesMs),
  failures: outcomes.flatMap(({ failures }) => failures),
});

/** Keeps as many payments under way as the load says. `pay` makes one, and resolves with the reason if that fails. */
export async function keepPaying(
  { atOnce, pauseMs }: Load,
  { payments = Infinity, seconds = Infinity }: Until,
  pay: () => Promise<string | undefined>,
): Promise<Outcome> {
  const latenciesMs: number[] = [];
  const failures: string[] = [];
  const beganMs = performance.now();
  let started = 0;
  const loop = async (): Promise<void> => {
    while (started++ < payments && performance.now() < beganMs + seconds * 1_000) {
      const startMs = performance.now();
      const failure = await pay();
      if (failure === undefined) latenciesMs.push(performance.now() - startMs);
      else failures.push(failure);
      if (pauseMs !== undefined) await sleep(pauseMs);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, loop));
  return { seconds: (performance.now() - beganMs) / 1_000, latenciesMs, failures };
}
