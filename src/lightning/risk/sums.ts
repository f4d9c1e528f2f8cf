import { toSatCeil, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import type { Stake } from './stakes.ts';
import { RISK_PARTS, type RiskPart } from './threats.ts';

export interface RiskSum {
  readonly totalSat: Sat;
  /** The exposure in each risk category, rounded up to whole satoshis. These amounts add up to `totalSat`. */
  readonly partsSat: Readonly<Record<RiskPart, Sat>>;
}

/** Sums the exposure to one peer, or to all peers. */
export function riskSum(stakes: readonly Stake[], peer?: NodeId): RiskSum {
  const sums = new Map<RiskPart | undefined, Msat>();
  for (const { amountMsat, threats } of stakes) {
    const own = peer === undefined ? threats : threats.filter((threat) => threat.peer === peer);
    const part = RISK_PARTS.find((each) => own.some((threat) => threat.part === each));
    sums.set(part, (sums.get(part) ?? 0n) + amountMsat);
  }
  const parts = RISK_PARTS.map((part) => [part, toSatCeil(sums.get(part) ?? 0n)] as const);
  return {
    totalSat: parts.reduce((totalSat, [, amountSat]) => totalSat + amountSat, 0n),
    partsSat: Object.fromEntries(parts) as Record<RiskPart, Sat>,
  };
}

/** Groups the amounts at risk by peer. A forward is listed under both its incoming and its outgoing peer. */
export function stakesByPeer(stakes: readonly Stake[]): Map<NodeId, Stake[]> {
  const byPeer = new Map<NodeId, Stake[]>();
  for (const stake of stakes) {
    if (stake.amountMsat === 0n) continue;
    for (const { peer } of stake.threats) {
      const own = byPeer.get(peer);
      if (own === undefined) byPeer.set(peer, [stake]);
      else if (own.at(-1) !== stake) own.push(stake);
    }
  }
  return byPeer;
}
