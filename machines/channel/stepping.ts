/** Helpers and types with which the chart's regions define their actions, rules and guards. */
import { assertEvent, assign, raise } from 'xstate';
import type { bolt2Messages } from '../../protocols/wire/bolt2.ts';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import type { ChannelContext, Step } from './context.ts';
import type { ChannelEvent } from './events.ts';
import type { Verdict } from './violation.ts';

export type EventOf<T extends ChannelEvent['type']> = Extract<ChannelEvent, { type: T }>;

/**
 * Creates an action for events of these types. The action calls `decide`, applies the resulting data changes, and puts
 * the effects in the outbox.
 */
export function step<T extends ChannelEvent['type']>(
  types: T | readonly T[],
  decide: (context: ChannelContext, event: EventOf<T>) => Step,
) {
  return assign<ChannelContext, ChannelEvent, undefined, ChannelEvent, never>(({ context, event }) => {
    assertEvent(event, types);
    return take(context, decide(context, event as unknown as EventOf<T>));
  });
}

/** Like `step`, but for events of any type. */
export function always(decide: (context: ChannelContext, event: ChannelEvent) => Step) {
  return assign<ChannelContext, ChannelEvent, undefined, ChannelEvent, never>(({ context, event }) =>
    take(context, decide(context, event)),
  );
}

/** Makes an action that sends an event to the other regions within the same step. */
export function tell(event: (args: { context: ChannelContext; event: ChannelEvent }) => ChannelEvent) {
  return raise<ChannelContext, ChannelEvent, ChannelEvent, undefined, never, never>(event);
}

function take(context: ChannelContext, { data, effects }: Step): Partial<ChannelContext> {
  for (const effect of effects ?? []) context.environment.emit(effect);
  return data === undefined ? {} : { data: { ...context.data, ...data } };
}

/** Peers send these messages to a channel: those of BOLT 2, and one of BOLT 7. */
export type ChannelMessageName = keyof typeof bolt2Messages | 'announcement_signatures';

/** Requires a validation rule for every channel message, so that a new message without a rule fails to compile. */
export type Rules = { readonly [N in ChannelMessageName]: (context: ChannelContext, message: MessageOf<N>) => Verdict };

/** A region lists its guards by the names that the chart uses. */
export type Guards = Record<string, (args: { context: ChannelContext; event: ChannelEvent }) => boolean>;
