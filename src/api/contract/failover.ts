/** Methods of a node that keeps its log in PostgreSQL, so that another machine can take its place. */
import { z } from 'zod';
import { channelId, channelRef, count } from '../fields.ts';
import { method } from '../method.ts';

export const failoverRoles = ['leader', 'standby', 'paused', 'refusing'] as const;

const machineName = z
  .string()
  .meta({ description: 'Name of the machine: its postgres.name setting, or its host name' });

export const failoverInfo = z
  .object({
    role: z.enum(failoverRoles).meta({
      description:
        '`leader`: runs the node. `standby`: follows the replication log, and takes over if the leader fails. ' +
        '`paused`: waits for PostgreSQL. `refusing`: will not become the leader until the operator intervenes',
    }),
    name: machineName,
    problem: z
      .string()
      .optional()
      .meta({ description: 'Why this daemon cannot lead or its standbys cannot follow, and how to fix it' }),
    leader: machineName.optional().meta({ description: 'The current leader, as far as this machine knows' }),
    epoch: count.meta({ description: 'Number of times that a machine has become the leader' }),
    position: count.meta({ description: "Number of the last record in this machine's working copy" }),
    acknowledged: count.meta({ description: 'Number of the last record that this machine knows to be acknowledged' }),
    lagRecords: count.meta({
      description:
        'On a leader, the records that PostgreSQL has not acknowledged. On a standby, the records not yet applied',
    }),
    lagMs: count.meta({ description: 'Time since this machine was last caught up with the replication log' }),
    standbys: z
      .array(z.object({ name: machineName, lagRecords: count }))
      .meta({ description: 'For a leader, the standbys that have reported in the last few seconds' }),
  })
  .meta({ id: 'Failover', description: 'Role and lag of this daemon; absent for a node on SQLite alone' });

export type FailoverInfo = z.output<typeof failoverInfo>;

export const failoverMethods = {
  handover: method({
    summary: 'Hand leadership over to a standby, and make this daemon a standby',
    description: 'Returns once the standby has taken over. Peers see a reconnection, and payments in flight continue.',
    http: { method: 'POST', path: '/v1/handover', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ leader: machineName.meta({ description: 'The new leader' }) }),
    cli: { args: [], example: 'runnel handover' },
    example: { input: {}, output: { leader: 'berlin-2' } },
  }),
  confirmstate: method({
    summary: 'Confirm that the stored state is the latest, so that channels may be force closed again',
    description:
      'Use this after the alarm state_unconfirmed, and only if you are sure that the database was not restored from ' +
      'an older copy and has lost no writes. If this node broadcasts a revoked commitment, the peer can claim all ' +
      'funds in the channel.',
    http: { method: 'POST', path: '/v1/confirmstate', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      channel: channelRef.optional().meta({ description: 'The channel to confirm (default: all unverified channels)' }),
    }),
    output: z.object({ channelIds: z.array(channelId).meta({ description: 'The channels that were unverified' }) }),
    cli: { args: ['channel'], example: 'runnel confirmstate' },
    example: { input: {}, output: { channelIds: [] } },
  }),
};
