import { assertEvent, assign, createActor, type AnyStateMachine, type EventObject } from 'xstate';

/** The context of a payment, invoice or forwarding actor. `emit` queues an effect for the node to carry out. */
export interface ActorContext<Data, Effect> {
  readonly data: Data;
  readonly emit: (effect: Effect) => void;
}

/** The result of an action: changes to the actor's data, and the effects to emit, in order. */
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
 * Returns helpers that turn pure functions into statechart actions. Each pure function returns a `Step`. The action
 * applies the step's data changes and emits its effects.
 */
export function stepsOf<Data, Effect, Event extends EventObject>() {
  type Context = ActorContext<Data, Effect | Unexpected>;

  const take = (context: Context, { data, effects }: Step<Data, Effect | Unexpected>): Partial<Context> => {
    for (const effect of effects ?? []) context.emit(effect);
    return data === undefined ? {} : { data: { ...context.data, ...data } };
  };

  return {
    /**
     * Creates an action that calls `decide` with the actor's data and the event. The event must have one of the
     * `types`.
     */
    step<T extends Event['type']>(
      types: T | readonly T[],
      decide: (data: Data, event: Extract<Event, { type: T }>) => Step<Data, Effect>,
    ) {
      return assign<Context, Event, undefined, Event, never>(({ context, event }) => {
        assertEvent(event, types);
        return take(context, decide(context.data, event as unknown as Extract<Event, { type: T }>));
      });
    },

    /** Creates an action that calls `decide` with the actor's data and ignores the event. */
    always(decide: (data: Data) => Step<Data, Effect>) {
      return assign<Context, Event, undefined, Event, never>(({ context }) => take(context, decide(context.data)));
    },

    /** Reports an event that the statechart does not expect. */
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
  // Skip XState's `restoreSnapshot`, which walks every byte of `data` in search of child actors. Our data never
  // contains actors.
  const logic: AnyStateMachine = Object.assign(Object.create(machine), { restoreSnapshot: undefined });
  const actor = createActor(logic, { snapshot: machine.resolveState({ value: state, context }), input: context });
  actor.start();
  actor.send(event);
  const { value, context: after } = actor.getSnapshot();
  actor.stop();
  return { state: value as State, data: (after as typeof context).data, effects };
}
