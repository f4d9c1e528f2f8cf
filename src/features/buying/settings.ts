import type { NodeId, Sat } from '../../../protocols/units.ts';

/** The owner's limits for buying inbound liquidity. The table `[liquidity]` of the settings describes each. */
export interface BuyingSettings {
  readonly maxPriceSat: Sat;
  readonly monthlyBudgetSat: Sat;
  readonly keepInboundSat: Sat;
  readonly maxTrustedSat: Sat;
  readonly providers: readonly NodeId[];
  /** These providers are dialled at the owner's address, since gossip may have none. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /** New channels with these providers have this `to_self_delay`, in place of the one for all other peers. */
  readonly delays: ReadonlyMap<NodeId, number>;
}

export const defaultBuying: BuyingSettings = {
  maxPriceSat: 0n,
  monthlyBudgetSat: 50_000n,
  keepInboundSat: 0n,
  maxTrustedSat: 250_000n,
  providers: [],
  addresses: new Map(),
  delays: new Map(),
};
