/**
 * Sends events to a channel, and checks invariants before and after each event. Also filters the events of a frozen
 * channel, which is a channel that was taken offline because it hit a bug.
 */
import { provesDataLoss } from '../../../machines/channel/connection/rules.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { brokenInvariant } from '../../../machines/channel/invariants.ts';
import { InvariantError } from './channel-fault.ts';
import type { ChannelEffectHandlers } from './channel-outbox.ts';
import type { LiveChannel, Outcome } from './live-channel.ts';

/** Throws if the statechart throws or an invariant is broken. The channel in memory is unusable after that. */
export function checkedSend(
  channel: LiveChannel,
  event: ExternalChannelEvent,
  wire: Uint8Array | undefined,
  time: number,
  world: Pick<ChannelEffectHandlers, 'failureViolation'>,
): Outcome {
  if (event.type === 'removeHtlc' && event.removal.kind !== 'fulfilled')
    mustHold(world.failureViolation?.({ channelIndex: channel.index, id: event.id }));
  const before = { data: channel.data, settledMsat: channel.htlcs.settledMsat };
  const outcome = channel.send(event, wire, time);
  mustHold(brokenInvariant(before, channel, outcome.effects));
  return outcome;
}

function mustHold(violation: string | undefined): void {
  if (violation !== undefined) throw new InvariantError(violation);
}

/**
 * A frozen channel stays offline, and so accepts no update and revokes nothing. It needs these events to enforce its
 * last stored state on chain: to force close at a deadline, claim and time out HTLCs, learn preimages, and punish a
 * breach.
 */
const ENFORCING: ReadonlySet<ExternalChannelEvent['type']> = new Set([
  'restored',
  'outdated',
  'forceClose',
  'removeHtlc',
  'preimageSeen',
  'blockConnected',
  'blockDisconnected',
  'attemptConfirmed',
  'fundingDepth',
  'fundingFound',
  'fundingSpent',
  'fundingSeen',
  'fundingMissing',
  'fundingTimedOut',
  'fundingDoubleSpent',
  'spliceDepth',
  'spliceFound',
  'rivalDepth',
  'outputRuledOut',
] as const);

/** Returns the event to deliver to a frozen channel for `event`, or undefined to drop it. */
export function eventWhileFrozen(
  { data, keys }: LiveChannel,
  event: ExternalChannelEvent,
): ExternalChannelEvent | undefined {
  if (ENFORCING.has(event.type)) return event;
  if (event.type !== 'message' || event.message.type !== 'channel_reestablish') return undefined;
  // BOLT 2, "Message Retransmission": once the peer has proven data loss, our commitment must not be broadcast.
  const isBehind = provesDataLoss(data, event.message, (number) => keys.channel.perCommitmentPoint(number));
  return isBehind ? { type: 'outdated' } : undefined;
}
