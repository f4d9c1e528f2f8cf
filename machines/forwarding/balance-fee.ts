import type { Msat } from '../../protocols/units.ts';

/** The bounds of a proportional fee that varies with the channel's balance, in millionths of the forwarded amount. */
export interface PpmRange {
  readonly minPpm: number;
  readonly maxPpm: number;
}

/** The rate limit for automatic fee changes: up to `burst` changes in a row, and one per `intervalMs` on average. */
export interface UpdateRate {
  readonly intervalMs: number;
  readonly burst: number;
}

/**
 * Our share of a channel's capacity. A pending HTLC still counts towards the balance of the side that offered it. This
 * way, an HTLC that later fails never affects the fee.
 */
export interface ChannelShare {
  readonly localMsat: Msat;
  readonly capacityMsat: Msat;
}

export interface BalanceStep {
  /**
   * The fee tier. 0 is the cheapest, used when nearly the whole balance is ours, and `STEPS - 1` is the most expensive.
   */
  readonly step: number;
  /** The time at which the rate limit allows a full burst again, in milliseconds since 1970. */
  readonly rateFreeAtMs: number;
}

export type FeeDecision =
  | { readonly type: 'stay' }
  /** The fee should change to tier `step`, but the rate limit forbids that before `untilMs`. */
  | { readonly type: 'wait'; readonly untilMs: number; readonly step: number }
  | { readonly type: 'change'; readonly to: BalanceStep };

/**
 * The number of evenly spaced fee tiers. Having few tiers protects our privacy, since anybody can infer from our public
 * fee which range our balance is in.
 */
export const STEPS = 5;
/** The fee changes only once the balance is this far outside its tier, in millionths of the capacity. */
const HYSTERESIS_PPM = 50_000;
const ALL_PPM = 1_000_000;

/**
 * One fee change a day, with a burst of two. Other nodes rate-limit `channel_update` messages: they relay a short
 * burst, and then one update a day. We stay below their burst limit, so that we can still send one update for another
 * reason.
 */
export const DEFAULT_UPDATE_RATE: UpdateRate = { intervalMs: 24 * 60 * 60_000, burst: 2 };

/** Returns the fee of a tier. The lower our balance, the higher the tier and the fee. */
export const ppmOf = ({ minPpm, maxPpm }: PpmRange, step: number): number =>
  minPpm + Math.floor(((maxPpm - minPpm) * step) / (STEPS - 1));

/** Returns a channel's initial fee tier, which takes effect immediately, regardless of the rate limit. */
export const firstStep = (share: ChannelShare, { intervalMs }: UpdateRate, nowMs: number): BalanceStep => ({
  step: wantedStep(undefined, share),
  rateFreeAtMs: nowMs + intervalMs,
});

/**
 * Decides whether to change a channel's fee tier now. BOLT 7, "The channel_update Message", leaves the update frequency
 * to each node. `last` is undefined if the channel has no tier yet.
 */
export function followBalance(
  last: BalanceStep | undefined,
  share: ChannelShare,
  rate: UpdateRate,
  nowMs: number,
): FeeDecision {
  if (last === undefined) return { type: 'change', to: firstStep(share, rate, nowMs) };
  const step = wantedStep(last.step, share);
  if (step === last.step) return { type: 'stay' };
  const { intervalMs, burst } = rate;
  // Ignore `rateFreeAtMs` if it is implausibly far in the future. This can happen if the clock was wrong, or if the
  // rate limit was reconfigured.
  const isOdd = last.rateFreeAtMs > nowMs + burst * intervalMs;
  const rateFreeAtMs = isOdd ? nowMs : Math.max(last.rateFreeAtMs, nowMs);
  const allowedAtMs = rateFreeAtMs - (burst - 1) * intervalMs;
  if (nowMs < allowedAtMs) return { type: 'wait', untilMs: allowedAtMs, step };
  return { type: 'change', to: { step, rateFreeAtMs: rateFreeAtMs + intervalMs } };
}

/**
 * Returns the fee tier for the balance. Stays at tier `last` while the balance is within `HYSTERESIS_PPM` of that
 * tier's range.
 */
function wantedStep(last: number | undefined, { localMsat, capacityMsat }: ChannelShare): number {
  const gonePpm = capacityMsat > 0n ? Number(((capacityMsat - localMsat) * BigInt(ALL_PPM)) / capacityMsat) : 0;
  if (last !== undefined) {
    const [from, to] = [last, last + 1].map((edge) => Math.floor((edge * ALL_PPM) / STEPS)) as [number, number];
    if (gonePpm >= from - HYSTERESIS_PPM && gonePpm < to + HYSTERESIS_PPM) return last;
  }
  return Math.max(0, Math.min(STEPS - 1, Math.floor((gonePpm * STEPS) / ALL_PPM)));
}
