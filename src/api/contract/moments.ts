/**
 * Shows what a replay of a journal finds: a moment, which is a channel as it was after an entry, and the transitions
 * and messages in a part of the journal.
 */
import { z } from 'zod';
import {
  blockHeight,
  channelId,
  channelRef,
  count,
  hash32,
  integer,
  msat,
  outpoint,
  sat,
  shortChannelId,
  stateValue,
  unixMs,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method, methodForPrograms } from '../method.ts';
import { channelState } from './channel-state.ts';
import { commitments, decoded, htlc, spliceProgress } from './channel-types.ts';
import { closingNode, why } from './closing-types.ts';
import { CHANNEL, HASH, SCID } from './examples.ts';
import { outputChart, outputKind, outputState, pendingChannel } from './pending-types.ts';

const hop = z
  .object({
    id: z.string().meta({ description: 'Id of the transition, as in `runnel statechart channel --json`' }),
    from: z.string().meta({ description: 'Id of the source state' }),
    to: z.string().meta({ description: 'Id of the target state' }),
    sequence: count.meta({ description: 'Journal entry in which the transition occurred' }),
    cause: z.string().meta({ description: 'Name of the event or message that caused the transition' }),
  })
  .meta({ id: 'TakenTransition' });

const moment = z
  .object({
    channelId,
    sequence: count,
    first: count.meta({ description: 'Number of the oldest entry that is still in the journal' }),
    total: count.meta({ description: 'Number of entries ever written; the last entry is numbered `total` - 1' }),
    ...withIso({ timeMs: unixMs.meta({ description: "Unix time in milliseconds by the node's clock" }) }),
    blockHeight: blockHeight.meta({
      description:
        'Latest block height that the journal had recorded at this entry; confirmations are counted up to this height',
    }),
    story: z.string().meta({
      description: 'One human-readable sentence: what happened in the entry, what must happen next, and any deadline',
    }),
    event: decoded.meta({ description: "The peer's message or the event that the entry records" }),
    sent: z.array(decoded).meta({ description: 'Messages that this node sent in response' }),
    transitions: z
      .record(z.string(), stateValue)
      .meta({ description: 'Regions of the channel statechart that changed, each with its new state' }),
    htlcChanges: z.record(z.string(), z.string().nullable()).meta({
      description:
        'HTLCs that changed, by direction and id, each with its new state; null for an HTLC that was removed',
    }),
    shortChannelId: shortChannelId.optional(),
    fundingConfirmations: count,
    feeratePerKw: integer(0, 0xffff_ffff),
    state: channelState,
    stateValue,
    stateValueBefore: stateValue.meta({ description: 'State of the channel statechart before the entry' }),
    taken: z.array(hop).meta({ description: 'State transitions that the entry caused, in order' }),
    path: z
      .array(hop)
      .optional()
      .meta({
        description:
          'Lifecycle transitions up to this entry, followed by the transitions of the latest splice. Pruned entries ' +
          'are not included. Absent if earlier entries are damaged',
      }),
    ruledOut: z.array(z.string()).meta({
      description: "Ids of the transitions from the active states that cannot occur next, given the channel's data",
    }),
    capacitySat: sat,
    localMsat: msat.meta({ description: 'Our balance, excluding HTLCs in flight' }),
    remoteMsat: msat.meta({ description: "The peer's balance, excluding HTLCs in flight" }),
    htlcs: z.array(htlc),
    commitments: commitments.optional(),
    splice: spliceProgress.optional().meta({ description: 'Splice that was pending at this entry' }),
    spliceCommitments: commitments
      .optional()
      .meta({ description: 'Commitment transactions that spend the pending splice; present once both were signed' }),
    outputs: z
      .array(
        z.object({
          chart: outputChart,
          kind: outputKind,
          state: outputState,
          outpoint: outpoint.optional(),
          amountSat: sat,
          what: z.string(),
        }),
      )
      .meta({ description: 'Outputs on chain that the node watched' }),
    hash: hash32.meta({ description: 'Hash of the entry' }),
    error: z.string().optional().meta({ description: 'Why the channel had failed, if it had' }),
    pending: pendingChannel.optional().meta({
      description: 'Progress of the open or close at this entry; absent if the channel was open or abandoned',
    }),
    why: why.optional().meta({ description: 'Why the channel had failed, was closing or was closed' }),
    closingTree: closingNode.optional().meta({
      description:
        'Tree of the funding transaction and its descendants at this entry; present once a closing transaction existed',
    }),
  })
  .meta({ id: 'Moment' });

