/** Methods of a node that keeps its log in PostgreSQL, so that another machine can take its place. */
import { z } from 'zod';
import { channelId, channelRef, count } from '../fields.ts';
import { method } from '../method.ts';

export const failoverRoles = ['leader', 'standby', 'paused', 'refusing'] as const;

const machineName = z.string().meta({ description: 'The setting postgres.name of the machine, or its host name' });

export const failoverInfo = z
  .object({
    role: z.enum(failoverRoles).meta({
      description:
        'leader: runs the node; standby: follows the log, and takes over when the leader is gone; paused: waits for ' +
        'PostgreSQL; refusing: will not lead before the operator has acted',
    }),
    name: machineName,
    problem: z
      .string()
      .optional()
      .meta({ description: 'What keeps this daemon from leading, or its standbys from following, and what to do' }),
    leader: machineName.optional().meta({ description: 'The machine that leads, as far as this one knows' }),
    epoch: count.meta({ description: 'Number of times that a machine has begun to lead' }),
    position: count.meta({ description: "Number of the last record in this machine's working copy" }),
    acknowledged: count.meta({ description: 'Number of the last record that this machine knows to be acknowledged' }),
    lagRecords: count.meta({
      description: 'Records that PostgreSQL has not acknowledged to this leader, or that this standby has not applied',
    }),
    lagMs: count.meta({ description: 'Time since this machine was last level with the log' }),
    standbys: z
      .array(z.object({ name: machineName, lagRecords: count }))
      .meta({ description: 'For a leader, the standbys that have reported within the last seconds' }),
  })
  .meta({ id: 'Failover', description: 'Role and lag of this daemon; absent for a node on SQLite alone' });

export type FailoverInfo = z.output<typeof failoverInfo>;

export const failoverMethods = {
  handover: method({
    summary: 'Let a standby lead, and make this daemon a standby',
    description: 'The answer comes when the standby has taken over. Peers see a reconnection, and payments go on.',
    http: { method: 'POST', path: '/v1/handover', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ leader: machineName.meta({ description: 'The machine that leads now' }) }),
    cli: { args: [], example: 'runnel handover' },
    example: { input: {}, output: { leader: 'berlin-2' } },
  }),
  confirmstate: method({
    summary: 'Confirm that the stored state is the latest, so that channels may be force closed again',
    description:
      'Use it after the alarm state_unconfirmed, and only if you know that no copy was put back and that no commit was lost. A peer ' +
      'can take the whole channel if this node broadcasts an old commitment.',
    http: { method: 'POST', path: '/v1/confirmstate', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      channel: channelRef.optional().meta({ description: 'The channel to confirm (default: all that are in doubt)' }),
    }),
    output: z.object({ channelIds: z.array(channelId).meta({ description: 'The channels that were in doubt' }) }),
    cli: { args: ['channel'], example: 'runnel confirmstate' },
    example: { input: {}, output: { channelIds: [] } },
  }),
};
