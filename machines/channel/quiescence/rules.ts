import type { Message, MessageOf } from '../../../protocols/wire/messages.ts';
import type { HtlcState } from '../../htlc/htlc.machine.ts';
import type { ChannelContext } from '../context.ts';
import { hasNegotiated } from '../features.ts';
import type { Guards, Rules } from '../stepping.ts';
import { must, type Verdict } from '../violation.ts';

/**
 * The HTLC states in which an update is pending, grouped by the sender of the update. An update is pending from the
 * time it is sent until it is irrevocable in both commitments.
 */
const pendingStates = {
  local: [
    'SENT_ADD_HTLC',
    'SENT_ADD_COMMIT',
    'RCVD_ADD_REVOCATION',
    'SENT_REMOVE_HTLC',
    'SENT_REMOVE_COMMIT',
    'RCVD_REMOVE_REVOCATION',
  ],
  remote: [
    'RCVD_ADD_HTLC',
    'SENT_ADD_REVOCATION',
    'SENT_ADD_ACK_COMMIT',
    'RCVD_REMOVE_HTLC',
    'SENT_REMOVE_REVOCATION',
    'SENT_REMOVE_ACK_COMMIT',
  ],
} as const satisfies Record<string, readonly HtlcState[]>;

/**
 * Counts the pending HTLC additions, HTLC removals and fee updates from `sender`. A side may send stfu only when its
 * count is zero.
 */
function pendingUpdates({ data, htlcs }: ChannelContext, sender: keyof typeof pendingStates): number {
  const feerates = data.isOpener === (sender === 'local') ? data.feeUpdates.length : 0;
  return pendingStates[sender].reduce((sum, state) => sum + htlcs.inState(state).length, feerates);
}

/**
 * Limits how long we delay our stfu while the peer has pending updates (see `awaitsGap`). Our own HTLC fulfills and
 * fails are deferred during the delay. We stop waiting once this many of them have accumulated. The value equals Core
 * Lightning's default limit on concurrent HTLCs on mainnet.
 */
const MAX_HELD_FOR_GAP = 30;

/**
 * Returns whether we should delay sending stfu for a splice. We wait while the peer has pending updates, because Core
 * Lightning disconnects if it receives stfu while its own update is pending (`handle_stfu` in channeld/channeld.c).
 *
 * Under constant traffic, the peer may always have a pending update. Our own fulfills and fails are deferred during the
 * wait, so we stop waiting once `MAX_HELD_FOR_GAP` of them have accumulated.
 */
const awaitsGap = (context: ChannelContext): boolean =>
  context.data.spliceRequest !== undefined &&
  pendingUpdates(context, 'remote') > 0 &&
  (context.data.heldRemovals?.length ?? 0) < MAX_HELD_FOR_GAP;

/** Checks the peer's stfu (BOLT 2, "Channel Quiescence"). On a violation we disconnect, which ends quiescence. */
function stfuViolation(context: ChannelContext, { initiator }: MessageOf<'stfu'>): Verdict {
  const pending = pendingUpdates(context, 'remote');
  return (
    must(hasNegotiated(context.data, 'option_quiesce'), 'stfu_not_negotiated', 'option_quiesce in init', 'stfu') ??
    must(initiator <= 1, 'stfu_initiator', 'an initiator of 0 or 1', initiator) ??
    must(pending === 0, 'stfu_while_pending', 'no pending update of the sender of stfu', pending)
  );
}

/** Returns whether the message is an `update_*` message. A node must not send updates after it has sent stfu. */
export const isUpdate = ({ type }: Message): boolean => type.startsWith('update_');

export const quiescenceRules = {
  stfu: stfuViolation,
} satisfies Partial<Rules>;

export const quiescenceGuards = {
  mayQuiesce: ({ context }) => hasNegotiated(context.data, 'option_quiesce'),
  asksForQuiescence: ({ event }) => event.type === 'stfu' && event.initiator === 1,
  awaitsGap: ({ context }) => awaitsGap(context),
  hasNoPendingUpdate: ({ context }) => pendingUpdates(context, 'local') === 0,
} satisfies Guards;
