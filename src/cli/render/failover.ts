import type { FailoverInfo } from '../../api/contract/failover.ts';
import type { list } from '../../common/text.ts';

const records = (count: number): string => `${count} ${count === 1 ? 'record' : 'records'}`;

/** Returns the lines of `getinfo` about role and lag. */
export function failoverFacts(info: FailoverInfo): Parameters<typeof list>[0] {
  const { role, name, problem, leader, epoch, lagRecords, lagMs, standbys } = info;
  const isLeader = role === 'leader';
  const each = standbys.map((standby) => `${standby.name}, ${records(standby.lagRecords)} behind`);
  return {
    machine: name,
    role,
    problem,
    leader: isLeader ? undefined : (leader ?? 'not known'),
    epoch,
    lag: `${records(lagRecords)}, ${(lagMs / 1_000).toFixed(1)} s`,
    standbys: isLeader ? (each.length === 0 ? 'none' : each) : undefined,
  };
}
