import type { AnyActorScope, AnyEventObject, AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from 'xstate';
import { evaluateGuard } from 'xstate/guards';
import { childrenOf, Configurations, type Candidates, type Microstep, type Transition } from './configuration.ts';

interface ActionArguments {
  readonly context: object;
  readonly event: AnyEventObject;
  readonly self: AnyActorScope['self'];
}

/** An action is either a plain function or the result of XState's `assign` or `raise`. */
type Action =
  | ((() => void) & { readonly type?: undefined })
  | { readonly type: 'xstate.assign'; readonly assignment: (args: ActionArguments) => object }
  | { readonly type: 'xstate.raise'; readonly event: AnyEventObject | ((args: ActionArguments) => AnyEventObject) };

const logics = new WeakMap<AnyStateMachine, AnyStateMachine>();

/** The transitions taken together in one XState microstep, and the active states before and after that microstep. */
export interface TakenTogether {
  readonly transitions: readonly Transition[];
  readonly before: readonly AnyStateNode[];
  readonly after: readonly AnyStateNode[];
}

let recorded: TakenTogether[] | undefined;

/**
 * Runs `work` synchronously. Returns the result of `work`, and every transition that a `cachedLogic` actor took during
 * the call.
 */
export function transitionsDuring<Result>(work: () => Result): [Result, TakenTogether[]] {
  const taken: TakenTogether[] = [];
  recorded = taken;
  try {
    return [work(), taken];
  } finally {
    recorded = undefined;
  }
}

/**
 * Returns a faster drop-in replacement for `machine`, meant for statecharts that run on every payment.
 *
 * For each event, XState recomputes which states to exit and enter. That computation takes a sixth of a busy node's
 * time. The replacement caches the result for each combination of states and transitions, so only the guards and
 * actions run every time.
 *
 * Throws if the chart uses an unsupported XState feature (see `unsupportedIn`).
 */
export function cachedLogic<Machine extends AnyStateMachine>(machine: Machine): Machine {
  if (!logics.has(machine)) logics.set(machine, makeLogic(machine));
  return logics.get(machine) as Machine;
}

function makeLogic(machine: AnyStateMachine): AnyStateMachine {
  const [unsupported] = unsupportedIn(machine.root);
  if (unsupported !== undefined)
    throw new Error(`the steps of the chart ${machine.id} cannot be cached: ${unsupported}`);
  const configurations = new Configurations(machine);

  function transition(snapshot: AnyMachineSnapshot, event: AnyEventObject, scope: AnyActorScope): AnyMachineSnapshot {
    // Leave XState's built-in events to XState. These events stop an actor or report an error in a child actor.
    if (event.type.startsWith('xstate.')) return machine.transition(snapshot, event, scope);
    const macrostep = new Macrostep(configurations, snapshot, event, scope);
    macrostep.takeEvent();
    return macrostep.settle();
  }

  function getInitialSnapshot(scope: AnyActorScope, input: unknown): AnyMachineSnapshot {
    const { initial } = configurations;
    const given = machine.config.context;
    const context = { ...(typeof given === 'function' ? given({ input, self: scope.self }) : given) };
    const snapshot = { ...initial.to.snapshot, context };
    const macrostep = new Macrostep(configurations, snapshot, { type: 'xstate.init', input }, scope);
    macrostep.take(initial);
    return macrostep.settle();
  }

  const resolved = new Map<string, AnyMachineSnapshot>();
  function resolveState({ value, context }: Pick<AnyMachineSnapshot, 'value' | 'context'>): AnyMachineSnapshot {
    const key = JSON.stringify(value);
    if (!resolved.has(key)) resolved.set(key, configurations.of(machine.resolveState({ value, context: {} })).snapshot);
    return { ...(resolved.get(key) as AnyMachineSnapshot), context };
  }

  // A snapshot from `resolveState` is ready to use, so return it unchanged. XState's default `restoreSnapshot` would
  // scan every byte of the context, looking for actors.
  const restoreSnapshot = (snapshot: AnyMachineSnapshot): AnyMachineSnapshot => snapshot;

  return Object.assign(Object.create(machine), { transition, getInitialSnapshot, resolveState, restoreSnapshot });
}

/** Processes one event, and then all eventless transitions and raised events that follow from it. */
class Macrostep {
  readonly #configurations: Configurations;
  readonly #scope: AnyActorScope;
  readonly #raised: AnyEventObject[] = [];
  #configuration: Microstep['to'];
  #snapshot: AnyMachineSnapshot;
  #event: AnyEventObject;

  constructor(
    configurations: Configurations,
    snapshot: AnyMachineSnapshot,
    event: AnyEventObject,
    scope: AnyActorScope,
  ) {
    this.#configurations = configurations;
    this.#configuration = configurations.of(snapshot);
    this.#snapshot = snapshot;
    this.#event = event;
    this.#scope = scope;
  }

  takeEvent(): void {
    const enabled: Transition[] = [];
    this.#select(this.#configuration.candidates(this.#event.type), enabled);
    this.#takeAll(enabled);
  }

  take({ to, actions, done }: Microstep): void {
    let { context } = this.#snapshot;
    for (const name of actions) {
      const action = this.#configurations.machine.implementations.actions[name] as unknown as Action;
      const args = { context, event: this.#event, self: this.#scope.self, system: this.#scope.system };
      if (action.type === 'xstate.assign') context = { ...context, ...action.assignment(args) };
      else if (action.type === undefined)
        this.#scope.actionExecutor({ type: name, info: args, params: undefined, exec: action });
      else this.#raised.push(typeof action.event === 'function' ? action.event(args) : action.event);
    }
    for (const event of done) this.#raised.push(event);
    if (to !== this.#configuration || context !== this.#snapshot.context) this.#snapshot = { ...to.snapshot, context };
    this.#configuration = to;
  }

  /** Processes eventless transitions and raised events until none remain, and returns the final snapshot. */
  settle(): AnyMachineSnapshot {
    for (;;) {
      if (this.#takeEventless()) continue;
      const raised = this.#raised.shift();
      if (raised === undefined) return this.#snapshot;
      this.#event = raised;
      this.takeEvent();
    }
  }

  /** Takes the enabled eventless transitions, and returns whether the snapshot changed. */
  #takeEventless(): boolean {
    const before = this.#snapshot;
    const enabled: Transition[] = [];
    for (const transitions of this.#configuration.eventless) this.#selectFirst(transitions, enabled);
    this.#takeAll(enabled);
    return this.#snapshot !== before;
  }

  #takeAll(enabled: readonly Transition[]): void {
    if (enabled.length === 0) return;
    const microstep = this.#configuration.microstep(enabled);
    recorded?.push({ transitions: enabled, before: this.#snapshot._nodes, after: microstep.to.snapshot._nodes });
    this.take(microstep);
  }

  #select({ inner, own }: Candidates, enabled: Transition[]): void {
    const before = enabled.length;
    for (const candidates of inner) this.#select(candidates, enabled);
    if (enabled.length === before) this.#selectFirst(own, enabled);
  }

  #selectFirst(transitions: readonly Transition[], enabled: Transition[]): void {
    const snapshot = this.#snapshot;
    for (const transition of transitions) {
      const { guard } = transition;
      if (guard !== undefined && !evaluateGuard(guard, snapshot.context, this.#event, snapshot)) continue;
      if (!enabled.includes(transition)) enabled.push(transition);
      return;
    }
  }
}

/** Lists each use of an XState feature that `cachedLogic` does not support. Checks `node` and all its descendants. */
function unsupportedIn(node: AnyStateNode): string[] {
  const { machine, id, type, parent } = node;
  const transitions = [...[...node.transitions.values()].flat(), ...(node.always ?? [])];
  const actions = [...node.entry, ...node.exit, ...transitions.flatMap((transition) => transition.actions)];
  const isPlain = (name: unknown): boolean => {
    const action = typeof name === 'string' ? machine.implementations.actions[name] : undefined;
    if (action === undefined) return false;
    const { type: kind, assignment, delay }: Record<string, unknown> = Object(action);
    if (kind === 'xstate.assign') return typeof assignment === 'function';
    return kind === undefined || (kind === 'xstate.raise' && delay === undefined);
  };
  const faults = {
    'is a history state': type === 'history',
    'ends the actor': type === 'final' && parent === machine.root,
    'invokes an actor': node.invoke.length > 0,
    'takes events by a prefix': [...node.transitions.keys()].some((event) => event.endsWith('.*')),
    'has an action that is no name of a function, a `raise` or an `assign` of a function': !actions.every(isPlain),
  };
  return [
    ...Object.entries(faults).flatMap(([fault, isFound]) => (isFound ? [`${id} ${fault}`] : [])),
    ...childrenOf(node).flatMap(unsupportedIn),
  ];
}
