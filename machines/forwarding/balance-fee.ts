import type { Msat } from '../../protocols/units.ts';

/** The minimum and maximum of a balance-dependent fee. Both are in millionths of the forwarded amount. */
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
   * The fee tier, from 0 (cheapest) to `STEPS - 1` (most expensive). Tier 0 applies when nearly the whole balance is
   * ours.
   */
  readonly step: number;
  /**
   * The time at which the rate limit on fee changes will have fully recovered, in milliseconds since 1970. From then
   * on, a whole burst of changes is allowed again.
   */
  readonly rateFreeAtMs: number;
}

export type FeeDecision =
  | { readonly type: 'stay' }
  /** The fee should change to tier `step`, but the rate limit on fee changes forces us to wait until `untilMs`. */
  | { readonly type: 'wait'; readonly untilMs: number; readonly step: number }
  | { readonly type: 'change'; readonly to: BalanceStep };

/**
 * The number of evenly spaced fee tiers. Our public fee reveals which range our balance is in. For privacy, we keep
 * these ranges wide by using few tiers.
 */
export const STEPS = 5;
/**
 * The hysteresis of the fee tiers, in millionths of the channel's capacity. The fee changes only after the balance has
 * moved this far outside the range of the current tier.
 */
const HYSTERESIS_PPM = 50_000;
const ALL_PPM = 1_000_000;

/**
 * By default, we allow one fee change a day, with a burst of two. Each change needs a `channel_update`, and other nodes
 * rate-limit these messages: they relay a short burst, and then one update a day. We stay below that burst limit, so
 * that we can still send one update for another reason.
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
  // Reset the rate limit if its recovery time (`rateFreeAtMs`) is implausibly far in the future. Such a time can result
  // from a wrong clock, or from a change to the configured rate limit.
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
