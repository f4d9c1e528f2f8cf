import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { maxOf, minOf, type Sat } from '../../../protocols/units.ts';

/** The terms on which a provider sells channels. The table `[provider]` of the settings describes each. */
export interface SellingSettings {
  readonly capitalSat: Sat;
  readonly feeBaseSat: Sat;
  readonly feePpm: number;
  readonly minChannelSat: Sat;
  readonly maxChannelSat: Sat;
  readonly jitChannelSat: Sat;
  readonly leaseBlocks: number;
  readonly unpaidBudgetSat: Sat;
  readonly batchSeconds: number;
}

export const defaultSelling: SellingSettings = {
  capitalSat: 0n,
  feeBaseSat: 500n,
  feePpm: 3_000,
  minChannelSat: 100_000n,
  maxChannelSat: 10_000_000n,
  jitChannelSat: 500_000n,
  leaseBlocks: 4_320,
  unpaidBudgetSat: 100_000n,
  batchSeconds: 5,
};

/** Narrows the sizes on sale to those that the node may open at all. */
export function withinPolicy(settings: SellingSettings, policy: ChannelPolicy): SellingSettings {
  const maxChannelSat = minOf(settings.maxChannelSat, policy.maxFundingSatoshis);
  const within = (capacitySat: Sat): Sat => minOf(maxOf(capacitySat, policy.minFundingSatoshis), maxChannelSat);
  const sizes = { minChannelSat: within(settings.minChannelSat), jitChannelSat: within(settings.jitChannelSat) };
  return { ...settings, ...sizes, maxChannelSat };
}
