import {
  getInitialMicrosteps,
  getMicrosteps,
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyStateNode,
  type AnyTransitionDefinition,
} from 'xstate';

export type Transition = AnyTransitionDefinition;

/**
 * The result of taking a set of statechart transitions. `to` is the resulting configuration (the set of active states),
 * and `actions` names the actions to run, in order.
 */
export interface Microstep {
  readonly to: Configuration;
  readonly actions: readonly string[];
  /** The `xstate.done.state` events for the states that this microstep completes. */
  readonly done: readonly AnyEventObject[];
}

/**
 * The transitions that one event could trigger in an active state. The state's `own` transitions apply only if none of
 * its child states (`inner`) handles the event.
 */
export interface Candidates {
  readonly inner: readonly Candidates[];
  readonly own: readonly Transition[];
}

/**
 * A node in the trie that caches microsteps. To look up a microstep, follow `after` once for each of the microstep's
 * transitions, in order.
 */
interface Known {
  microstep?: Microstep;
  readonly after: Map<Transition, Known>;
}

/**
 * A set of states that are active together. This class caches those XState computations that depend only on the
 * statechart's structure. Their results are the same for all actors, so each result needs to be computed only once.
 */
export class Configuration {
  /** A snapshot with these states and an empty context. */
  readonly snapshot: AnyMachineSnapshot;
  /**
   * The eventless transitions, as one list per active leaf state. Each list starts with the transitions of the leaf
   * itself, followed by the transitions of its ancestors.
   */
  readonly eventless: readonly (readonly Transition[])[];
  readonly #all: Configurations;
  readonly #candidates = new Map<string, Candidates>();
  readonly #known: Known = { after: new Map() };

  constructor(all: Configurations, snapshot: AnyMachineSnapshot) {
    this.#all = all;
    this.snapshot = { ...snapshot, machine: all.machine, context: {} };
    this.eventless = snapshot._nodes
      .filter((node) => childrenOf(node).length === 0)
      .map(eventlessOf)
      .filter((transitions) => transitions.length > 0);
  }

  candidates(eventType: string): Candidates {
    let found = this.#candidates.get(eventType);
    if (found === undefined) {
      found = candidatesOf(this.#all.machine.root, this.snapshot._nodes, eventType);
      this.#candidates.set(eventType, found);
    }
    return found;
  }

  microstep(transitions: readonly Transition[]): Microstep {
    let known = this.#known;
    for (const transition of transitions) {
      let next = known.after.get(transition);
      if (next === undefined) known.after.set(transition, (next = { after: new Map() }));
      known = next;
    }
    return (known.microstep ??= this.#all.resolve(this.snapshot, transitions));
  }
}

/** Caches every configuration (set of active states) reached so far by the actors of one chart. */
export class Configurations {
  readonly machine: AnyStateMachine;
  readonly #byIds = new Map<string, Configuration>();
  readonly #byNodes = new WeakMap<object, Configuration>();
  #initial: Microstep | undefined;

  constructor(machine: AnyStateMachine) {
    this.machine = machine;
  }

  /**
   * Returns the configuration for the snapshot's active states. The order of the states matters, because XState runs
   * parallel regions in that order. If two snapshots list the same states in different orders, they get different
   * configurations.
   */
  of(snapshot: AnyMachineSnapshot): Configuration {
    let found = this.#byNodes.get(snapshot._nodes);
    if (found !== undefined) return found;
    const ids = snapshot._nodes.map(({ id }) => id).join();
    found = this.#byIds.get(ids) ?? new Configuration(this, snapshot);
    this.#byIds.set(ids, found);
    this.#byNodes.set(found.snapshot._nodes, found);
    return found;
  }

  /** The microstep by which a new actor enters its initial states. */
  get initial(): Microstep {
    return (this.#initial ??= this.#first(getInitialMicrosteps(this.#dryMachine([]), undefined), []));
  }

  /** Asks XState for the microstep that results from taking `transitions` in the snapshot `from`. */
  resolve(from: AnyMachineSnapshot, transitions: readonly Transition[]): Microstep {
    const machine = this.#dryMachine(transitions);
    return this.#first(getMicrosteps(machine, { ...from, machine }, DRY_EVENT), from._nodes);
  }

  #first([first]: ReturnType<typeof getMicrosteps>, before: readonly AnyStateNode[]): Microstep {
    if (first === undefined) throw new Error(`expected a microstep of the chart ${this.machine.id}, got none`);
    const [snapshot, actions] = first as [AnyMachineSnapshot, { type: string }[]];
    const to = this.of(snapshot);
    return { to, actions: actions.map(({ type }) => type), done: doneEvents(before, to.snapshot._nodes) };
  }

  /**
   * Returns a copy of the machine for a dry run. The copy takes exactly the given `transitions`, and lists their
   * actions without running them. All guards of the copy return false.
   */
  #dryMachine(transitions: readonly Transition[]): AnyStateMachine {
    const { machine } = this;
    const guards = Object.fromEntries(Object.keys(machine.implementations.guards).map((name) => [name, () => false]));
    return Object.assign(Object.create(machine), {
      config: { ...machine.config, context: {} },
      implementations: { ...machine.implementations, actions: {}, guards },
      // XState creates a temporary actor for the dry run. Without this stub, computing that actor's initial snapshot
      // would run the real guards and actions.
      getInitialSnapshot: () => undefined,
      getTransitionData: (_: unknown, event: AnyEventObject) => (event === DRY_EVENT ? transitions : []),
    });
  }
}

const DRY_EVENT = { type: 'dry' };

export const childrenOf = (node: AnyStateNode): AnyStateNode[] => Object.values(node.states);

const eventlessOf = ({ always = [], parent }: AnyStateNode): Transition[] => [
  ...always,
  ...(parent === undefined ? [] : eventlessOf(parent)),
];

function candidatesOf(node: AnyStateNode, active: readonly AnyStateNode[], eventType: string): Candidates {
  return {
    inner: active
      .filter(({ parent }) => parent === node)
      .map((child) => candidatesOf(child, active, eventType))
      .filter(({ inner, own }) => inner.length + own.length > 0),
    own: [eventType, '*'].flatMap((type) => node.transitions.get(type) ?? []),
  };
}

/** Returns an `xstate.done.state` event for each state that has just completed, innermost state first. */
function doneEvents(before: readonly AnyStateNode[], after: readonly AnyStateNode[]): AnyEventObject[] {
  return after
    .filter((node) => isComplete(node, after) && !isComplete(node, before))
    .sort((a, b) => b.path.length - a.path.length || a.order - b.order)
    .map(({ id }) => ({ type: `xstate.done.state.${id}` }));
}

function isComplete(node: AnyStateNode, active: readonly AnyStateNode[]): boolean {
  return node.type === 'parallel'
    ? childrenOf(node).every((region) => isComplete(region, active))
    : childrenOf(node).some((child) => child.type === 'final' && active.includes(child));
}
