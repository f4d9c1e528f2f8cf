/** Plays a cheat, and checks that the victim has the whole channel and that nobody else's balance has moved. */
import { isAnchorOutput } from '../../../../machines/commitment/scripts.ts';
import { sumOf, type Sat } from '../../../../protocols/units.ts';
import type { Cluster } from '../cluster.ts';
import { takeSnapshot, type NodeSnapshot } from '../snapshot.ts';
import { playCheat, type CheatOutcome, type CheatPlan, type Staging } from './play.ts';

export interface CheatReport {
  readonly cheater: string;
  readonly victim: string;
  readonly channelId: string;
  /** The revoked commitment would have paid this to the cheater. */
  readonly stolenSat: Sat;
  /** The victim's wallet has gained this much. */
  readonly gainedSat: Sat;
  /** The tower's penalty and the victim's own sweep have paid this to miners. */
  readonly feesSat: Sat;
  readonly problems: readonly string[];
}

/** No payment may be under way. */
export async function checkCheat(cluster: Cluster, plan: CheatPlan, staging: Staging): Promise<CheatReport> {
  const honest = { ...cluster, nodes: cluster.nodes.filter((node) => node !== plan.cheater) };
  const before = await takeSnapshot(honest);
  const outcome = await playCheat(plan, staging);
  const { cheater, victim, channelId } = plan;
  return cheatReport(
    { cheater: cheater.name, victim: victim.name, channelId },
    outcome,
    before,
    await takeSnapshot(honest),
  );
}

/** Compares the commitment, the tower's word and the victim's history with what the honest nodes own. */
export function cheatReport(
  parties: Pick<CheatReport, 'cheater' | 'victim' | 'channelId'>,
  { commitment, breach, sweeps }: CheatOutcome,
  before: readonly NodeSnapshot[],
  after: readonly NodeSnapshot[],
): CheatReport {
  const { victim, channelId } = parties;
  const problems: string[] = [];
  const compare = (what: string, actual: bigint, expected: bigint): void => {
    if (actual !== expected) problems.push(`${what} is ${actual}, expected ${expected}`);
  };
  const inOthers = ({ channels }: NodeSnapshot): bigint =>
    sumOf(channels.filter((channel) => channel.channelId !== channelId).map(({ localMsat }) => localMsat));
  let gainedSat = 0n;
  for (const [index, node] of after.entries()) {
    const earlier = before[index] ?? node;
    compare(`${node.name}'s balance in other channels, in msat,`, inOthers(node), inOthers(earlier));
    if (node.name === victim) gainedSat = node.onchainSat - earlier.onchainSat;
    else compare(`${node.name}'s wallet, in sat,`, node.onchainSat, earlier.onchainSat);
  }
  const feesSat = sumOf(sweeps.map(({ feeSat = 0n }) => feeSat));
  const balancesSat = sumOf(commitment.outs.filter((output) => !isAnchorOutput(output)).map(({ value }) => value));
  const penalties = sweeps.filter(({ txid, byTower }) => byTower === true && breach.penaltyTxids.includes(txid));
  const takenSat = sumOf(penalties.map(({ inSat, feeSat = 0n }) => inSat + feeSat));
  compare(`the gain of ${victim}'s wallet with all fees, in sat,`, gainedSat + feesSat, balancesSat);
  compare(`the tower's penalty in ${victim}'s history with its fee, in sat,`, takenSat, breach.amountSat);
  return { ...parties, stolenSat: breach.amountSat, gainedSat, feesSat, problems };
}
