/** Writes a chart as a call of `createMachine` with one literal, which is the form that Stately's editor imports. */
import type { Chart, ChartState, ChartTransition } from '../model.ts';

export function renderXstate(chart: Chart): string {
  const [root] = chart.states;
  const config = JSON.stringify({ id: chart.name, ...(root && configOf(chart, root)) }, null, 2);
  return `// Guards and actions are only named here. To run the machine, give them to \`machine.provide\`.
import { createMachine } from "xstate";

export const machine = createMachine(${config.replaceAll(/^( *)"(\w+)":/gm, '$1$2:')});
`;
}

/** JSON leaves out what is undefined. */
const unlessEmpty = <Items extends object>(items: Items): Items | undefined =>
  Object.keys(items).length === 0 ? undefined : items;

function configOf(chart: Chart, { id, type, initial, description, tags, entry, exit }: ChartState): object {
  const children = chart.states.filter(({ parent }) => parent === id);
  const byEvent: Record<string, object[]> = {};
  for (const each of chart.transitions) if (each.source === id) (byEvent[each.event] ??= []).push(transitionOf(each));
  const { '': always, onDone, ...on } = byEvent;
  return {
    type: type === 'parallel' || type === 'final' ? type : undefined,
    description,
    initial: children.find((child) => child.id === initial)?.path.at(-1),
    tags: unlessEmpty(tags),
    entry: unlessEmpty(entry),
    exit: unlessEmpty(exit),
    on: unlessEmpty(on),
    onDone,
    always,
    states: unlessEmpty(Object.fromEntries(children.map((child) => [child.path.at(-1), configOf(chart, child)]))),
  };
}

function transitionOf({ targets, guard, actions, reenters }: ChartTransition): object {
  const ids = targets.map((id) => `#${id}`);
  return {
    guard,
    target: ids.length > 1 ? ids : ids[0],
    actions: unlessEmpty(actions),
    reenter: reenters || undefined,
  };
}
