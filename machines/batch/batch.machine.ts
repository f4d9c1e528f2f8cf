import { setup } from 'xstate';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import type { BatchData, BatchEffect, BatchEvent } from './batch.ts';

const { step, always, reportUnexpected } = stepsOf<BatchData, BatchEffect, BatchEvent>();

/** Returns the channels that are not among the keys. */
const missingIn = ({ channels }: BatchData, known: ReadonlyMap<number, unknown>): number[] =>
  channels.filter((index) => !known.has(index));

/** Returns whether this channel is the last one that the map lacks. */
const isLast = (data: BatchData, known: ReadonlyMap<number, unknown>, channelIndex: number): boolean =>
  missingIn(data, known).every((index) => index === channelIndex);

const ended = [
  { guard: 'isLastToEnd', target: 'failed', actions: 'noteFailure' },
  { target: 'givingUp', actions: ['noteFailure', 'giveUpOthers'] },
] as const;

const cancelled = { target: 'cancelled', actions: 'closeAll' } as const;

/**
 * A batch is the channels that one transaction funds. A single channel is a batch of one. No channel of a batch is on
 * disk before all peers have signed, so after a crash there are all of them or none.
 */
export const batchMachine = setup({
  types: {
    context: {} as ActorContext<BatchData, BatchEffect>,
    events: {} as BatchEvent,
    input: {} as ActorContext<BatchData, BatchEffect>,
  },
  guards: {
    isOutside: ({ context: { data } }) => data.isOutside,
    isLastToAccept: ({ context: { data }, event }) =>
      event.type === 'accepted' && isLast(data, data.requests, event.channelIndex),
    isLastToSign: ({ context: { data }, event }) =>
      event.type === 'signed' && isLast(data, data.signatures, event.channelIndex),
    isLastToEnd: ({ context: { data }, event }) =>
      event.type === 'ended' && isLast(data, data.failures, event.channelIndex),
  },
  actions: {
    noteRequest: step('accepted', ({ requests }, { channelIndex, request }) => ({
      data: { requests: new Map(requests).set(channelIndex, request) },
    })),
    // The peers may have accepted in any order, and the outputs are in that of the channels.
    fund: always(({ channels, requests }) => {
      const ordered = [...requests].sort(([a], [b]) => channels.indexOf(a) - channels.indexOf(b));
      return { effects: [{ type: 'fund', requests: new Map(ordered) }] };
    }),
    noteSignature: step('signed', ({ signatures }, { channelIndex, signed }) => ({
      data: { signatures: new Map(signatures).set(channelIndex, signed) },
    })),
    complete: always(({ signatures }) => ({ effects: [{ type: 'complete', signatures }] })),
    timeOutSilent: always((data) => ({
      effects: [{ type: 'timeOut', channels: missingIn(data, data.requests) }],
    })),
    timeOutUnsigned: always((data) => ({
      effects: [{ type: 'timeOut', channels: missingIn(data, data.signatures) }],
    })),
    noteFailure: step('ended', ({ failures }, { channelIndex, failure }) => ({
      data: { failures: new Map(failures).set(channelIndex, failure) },
    })),
    giveUpOthers: always((data) => ({ effects: [{ type: 'giveUp', channels: missingIn(data, data.failures) }] })),
    closeAll: always(({ channels }) => ({ effects: [{ type: 'close', channels }] })),
    abandonAll: always(({ channels }) => ({ effects: [{ type: 'abandon', channels }] })),
    reportUnexpected,
  },
}).createMachine({
  id: 'batch',
  description:
    'Channels that one transaction funds: all of them are opened, or none. No channel of a batch is on disk before ' +
    'all peers have signed.',
  context: ({ input }) => input,
  initial: 'accepting',
  on: { '*': { actions: 'reportUnexpected' } },
  states: {
    accepting: {
      description:
        'Each peer has to accept its channel. No transaction is made before all have. ' +
        '(BOLT 2, "The accept_channel Message")',
      on: {
        accepted: [
          { guard: 'isLastToAccept', target: 'signing', actions: ['noteRequest', 'fund'] },
          { actions: 'noteRequest' },
        ],
        // A dual-funded channel is alone, and builds its transaction itself.
        opened: 'opened',
        timedOut: { actions: 'timeOutSilent' },
        ended,
      },
    },
    signing: {
      description:
        'Each peer gets funding_created and has to sign. This node delays the signatures until all have arrived, ' +
        'since a channel with its signature may broadcast the transaction. ' +
        '(BOLT 2, "The funding_signed Message")',
      on: {
        signed: [
          { guard: 'isLastToSign', target: 'completing', actions: ['noteSignature', 'complete'] },
          { actions: 'noteSignature' },
        ],
        timedOut: { actions: 'timeOutUnsigned' },
        ended,
      },
    },
    completing: {
      description:
        'All peers have signed. One turn writes all channels to disk. Then the transaction is broadcast, or given ' +
        'to the external wallet that pays. ' +
        '(BOLT 2, "The funding_signed Message")',
      on: { opened: [{ guard: 'isOutside', target: 'awaitingOwner' }, { target: 'opened' }], timedOut: {}, ended },
    },
    awaitingOwner: {
      description:
        'The owner has the PSBT to sign. The signatures of all peers are on disk, so it may be broadcast at any ' +
        'time, and this state outlasts restarts and lost connections. (BOLT 2, "The funding_signed Message")',
      on: { published: 'published', cancel: cancelled, replaced: cancelled },
    },
    published: {
      description:
        "The external wallet's transaction is broadcast. That wallet could still double-spend its inputs. " +
        '(BOLT 2, "The channel_ready Message")',
      on: { fundingBuried: 'opened', replaced: cancelled, published: {}, cancel: {} },
    },
    cancelled: {
      description:
        'The channels are force closed, but not forgotten: the owner may have signed, and if the transaction ' +
        'confirms, only their commitments bring the money back. (BOLT 5, "Failing a Channel")',
      on: {
        fundingBuried: 'confirmedLate',
        replacementBuried: { target: 'failed', actions: 'abandonAll' },
        published: {},
        cancel: {},
        replaced: {},
      },
    },
    givingUp: {
      description:
        'The opening of one channel failed, so this node aborts the others. Their peers get an error and forget ' +
        'them. ' +
        '(BOLT 1, "The error and warning Messages")',
      on: {
        ended: [{ guard: 'isLastToEnd', target: 'failed', actions: 'noteFailure' }, { actions: 'noteFailure' }],
        accepted: {},
        signed: {},
        timedOut: {},
      },
    },
    opened: {
      description: 'All channels wait for the funding transaction to confirm. (BOLT 2, "The channel_ready Message")',
      type: 'final',
    },
    confirmedLate: {
      description:
        'The transaction confirmed after the batch was cancelled. Each channel is resolved on chain by its own ' +
        'chart. ' +
        '(BOLT 5, "Failing a Channel")',
      type: 'final',
    },
    failed: {
      description:
        'No channel was opened. The transaction was never broadcast, or its inputs were double-spent. ' +
        '(BOLT 2, "Channel Establishment v1")',
      type: 'final',
    },
  },
});
