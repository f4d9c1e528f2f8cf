/** Writes a machine's guards, actions and events as the charts show them. */
import { and, not, or, stateIn } from 'xstate';

/**
 * Describes the result of XState's combinators: a function with its operands. Its evaluation is the same for each kind
 * of combinator.
 */
interface Combined {
  readonly check: unknown;
  readonly guards?: readonly unknown[];
  readonly stateValue?: unknown;
}

const kindOf = (guard: unknown): unknown => (guard as Partial<Combined>).check;
const AND = kindOf(and([]));
const OR = kindOf(or([]));
const NOT = kindOf(not(() => true));
const STATE_IN = kindOf(stateIn(''));

/**
 * Returns a guard as text, such as `isNormal and not hasSaidAnnouncement` or `in connection.online`. A guard that is
 * given by name is shown by that name.
 */
export function guardText(guard: unknown): string {
  if (typeof guard === 'string') return guard;
  const { guards = [], stateValue } = guard as Partial<Combined>;
  switch (kindOf(guard)) {
    case AND:
      return guards.map((operand) => (kindOf(operand) === OR ? inBrackets(operand) : guardText(operand))).join(' and ');
    case OR:
      return guards.map((operand) => (kindOf(operand) === AND ? inBrackets(operand) : guardText(operand))).join(' or ');
    case NOT: {
      const [operand] = guards;
      return `not ${[AND, OR].includes(kindOf(operand)) ? inBrackets(operand) : guardText(operand)}`;
    }
    case STATE_IN:
      return `in ${stateText(stateValue)}`;
    default:
      return nameOf(guard);
  }
}

/** Holds what a guard asks of the active states. A text is a state's path, and null is a question about other data. */
export type Condition =
  | string
  | null
  | { readonly not: Condition }
  | { readonly all: readonly Condition[] }
  | { readonly any: readonly Condition[] };

/** `named` has the machine's guards by their names. Returns null if the guard asks for no state. */
export function conditionOf(guard: unknown, named: Readonly<Record<string, unknown>>): Condition {
  if (guard === undefined) return null;
  if (typeof guard === 'string') return conditionOf(named[guard], named);
  const { guards = [], stateValue } = guard as Partial<Combined>;
  if (kindOf(guard) === STATE_IN) return stateText(stateValue);
  const operands = guards.map((operand) => conditionOf(operand, named));
  if (operands.every((operand) => operand === null)) return null;
  if (kindOf(guard) === NOT) return { not: operands[0] ?? null };
  return kindOf(guard) === AND ? { all: operands } : { any: operands };
}

const inBrackets = (guard: unknown): string => `(${guardText(guard)})`;

/** Converts `{ connection: 'online' }` to `connection.online`. An id stays as it is. */
function stateText(value: unknown): string {
  if (typeof value === 'string') return value;
  return Object.entries(value as object)
    .map(([key, inner]) => [key, stateText(inner)].filter(Boolean).join('.'))
    .join(' and ');
}

export function actionName(action: unknown): string {
  return typeof action === 'string' ? action : nameOf(action);
}

/** Returns the name of an implementation. It may be an object with parameters, or a function in the chart itself. */
function nameOf(implementation: unknown): string {
  const { type, name } = implementation as { readonly type?: string; readonly name?: string };
  return type ?? (name || 'unnamed');
}

/** Returns an event's name. XState's own name for the end of a state's regions is long, so it is shortened. */
export function eventName(descriptor: string): string {
  return descriptor.startsWith('xstate.done.state.') ? 'onDone' : descriptor;
}
