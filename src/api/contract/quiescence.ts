/** Asks a channel and its peer to hold still. */
import { z } from 'zod';
import { channelId, channelRef, count } from '../fields.ts';
import { method } from '../method.ts';
import { CHANNEL, SCID } from './examples.ts';

export const quiescenceMethods = {
  quiesce: method({
    summary: 'Bring a channel to rest for a minute, to test a peer or to watch the protocol',
    description:
      'Both sides finish their pending updates and send `stfu` (BOLT 2). Returns once the channel is quiescent. It ' +
      'then carries no payments until the connection ends: after a minute at the latest, or at once by ' +
      '`runnel disconnect --force`. The node reconnects by itself, and settles what was held back.',
    http: { method: 'POST', path: '/v1/channels/{channel}/quiesce', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ channel: channelRef }),
    output: z.object({
      channelId,
      initiator: z
        .enum(['local', 'remote'])
        .meta({ description: 'Side that asked first; the opener of the channel if both asked at once' }),
      numHtlcs: count.meta({ description: 'Number of HTLCs that rest in both commitments' }),
    }),
    cli: { args: ['channel'], example: `runnel quiesce ${SCID}` },
    example: { input: { channel: SCID }, output: { channelId: CHANNEL, initiator: 'local', numHtlcs: 0 } },
  }),
};
