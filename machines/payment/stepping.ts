import { assertEvent, assign, createActor, type AnyStateMachine, type EventObject } from 'xstate';

/** The context of a payment, invoice or forwarding actor. `emit` puts an effect into the turn's outbox. */
export interface ActorContext<Data, Effect> {
  readonly data: Data;
  readonly emit: (effect: Effect) => void;
}

/** The result of an action: changes to the actor's data, and an ordered list of effects for the outbox. */
export interface Step<Data, Effect> {
  readonly data?: Partial<Data>;
  readonly effects?: readonly Effect[];
}

/** Reports that an actor ignored an unexpected event, so that the node can log it. */
export interface Unexpected {
  readonly type: 'unexpected';
  readonly event: string;
}

/**
 * Makes the actions of one chart from pure functions. An action changes the data and sends the effects to the outbox.
 */
export function stepsOf<Data, Effect, Event extends EventObject>() {
  type Context = ActorContext<Data, Effect | Unexpected>;

  const take = (context: Context, { data, effects }: Step<Data, Effect | Unexpected>): Partial<Context> => {
    for (const effect of effects ?? []) context.emit(effect);
    return data === undefined ? {} : { data: { ...context.data, ...data } };
  };

  return {
    /** Makes an action that depends on the data and on an event of these types. */
    step<T extends Event['type']>(
      types: T | readonly T[],
      decide: (data: Data, event: Extract<Event, { type: T }>) => Step<Data, Effect>,
    ) {
      return assign<Context, Event, undefined, Event, never>(({ context, event }) => {
        assertEvent(event, types);
        return take(context, decide(context.data, event as unknown as Extract<Event, { type: T }>));
      });
    },

    /** Makes an action that depends on the data alone. */
    always(decide: (data: Data) => Step<Data, Effect>) {
      return assign<Context, Event, undefined, Event, never>(({ context }) => take(context, decide(context.data)));
    },

    /** Reports an event that the chart does not expect. */
    reportUnexpected: assign<Context, Event, undefined, Event, never>(({ context, event }) =>
      take(context, { effects: [{ type: 'unexpected', event: event.type }] }),
    ),
  };
}

/** The new state, data and effects that result from one event. */
export interface Stepped<State, Data, Effect> {
  readonly state: State;
  readonly data: Data;
  readonly effects: readonly Effect[];
}

/** Applies one event to a stored state, using an actor that exists only for this call. */
export function stepOnce<State extends string, Data, Effect>(
  machine: AnyStateMachine,
  state: State,
  data: Data,
  event: EventObject,
): Stepped<State, Data, Effect> {
  const effects: Effect[] = [];
  const context: ActorContext<Data, Effect> = { data, emit: (effect) => void effects.push(effect) };
  // Skip XState's `restoreSnapshot`, which scans every byte of the data for actors. The data contains none.
  const logic: AnyStateMachine = Object.assign(Object.create(machine), { restoreSnapshot: undefined });
  const actor = createActor(logic, { snapshot: machine.resolveState({ value: state, context }), input: context });
  actor.start();
  actor.send(event);
  const { value, context: after } = actor.getSnapshot();
  actor.stop();
  return { state: value as State, data: (after as typeof context).data, effects };
}
