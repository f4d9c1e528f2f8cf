import { maxOf, minOf, toMsat, toSatCeil, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { DEFAULT_MAX_UNBACKED_SAT } from '../fees/fee-reserve.ts';
import type { LightningOptions } from '../options.ts';
import type { Stake, Threat } from './stakes.ts';

/** By default the node bears so many peers at their limit. */
const PEERS_AT_LIMIT = 10n;
/** The part of the node's default limit that is kept back has room for so many peers. */
const SMALL_PEERS = 100n;

export interface RiskLimit {
  readonly setting: 'channel.max_peer_risk_sat' | 'channel.max_risk_sat';
  readonly maxSat: Sat;
  /**
   * A default limit leaves out one channel of each peer whose unconfirmed funding the owner has chosen to rely on. Such a
   * channel carries payments of any size, so no fixed amount would suit it.
   */
  readonly isDefault: boolean;
  /**
   * The node takes at most this in HTLCs without coins for their claims, and a limit counts no more of them. The rest had
   * coins until the reserve fell short, which a peer can cause, and must not stop dust.
   */
  readonly maxUnbackedSat: Sat;
}

export interface RiskLimits {
  readonly peer: RiskLimit;
  readonly node: RiskLimit;
}

export type LimitOptions = Pick<
  LightningOptions,
  'maxPeerRiskSat' | 'maxRiskSat' | 'maxUnbackedSat' | 'maxPurchaseRiskSat' | 'channelPolicy'
>;

/** By default a peer can use the largest of the separate limits once, beside the dust of two full channels. */
export function riskLimits(options: LimitOptions): RiskLimits {
  const { maxPeerRiskSat, maxRiskSat, maxUnbackedSat = DEFAULT_MAX_UNBACKED_SAT, maxPurchaseRiskSat = 0n } = options;
  const largestSat = maxOf(maxUnbackedSat, maxPurchaseRiskSat);
  const usualSat = largestSat + 2n * toSatCeil(options.channelPolicy.maxDustHtlcExposureMsat);
  const peerSat = maxPeerRiskSat ?? usualSat;
  return {
    peer: {
      setting: 'channel.max_peer_risk_sat',
      maxSat: peerSat,
      isDefault: maxPeerRiskSat === undefined,
      maxUnbackedSat,
    },
    node: {
      setting: 'channel.max_risk_sat',
      maxSat: maxRiskSat ?? PEERS_AT_LIMIT * maxOf(peerSat, usualSat),
      isDefault: maxRiskSat === undefined,
      maxUnbackedSat,
    },
  };
}

/**
 * Returns how high a peer with this sum of its own may bring the node's sum. The last tenth of a default limit is kept for
 * peers with small sums, so that a few others cannot stop all micropayments.
 */
export function nodeCeilingMsat({ maxSat, isDefault }: RiskLimit, peerMsat: Msat): Msat {
  const keptMsat = isDefault ? toMsat(maxSat) / PEERS_AT_LIMIT : 0n;
  return toMsat(maxSat) - (peerMsat <= keptMsat / SMALL_PEERS ? 0n : keptMsat);
}

/** Returns what a limit counts of the stakes: of those that one peer threatens, or of all. */
export function countedMsat(stakes: readonly Stake[], { isDefault, maxUnbackedSat }: RiskLimit, peer?: NodeId): Msat {
  const exempt = isDefault ? largestChosen(stakes) : undefined;
  const counts = (threat: Threat): boolean =>
    threat.part !== 'htlcs' &&
    (peer === undefined || threat.peer === peer) &&
    (threat.chosenIndex === undefined || exempt?.get(threat.peer) !== threat.chosenIndex);
  const countsFully = (threat: Threat): boolean => threat.part !== 'unbacked' && counts(threat);
  let [sumMsat, unbackedMsat] = [0n, 0n];
  for (const { amountMsat, threats } of stakes) {
    if (threats.some(countsFully)) sumMsat += amountMsat;
    else if (threats.some(counts)) unbackedMsat += amountMsat;
  }
  return sumMsat + minOf(unbackedMsat, toMsat(maxUnbackedSat));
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