const message = z.object({
  name: z.string(),
  id: z.string().meta({ description: "Prefix of the message's SHA256 hash, which is the same for both peers" }),
  isSent: z.boolean().meta({ description: 'True if this node sent the message, false if it received it' }),
});

const numCommitments = count.meta({ description: "Sum of both sides' latest commitment numbers" });

export const momentsMethods = {
  moment: method({
    summary: 'Show a channel as it was after an entry of its journal',
    description:
      'Replays the journal up to that entry, and shows what the entry changed. `runnel journal` lists the entries.',
    http: { method: 'GET', path: '/v1/channels/{channel}/moments/{sequence}' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef,
      sequence: count.meta({ description: 'Number of the entry, counted from 0' }),
    }),
    output: moment,
    cli: { args: ['channel', 'sequence'], example: `runnel moment ${SCID} 12` },
    example: {
      input: { channel: SCID, sequence: 12 },
      output: {
        channelId: CHANNEL,
        sequence: 12,
        first: 0,
        total: 40,
        timeMs: 1_795_000_000_000,
        blockHeight: 109,
        fundingConfirmations: 6,
        feeratePerKw: 1_250,
        story: "bob proposed a feerate of 10.0 sat/vB; now we must sign bob's commitment 3.",
        event: {
          name: 'update_fee',
          bolt: 'BOLT 2',
          fields: [
            { name: 'channelId', type: 'hex', value: CHANNEL },
            { name: 'feeratePerKw', type: 'number', value: '2500' },
          ],
        },
        sent: [],
        transitions: { remoteCommitment: 'readyToSign' },
        htlcChanges: { 'offered 0': 'RCVD_ADD_REVOCATION' },
        state: 'normal',
        stateValue: {
          connection: 'online',
          lifecycle: 'normal',
          remoteCommitment: 'readyToSign',
          localCommitment: 'current',
          announcement: 'announced',
        },
        stateValueBefore: {
          connection: 'online',
          lifecycle: 'normal',
          remoteCommitment: 'signed',
          localCommitment: 'current',
          announcement: 'announced',
        },
        taken: [
          {
            id: 'channel.remoteCommitment.signed:always:0',
            from: 'channel.remoteCommitment.signed',
            to: 'channel.remoteCommitment.readyToSign',
            sequence: 12,
            cause: 'update_fee',
          },
        ],
        ruledOut: ['channel.lifecycle:fundingTimedOut:0'],
        capacitySat: '100000',
        localMsat: '98745500',
        remoteMsat: '1004500',
        htlcs: [
          {
            htlcId: '0',
            direction: 'offered',
            amountMsat: '250000',
            paymentHash: HASH,
            cltvExpiry: 151,
            state: 'RCVD_ADD_REVOCATION',
            inLocalCommitment: false,
            inRemoteCommitment: true,
          },
        ],
        outputs: [],
        hash: CHANNEL,
      },
    },
  }),
  journaltransitions: methodForPrograms({
    summary: 'Count the statechart transitions of a channel and its HTLCs',
    description:
      'Replays up to 250 journal entries. For more, call again with `from` set to `next`, and add up the counts.',
    http: { method: 'GET', path: '/v1/channels/{channel}/journal/transitions' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef,
      from: count.optional().meta({ description: 'First entry to count (default: the oldest that is kept)' }),
      to: count.optional().meta({ description: 'Last entry to count (default: the newest)' }),
    }),
    output: z.object({
      from: count.meta({ description: 'First entry that was counted; later than requested if entries were pruned' }),
      next: count.meta({ description: 'First entry that was not counted; equal to `from` if none is left' }),
      taken: z.array(
        z.object({
          id: z.string().meta({ description: 'Id of the transition, as in `runnel statechart channel --json`' }),
          count,
          entries: z.array(count).meta({ description: 'Journal entries in which the transition occurred' }),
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
      "Replays 100 entries before and after the given entry. To find the place that matches an entry of the peer's " +
      "journal, give that entry's `numCommitments` and `timeMs` instead of `sequence`.",
    http: { method: 'GET', path: '/v1/channels/{channel}/journal/messages' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef,
      sequence: count.optional().meta({ description: 'Entry at the centre of the range (default: the newest)' }),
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
