/** Tells what a replay finds in a part of a journal: the transitions that were taken, and the messages. */
import { z } from 'zod';
import { channelRef, count, unixMs } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { methodForPrograms } from '../method.ts';
import { SCID } from './examples.ts';

const message = z.object({
  name: z.string(),
  id: z.string().meta({ description: 'Beginning of the SHA256 of its bytes, which is the same at both ends' }),
  isSent: z.boolean().meta({ description: 'True if this node sent it, false if it received it' }),
});

const numCommitments = count.meta({ description: "Sum of the numbers of both sides' latest commitments" });

export const journalSurveyMethods = {
  journaltransitions: methodForPrograms({
    summary: "Count the transitions that a channel's and its HTLCs' statecharts took",
    description: 'Replays up to 250 entries of the journal. Ask again from `next`, and add up the counts.',
    http: { method: 'GET', path: '/v1/channels/{channel}/journal/transitions' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef,
      from: count.optional().meta({ description: 'First entry to count (default: the oldest that is kept)' }),
      to: count.optional().meta({ description: 'Last entry to count (default: the newest)' }),
    }),
    output: z.object({
      from: count.meta({ description: 'First entry that was counted; later than asked if entries were dropped' }),
      next: count.meta({ description: 'First entry that was not counted; equal to `from` if none is left' }),
      taken: z.array(
        z.object({
          id: z.string().meta({ description: 'Id of the transition, as in `runnel statechart channel --json`' }),
          count,
          entries: z.array(count).meta({ description: 'Entries in which it was taken once or more' }),
        }),
      ),
    }),
    example: {
      input: { channel: SCID, from: 0 },
      output: { from: 0, next: 40, taken: [{ id: 'htlc.free:offer:0', count: 2, entries: [10, 21] }] },
    },
  }),
  journalmessages: methodForPrograms({
    summary: 'List the messages that a channel sent and received around an entry of its journal',
    description:
      "Replays 100 entries on either side. To find the place that matches an entry of the peer's journal, give that " +
      "entry's `numCommitments` and `timeMs` instead of `sequence`.",
    http: { method: 'GET', path: '/v1/channels/{channel}/journal/messages' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef,
      sequence: count.optional().meta({ description: 'Entry in the middle (default: the newest)' }),
      numCommitments: numCommitments.optional(),
      timeMs: count.optional().meta({
        description: 'Unix time in milliseconds, which decides between entries with the same `numCommitments`',
      }),
    }),
    output: z.object({
      entries: z.array(
        z.object({ sequence: count, ...withIso({ timeMs: unixMs }), numCommitments, messages: z.array(message) }),
      ),
    }),
    example: {
      input: { channel: SCID, sequence: 12 },
      output: {
        entries: [
          {
            sequence: 12,
            timeMs: 1_795_000_000_000,
            numCommitments: 1,
            messages: [{ name: 'revoke_and_ack', id: '9f2c41d07be3a6580c1d77e2b94f03aa', isSent: false }],
          },
        ],
      },
    },
  }),
};
