/**
 * Reads a statechart off the machine that the node runs, as plain data. So drawings and exports always show what the
 * node does.
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { actionName, conditionOf, eventName, guardText, type Condition } from './wording.ts';

export type StateType = 'atomic' | 'compound' | 'parallel' | 'final';

export interface ChartState {
  /** The chart's name and the state's path, such as `channel.lifecycle.normal`. */
  readonly id: string;
  /** The names of the states from the root to this one. The root itself has an empty path. */
  readonly path: readonly string[];
  readonly label: string;
  readonly type: StateType;
  readonly parent?: string;
  /** The substate that is entered first. */
  readonly initial?: string;
  readonly description?: string;
  readonly tags: readonly string[];
  readonly entry: readonly string[];
  readonly exit: readonly string[];
}

export interface ChartTransition {
  readonly id: string;
  readonly source: string;
  /**
   * Empty for a transition that is taken as soon as its guard holds (`always`), and `*` for one that takes all other
   * events.
   */
  readonly event: string;
  readonly guard?: string;
  /** What the guard asks of the active states, if anything. */
  readonly needs?: Condition;
  /** True if the transition comes after others for the same event, and has no guard of its own. */
  readonly isElse: boolean;
  readonly actions: readonly string[];
  /** The states that are entered. If there are none, the chart stays in its state. */
  readonly targets: readonly string[];
  readonly isAlways: boolean;
  /** True if the source is left and entered again even if the target is inside it. */
  readonly reenters: boolean;
}

export interface Chart {
  readonly name: string;
  readonly title: string;
  /** The states, with the root first and each state before its substates. */
  readonly states: readonly ChartState[];
  /** The transitions. Those of one state for one event are in the order in which they are tried. */
  readonly transitions: readonly ChartTransition[];
}

/** Returns the chart of a machine. */
export function walk(name: string, title: string, machine: AnyStateMachine): Chart {
  const idOf = (node: AnyStateNode): string => [name, ...node.path].join('.');
  const nodes = withDescendants(machine.root);
  return {
    name,
    title,
    states: nodes.map((node) => stateOf(node, title, idOf)),
    transitions: nodes.flatMap((node) => transitionsOf(node, idOf)),
  };
}

function withDescendants(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(withDescendants)];
}

function stateOf(node: AnyStateNode, title: string, idOf: (node: AnyStateNode) => string): ChartState {
  if (node.type === 'history') throw new TypeError(`${idOf(node)} is a history state, which the charts do not know`);
  const initial = node.type === 'compound' ? node.initial?.target?.[0] : undefined;
  return {
    id: idOf(node),
    path: node.path,
    label: node.parent === undefined ? title : node.key,
    type: node.type,
    ...(node.parent && { parent: idOf(node.parent) }),
    ...(initial && { initial: idOf(initial) }),
    ...(node.description !== undefined && { description: node.description }),
    tags: node.tags,
    entry: node.entry.map(actionName),
    exit: node.exit.map(actionName),
  };
}

function transitionsOf(node: AnyStateNode, idOf: (node: AnyStateNode) => string): ChartTransition[] {
  const ordered: (readonly AnyTransitionDefinition[])[] = [...node.transitions.values(), node.always ?? []];
  const needsOf = (guard: unknown): Pick<ChartTransition, 'needs'> => {
    const needs = conditionOf(guard, node.machine.implementations.guards);
    return needs === null ? {} : { needs };
  };
  return ordered.flatMap((candidates) =>
    candidates.map((definition, index) => ({
      id: `${idOf(node)}:${eventName(definition.eventType) || 'always'}:${index}`,
      source: idOf(node),
      event: eventName(definition.eventType),
      ...(definition.guard !== undefined && { guard: guardText(definition.guard), ...needsOf(definition.guard) }),
      isElse: index > 0 && definition.guard === undefined,
      actions: definition.actions.map(actionName),
      targets: (definition.target ?? []).map(idOf),
      isAlways: definition.eventType === '',
      reenters: definition.reenter,
    })),
  );
}
