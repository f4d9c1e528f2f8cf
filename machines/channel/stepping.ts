/** Helpers and types for defining the actions, validation rules and guards of the channel statechart. */
import { assertEvent, assign, raise } from 'xstate';
import type { bolt2Messages } from '../../protocols/wire/bolt2.ts';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import type { ChannelContext, Step } from './context.ts';
import type { ChannelEvent } from './events.ts';
import type { Verdict } from './violation.ts';

export type EventOf<T extends ChannelEvent['type']> = Extract<ChannelEvent, { type: T }>;

/**
 * Creates an action for events of the given `types`. The action calls `decide`, applies the returned data changes, and
 * emits the returned effects.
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

/** Creates an action that raises an internal event. The statechart's regions handle that event within the same step. */
export function tell(event: (args: { context: ChannelContext; event: ChannelEvent }) => ChannelEvent) {
  return raise<ChannelContext, ChannelEvent, ChannelEvent, undefined, never, never>(event);
}

function take(context: ChannelContext, { data, effects }: Step): Partial<ChannelContext> {
  for (const effect of effects ?? []) context.environment.emit(effect);
  return data === undefined ? {} : { data: { ...context.data, ...data } };
}

/** The types of peer message that a channel handles: all BOLT 2 messages, and announcement_signatures from BOLT 7. */
export type ChannelMessageName = keyof typeof bolt2Messages | 'announcement_signatures';

/** A validation rule for every type of channel message. Adding a message type without a rule is a compile error. */
export type Rules = { readonly [N in ChannelMessageName]: (context: ChannelContext, message: MessageOf<N>) => Verdict };

/** The guards of one statechart region, keyed by the names that appear in the transitions. */
export type Guards = Record<string, (args: { context: ChannelContext; event: ChannelEvent }) => boolean>;
