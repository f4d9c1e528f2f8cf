import { maxOf, toSatCeil, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { DEFAULT_MAX_UNBACKED_SAT } from '../fees/fee-reserve.ts';
import { defaultBuying } from '../liquidity/buying/settings.ts';
import type { NodeOptions } from '../node-options.ts';
import type { Stake, Threat } from './stakes.ts';

/** By default the node bears so many peers at their limit. */
const PEERS_AT_LIMIT = 10n;

export interface RiskLimit {
  readonly setting: 'channel.max_peer_risk_sat' | 'channel.max_risk_sat';
  readonly maxSat: Sat;
  /**
   * A default limit leaves out one channel of each peer whose unconfirmed funding the owner has chosen to rely on. Such a
   * channel carries payments of any size, so no fixed amount would suit it.
   */
  readonly isDefault: boolean;
}

export interface RiskLimits {
  readonly peer: RiskLimit;
  readonly node: RiskLimit;
}

export type LimitOptions = Pick<
  NodeOptions,
  'maxPeerRiskSat' | 'maxRiskSat' | 'maxUnbackedSat' | 'buying' | 'channelPolicy'
>;

/** By default a peer can use the largest of the separate limits once, beside the dust of two full channels. */
export function riskLimits(options: LimitOptions): RiskLimits {
  const { maxPeerRiskSat, maxRiskSat, maxUnbackedSat = DEFAULT_MAX_UNBACKED_SAT, buying = defaultBuying } = options;
  const largestSat = [maxUnbackedSat, buying.maxTrustedSat, buying.maxPriceSat].reduce(maxOf);
  const usualSat = largestSat + 2n * toSatCeil(options.channelPolicy.maxDustHtlcExposureMsat);
  const peerSat = maxPeerRiskSat ?? usualSat;
  return {
    peer: { setting: 'channel.max_peer_risk_sat', maxSat: peerSat, isDefault: maxPeerRiskSat === undefined },
    node: {
      setting: 'channel.max_risk_sat',
      maxSat: maxRiskSat ?? PEERS_AT_LIMIT * maxOf(peerSat, usualSat),
      isDefault: maxRiskSat === undefined,
    },
  };
}

/** Returns what a limit counts of the stakes: of those that one peer threatens, or of all. */
export function countedMsat(stakes: readonly Stake[], { isDefault }: RiskLimit, peer?: NodeId): Msat {
  const exempt = isDefault ? largestChosen(stakes) : undefined;
  const counts = (threat: Threat): boolean =>
    threat.part !== 'htlcs' &&
    (peer === undefined || threat.peer === peer) &&
    (threat.chosenIndex === undefined || exempt?.get(threat.peer) !== threat.chosenIndex);
  return stakes.reduce(
    (sumMsat, { amountMsat, threats }) => (threats.some(counts) ? sumMsat + amountMsat : sumMsat),
    0n,
  );
}

/** Returns for each peer the index of the channel on whose chosen funding most depends. */
function largestChosen(stakes: readonly Stake[]): Map<NodeId, number> {
  const sums = new Map<number, Msat>();
  const largest = new Map<NodeId, number>();
  for (const { amountMsat, threats } of stakes)
    for (const { peer, chosenIndex } of threats) {
      if (chosenIndex === undefined) continue;
      const sumMsat = (sums.get(chosenIndex) ?? 0n) + amountMsat;
      sums.set(chosenIndex, sumMsat);
      if (sumMsat >= (sums.get(largest.get(peer) ?? -1) ?? 0n)) largest.set(peer, chosenIndex);
    }
  return largest;
}
