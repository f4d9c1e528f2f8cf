import type { AnyActorScope, AnyEventObject, AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from 'xstate';
import { evaluateGuard } from 'xstate/guards';
import { childrenOf, Configurations, type Candidates, type Microstep, type Transition } from './configuration.ts';

interface ActionArguments {
  readonly context: object;
  readonly event: AnyEventObject;
  readonly self: AnyActorScope['self'];
}

/** An action is a plain function, or XState's `assign` or `raise` has made it. */
type Action =
  | ((() => void) & { readonly type?: undefined })
  | { readonly type: 'xstate.assign'; readonly assignment: (args: ActionArguments) => object }
  | { readonly type: 'xstate.raise'; readonly event: AnyEventObject | ((args: ActionArguments) => AnyEventObject) };

const logics = new WeakMap<AnyStateMachine, AnyStateMachine>();

/** An actor took these transitions at once. They led it from the states `before` to the states `after`. */
export interface TakenTogether {
  readonly transitions: readonly Transition[];
  readonly before: readonly AnyStateNode[];
  readonly after: readonly AnyStateNode[];
}

let recorded: TakenTogether[] | undefined;

/** Returns the result of synchronous work, and the transitions that actors with `cachedLogic` took during it. */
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
 * Returns the logic for the actors of a chart that takes steps for each payment. They behave as with the machine itself.
 * XState works out the states to leave and enter anew for each event, which took a sixth of a busy node's time. This
 * logic asks it once for each combination of states and transitions, and runs only guards and actions each time.
 *
 * Throws if the chart needs more than that: see `unsupportedIn`.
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
    // XState's own events stop an actor, or bring it the error of a child.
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

  // A restored snapshot comes from `resolveState`, and is whole. XState would search each byte of its context for actors.
  const restoreSnapshot = (snapshot: AnyMachineSnapshot): AnyMachineSnapshot => snapshot;

  return Object.assign(Object.create(machine), { transition, getInitialSnapshot, resolveState, restoreSnapshot });
}

/** Takes an actor through one event, and through the eventless transitions and raised events that follow from it. */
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

  /** Returns the snapshot once nothing more follows. */
  settle(): AnyMachineSnapshot {
    for (;;) {
      if (this.#takeEventless()) continue;
      const raised = this.#raised.shift();
      if (raised === undefined) return this.#snapshot;
      this.#event = raised;
      this.takeEvent();
    }
  }

  /** Returns whether the actor has changed. */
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

/** Lists what a state and those inside it use of XState that `cachedLogic` does not provide. */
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
