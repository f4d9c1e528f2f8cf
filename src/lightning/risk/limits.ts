import { maxOf, minOf, toMsat, toSatCeil, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { DEFAULT_MAX_UNBACKED_SAT } from '../fees/fee-reserve.ts';
import type { LightningOptions } from '../options.ts';
import type { Stake, Threat } from './stakes.ts';

/** By default, the node-wide risk limit is `PEERS_AT_LIMIT` times the per-peer risk limit. */
const PEERS_AT_LIMIT = 10n;
/**
 * We reserve part of the default node-wide risk limit for peers with whom we have little money at risk. A peer
 * qualifies if our exposure to it is at most the reserved amount divided by `SMALL_PEERS`.
 */
const SMALL_PEERS = 100n;

export interface RiskLimit {
  readonly setting: 'channel.max_peer_risk_sat' | 'channel.max_risk_sat';
  readonly maxSat: Sat;
  /**
   * True if the node's owner has not configured this limit.
   *
   * A default limit exempts one zero-conf channel per peer, provided that the owner opened, sold or allowed that
   * channel. Such a channel may carry payments of any size, so any fixed default could be too low for it.
   */
  readonly isDefault: boolean;
  /**
   * The maximum total value of unbacked HTLCs that we accept. An HTLC is unbacked if we lack the UTXOs to pay for
   * claiming it on chain.
   *
   * The actual total can still exceed this maximum, because HTLCs that we have already accepted become unbacked if our
   * fee reserve falls short. A peer can provoke such a shortfall. The unbacked HTLCs could then use up the whole risk
   * limit (`maxSat`), leaving no room for dust HTLCs. To prevent that, we count at most `maxUnbackedSat` of unbacked
   * HTLCs towards `maxSat`.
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
 * that peer. The last 10 % of the default node-wide limit is available only if `peerMsat` is small. Otherwise, a few
 * peers could use up the whole limit and block all micropayments.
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
 * For each peer, finds the zero-conf channel in which we have the most money at risk, and returns the channel's index.
 * Only channels approved by the node's owner are considered.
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
