/**
 * Sends events to a channel, and checks invariants before and after each event. Also decides which events may reach a
 * frozen channel. A channel is frozen, and taken offline, when it hits a bug.
 */
import { provesDataLoss } from '../../../machines/channel/connection/rules.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { brokenInvariant } from '../../../machines/channel/invariants.ts';
import { InvariantError } from './channel-fault.ts';
import type { ChannelEffectHandlers } from './channel-outbox.ts';
import type { LiveChannel, Outcome } from './live-channel.ts';

/**
 * Sends `event` to the channel. Throws if the statechart throws or an invariant is broken, in which case the in-memory
 * channel must not be used again.
 */
export function checkedSend(
  channel: LiveChannel,
  event: ExternalChannelEvent,
  wire: Uint8Array | undefined,
  time: number,
  world: Pick<ChannelEffectHandlers, 'failureViolation'>,
): Outcome {
  if (event.type === 'removeHtlc' && event.removal.kind !== 'fulfilled')
    mustHold(world.failureViolation?.({ channelIndex: channel.index, id: event.id }));
  const isUnsigned = event.type === 'signatureRefused';
  const before = { data: channel.data, settledMsat: channel.htlcs.settledMsat, isUnsigned };
  const outcome = channel.send(event, wire, time);
  mustHold(brokenInvariant(before, channel, outcome.effects));
  return outcome;
}

function mustHold(violation: string | undefined): void {
  if (violation !== undefined) throw new InvariantError(violation);
}

/**
 * The events that a frozen channel still receives. A frozen channel stays offline, so it accepts no updates and revokes
 * no commitments. However, the channel must still enforce its last stored state on chain. These events let the channel
 * force close at a deadline, claim and time out HTLCs, learn preimages, and punish a breach.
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

/**
 * Filters an event for a frozen channel. Returns `event` itself, a substitute event, or undefined if nothing should be
 * delivered.
 */
export function eventWhileFrozen(
  { data, keys }: LiveChannel,
  event: ExternalChannelEvent,
): ExternalChannelEvent | undefined {
  if (ENFORCING.has(event.type)) return event;
  if (event.type !== 'message' || event.message.type !== 'channel_reestablish') return undefined;
  // BOLT 2, "Message Retransmission": if the peer proves that we have lost data, we must not broadcast our commitment.
  // The `outdated` event tells the frozen channel about the data loss.
  const isBehind = provesDataLoss(data, event.message, (number) => keys.channel.perCommitmentPoint(number));
  return isBehind ? { type: 'outdated' } : undefined;
}
