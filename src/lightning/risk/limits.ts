import { maxOf, minOf, toMsat, toSatCeil, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { DEFAULT_MAX_UNBACKED_SAT } from '../fees/fee-reserve.ts';
import type { LightningOptions } from '../options.ts';
import type { Stake, Threat } from './stakes.ts';

/** The default node-wide limit is this multiple of the per-peer limit. */
const PEERS_AT_LIMIT = 10n;
/**
 * Part of the default node-wide limit is reserved for peers with small exposure. A peer's exposure counts as small if
 * it is at most the reserved amount divided by `SMALL_PEERS`.
 */
const SMALL_PEERS = 100n;

export interface RiskLimit {
  readonly setting: 'channel.max_peer_risk_sat' | 'channel.max_risk_sat';
  readonly maxSat: Sat;
  /**
   * True if the node's owner has not configured this limit.
   *
   * Under a default limit, one zero-conf channel per peer does not count toward the limit. The owner must have opened,
   * sold or allowed that channel. We exempt the channel because it may carry payments of any size, so any fixed default
   * could be too low.
   */
  readonly isDefault: boolean;
  /**
   * The maximum total value of unbacked HTLCs that we accept. An HTLC is unbacked if we lack the UTXOs to pay for
   * claiming it on chain.
   *
   * The actual total can still exceed this maximum. If our fee reserve later falls short, HTLCs that we have already
   * accepted become unbacked, and a peer can provoke such a shortfall. Unbacked HTLCs therefore count towards `maxSat`
   * only up to `maxUnbackedSat`. Otherwise they could use up all of `maxSat`, and block dust payments.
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

/**
 * Returns the per-peer and node-wide risk limits. The default per-peer limit is the sum of:
 * - twice the dust exposure limit;
 * - the larger of `maxUnbackedSat` and `maxPurchaseRiskSat`.
 */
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
 * Returns how high the node's total exposure may rise when we take on risk with one peer. `peerMsat` is our exposure to
 * that peer. The last 10 % of the default node-wide limit is reserved for peers with small exposure, so that a few
 * large peers cannot block all micropayments.
 */
export function nodeCeilingMsat({ maxSat, isDefault }: RiskLimit, peerMsat: Msat): Msat {
  const keptMsat = isDefault ? toMsat(maxSat) / PEERS_AT_LIMIT : 0n;
  return toMsat(maxSat) - (peerMsat <= keptMsat / SMALL_PEERS ? 0n : keptMsat);
}

/** Returns the exposure that counts towards a limit, for one peer or for all peers. */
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

/**
 * For each peer, returns the index of the zero-conf channel with the highest exposure. Only channels approved by the
 * node's owner are considered.
 */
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
