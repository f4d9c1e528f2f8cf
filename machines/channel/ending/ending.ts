import { fromString } from 'uint8arrays';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { withRemoteScript } from '../closing/closing.ts';
import { localCommitment } from '../commitments/requests.ts';
import { channelIdOf, negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData, ChannelFailure } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import type { FundingSpent } from '../events.ts';
import { confirmedSplice } from '../splice/fundings.ts';
import type { ChannelViolation } from '../violation.ts';
import { kindOfSpend } from './spending.ts';

/** Sends our `shutdown` (BOLT 2, "Closing Initiation: shutdown"). */
export function sendShutdown({ data }: ChannelContext): Step {
  return {
    effects: [
      {
        type: 'send',
        message: { type: 'shutdown', channelId: channelIdOf(data), scriptpubkey: data.localShutdownScript },
      },
    ],
  };
}

export function receiveShutdown({ data }: ChannelContext, message: MessageOf<'shutdown'>): Step {
  return { data: withRemoteScript(data, message.scriptpubkey) };
}

/**
 * Sends an `error`, which names the channel and says in printable text what was wrong (BOLT 1, "The error and warning
 * Messages").
 */
export function errorMessage({ data }: ChannelContext, failure: ChannelFailure): Step {
  return {
    effects: [
      { type: 'send', message: { type: 'error', channelId: channelIdOf(data), data: printable(failure.reason) } },
    ],
  };
}

/** Sends a `warning` and then closes the connection (BOLT 1, "The error and warning Messages"). */
export function warn({ data }: ChannelContext, violation: ChannelViolation): Step {
  return { effects: [warning(data, violation.message), { type: 'disconnect', reason: violation.message }] };
}

/**
 * Returns a `warning`, which by itself ends neither the channel nor the connection (BOLT 1, "The error and warning
 * Messages").
 */
export const warning = (data: ChannelData, reason: string): ChannelEffect => ({
  type: 'send',
  message: { type: 'warning', channelId: channelIdOf(data), data: printable(reason) },
});

/**
 * Broadcasts our latest commitment, if the peer ever signed one (BOLT 5, "Failing a Channel"). If a block holds a splice,
 * the region `funding` has to make it the channel's funding first.
 */
export function broadcastCommitment({ data, htlcs, environment }: ChannelContext): Step {
  if (data.localSignatures === undefined || confirmedSplice(data) !== undefined) return {};
  const commitment = localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest');
  return { effects: [{ type: 'broadcastCommitment', commitment, remoteSignature: data.localSignatures.signature }] };
}

/**
 * Notes that the channel ends on chain without an agreement. The peer gets an error, and its further messages are
 * ignored (BOLT 5, "General Nomenclature").
 */
export function noteUnilateralClose(context: ChannelContext, event: FundingSpent): Step {
  if (context.data.failure !== undefined) return {};
  const by = kindOfSpend(context, event) === 'local' ? 'local' : 'remote';
  const failure: ChannelFailure = {
    code: 'funding_spent',
    reason: 'the funding output was spent without a mutual close',
    by,
  };
  return {
    data: { failure },
    effects: [{ type: 'channelFailed', failure }, ...(errorMessage(context, failure).effects ?? [])],
  };
}

const MAX_TEXT_BYTES = 1_000;

/** Returns printable ASCII of limited length, as BOLT 1 wants it in errors and warnings. */
export function printable(reason: string): Uint8Array {
  return fromString(reason.replace(/[^\x20-\x7e]/g, '?').slice(0, MAX_TEXT_BYTES), 'ascii');
}
