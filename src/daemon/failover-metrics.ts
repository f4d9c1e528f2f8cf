/** The numbers that Prometheus reads of a daemon whose log is in PostgreSQL, whatever its role is. */
import { failoverRoles, type FailoverInfo } from '../api/contract/failover.ts';
import { countEach, type Metric } from './metrics.ts';

export const failoverMetrics: readonly Metric<FailoverInfo>[] = [
  {
    name: 'runnel_failover_role',
    help: '1 for the role of this daemon, and 0 for the others',
    type: 'gauge',
    label: 'role',
    read: ({ role }) => countEach(failoverRoles, [role]),
  },
  {
    name: 'runnel_failover_epoch',
    help: 'Number of times that a machine has become the leader',
    type: 'gauge',
    read: ({ epoch }) => epoch,
  },
  {
    name: 'runnel_failover_lag_records',
    help: 'Records that PostgreSQL has not acknowledged to this leader, or that this standby has not applied',
    type: 'gauge',
    read: ({ lagRecords }) => lagRecords,
  },
  {
    name: 'runnel_failover_lag_seconds',
    help: 'Time since this machine was last caught up with the replication log',
    type: 'gauge',
    read: ({ lagMs }) => lagMs / 1_000,
  },
  {
    name: 'runnel_failover_standbys',
    help: 'Standbys that have reported in the last few seconds; 0 on a daemon that is not the leader',
    type: 'gauge',
    read: ({ role, standbys }) => (role === 'leader' ? standbys.length : 0),
  },
];
