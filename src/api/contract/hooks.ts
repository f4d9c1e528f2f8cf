/** Describes the methods with which a program decides about forwards, and about the channels that peers open. */
import { z } from 'zod';
import { MAX_REASON_LENGTH } from '../../lightning/hooks/channel-hook.ts';
import { hookKinds } from '../../lightning/hooks/hook-point.ts';
import * as field from '../fields.ts';
import { methodForPrograms } from '../method.ts';
import { ALICE, CHANNEL, HASH, PREIMAGE, SCID } from './examples.ts';
import { records } from './records.ts';

const { channelId, count, hex, integer, msat, nodeId, paymentHash, preimage, sat, shortChannelId, u32, u64 } = field;

const hookId = z
  .string()
  .regex(/^[\w-]{1,64}$/, { error: 'expected 1 to 64 letters, digits and hyphens' })
  .meta({ description: 'Random name that the program has chosen for its hook' });

const id = z.string().max(64).meta({ description: 'Id of the request, from `pollhook`' });

const interceptedForward = z
  .object({
    id,
    paymentHash,
    incoming: z.object({ nodeId, channelId, htlcId: u64, amountMsat: msat, cltvExpiry: u32 }),
    outgoing: z.object({
      shortChannelId: shortChannelId
        .optional()
        .meta({ description: 'Channel that the onion names; it need not exist' }),
      nodeId: nodeId.optional().meta({ description: 'Next node, if it is known' }),
      amountMsat: msat,
      cltvExpiry: u32,
      onion: hex,
    }),
    records: records.meta({ description: 'Custom TLV records for this node' }),
    failHeight: u32.meta({ description: 'Block height at which the node fails the forward if it has no answer' }),
  })
  .meta({ id: 'InterceptedForward' });

const channelRequest = z
  .object({
    id,
    nodeId,
    capacitySat: sat.meta({ description: 'Amount that the peer puts into the channel' }),
    pushMsat: msat,
    announced: z.boolean(),
    dualFunded: z.boolean(),
    minimumDepth: count.meta({ description: 'Confirmations that the node will require; 0 for a zero-conf channel' }),
  })
  .meta({ id: 'ChannelRequest' });

export type InterceptedForward = z.output<typeof interceptedForward>;
export type ChannelRequest = z.output<typeof channelRequest>;

const decided = z.object({
  applied: z
    .boolean()
    .meta({ description: 'False if the answer had no effect, since the request was decided already' }),
});

const post = (path: string, needsChain: boolean) =>
  ({ method: 'POST', path: `/v1/hooks/${path}`, onlyReads: false, needsChain }) as const;

export const hooksMethods = {
  pollhook: methodForPrograms({
    summary: 'Attach a hook, and get the forwards or inbound channels that wait for its answer',
    description:
      'Each request is listed once. The hook is detached if this call is abandoned while it waits, or if the next ' +
      'call does not follow within 10 seconds.',
    http: post('poll', false),
    needs: 'all',
    input: z.strictObject({
      kind: z.enum(hookKinds),
      hookId,
      again: z.boolean().optional().meta({ description: 'List all open requests again, after a lost response' }),
      waitSeconds: integer(0, 120).optional().meta({ description: 'Seconds to wait for a request (default: 0)' }),
    }),
    output: z.object({ forwards: z.array(interceptedForward), channels: z.array(channelRequest) }),
    example: {
      input: { kind: 'forwards', hookId: 'f81d4fae', waitSeconds: 25 },
      output: {
        forwards: [
          {
            id: '1/0',
            paymentHash: HASH,
            incoming: { nodeId: ALICE, channelId: CHANNEL, htlcId: '0', amountMsat: '1001001', cltvExpiry: 300 },
            outgoing: { shortChannelId: SCID, amountMsat: '1000000', cltvExpiry: 220, onion: '0002' },
            failHeight: 280,
          },
        ],
        channels: [],
      },
    },
  }),
  decideforward: methodForPrograms({
    summary: 'Resume, fail or settle a forward that waits for a hook',
    description: 'A repeated `settle` is reported as applied if the first one was.',
    http: post('forwards', true),
    needs: 'all',
    input: z
      .strictObject({ id, action: z.enum(['resume', 'fail', 'settle']), preimage: preimage.optional() })
      .refine(({ action, preimage }) => (action === 'settle') === (preimage !== undefined), {
        error: 'expected a preimage with the action settle, and with no other',
      }),
    output: decided,
    example: { input: { id: '1/0', action: 'settle', preimage: PREIMAGE }, output: { applied: true } },
  }),
  decidechannel: methodForPrograms({
    summary: 'Accept or reject an inbound channel that waits for a hook',
    http: post('channels', false),
    needs: 'all',
    input: z.strictObject({
      id,
      accept: z.boolean(),
      reason: z.string().max(MAX_REASON_LENGTH).optional().meta({ description: 'What a rejected peer is told' }),
    }),
    output: decided,
    example: { input: { id: '5d41402abc4b2a76', accept: false, reason: 'too small' }, output: { applied: true } },
  }),
  closehook: methodForPrograms({
    summary: 'Detach a hook',
    http: post('close', false),
    needs: 'all',
    input: z.strictObject({ hookId }),
    output: z.object({}),
    example: { input: { hookId: 'f81d4fae' }, output: {} },
  }),
};
