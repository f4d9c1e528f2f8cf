/** Writes a chart as SCXML 1.0 (https://www.w3.org/TR/scxml/). A guard is a field of `guards`, and an action is logged. */
import type { Chart, ChartState, ChartTransition } from '../model.ts';

export function renderScxml(chart: Chart): string {
  const { name, states } = chart;
  const root = element(
    'scxml',
    {
      xmlns: 'http://www.w3.org/2005/07/scxml',
      'xmlns:runnel': 'urn:runnel:statechart',
      version: '1.0',
      datamodel: 'ecmascript',
      name,
      initial: name,
    },
    [
      ...element('datamodel', {}, element('data', { id: 'guards', expr: '({})' })),
      ...states.slice(0, 1).flatMap((state) => stateLines(chart, state)),
    ],
  );
  return `<?xml version="1.0" encoding="UTF-8"?>\n${root.join('\n')}\n`;
}

function stateLines(chart: Chart, state: ChartState): string[] {
  const { id, type, initial, description, tags, entry, exit } = state;
  // SCXML tries transitions in the document's order, and XState tries the wildcard last.
  const own = chart.transitions
    .filter(({ source }) => source === id)
    .sort((a, b) => Number(a.event === '*') - Number(b.event === '*'));
  return element(
    type === 'parallel' || type === 'final' ? type : 'state',
    { id, initial, 'runnel:tags': tags.join(' '), 'runnel:description': description },
    [
      ...(entry.length > 0 ? element('onentry', {}, logged(entry)) : []),
      ...(exit.length > 0 ? element('onexit', {}, logged(exit)) : []),
      ...own.flatMap((transition) => transitionLines(chart, state, transition)),
      ...chart.states.filter(({ parent }) => parent === id).flatMap((child) => stateLines(chart, child)),
    ],
  );
}

function transitionLines({ name }: Chart, { id, initial }: ChartState, transition: ChartTransition): string[] {
  const { event, guard, actions, reenters } = transition;
  // XState does not leave a state that is its own target, but SCXML would.
  const targets = transition.targets.flatMap((target) => (target === id && !reenters ? (initial ?? []) : target));
  const isInternal = !reenters && targets.length > 0 && targets.every((target) => target.startsWith(`${id}.`));
  const attributes = {
    event: event === 'onDone' ? `done.state.${id}` : event,
    cond: guard && conditionOf(name, guard),
    target: targets.join(' '),
    type: isInternal ? 'internal' : undefined,
  };
  return element('transition', attributes, logged(actions));
}

const OPERATORS: Readonly<Record<string, string>> = { and: '&&', or: '||', 'not ': '!' };

/** Converts a text of `guardText` to ECMAScript. */
const conditionOf = (chart: string, guard: string): string =>
  guard.replaceAll(/in ([\w.]+)|not |\w+/g, (word, path?: string) =>
    path === undefined ? (OPERATORS[word] ?? `guards.${word}`) : `In('${chart}.${path}')`,
  );

const logged = (actions: readonly string[]): string[] =>
  actions.flatMap((name) => element('log', { label: 'action', expr: `'${name}'` }));

/** Apostrophes stay, so that expressions remain readable. */
const quoted = (text: string): string =>
  `"${text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;')}"`;

function element(
  tag: string,
  attributes: Readonly<Record<string, string | undefined>>,
  inner: readonly string[] = [],
): string[] {
  const start = [
    tag,
    ...Object.entries(attributes).flatMap(([key, value]) => (value ? `${key}=${quoted(value)}` : [])),
  ].join(' ');
  return inner.length === 0 ? [`<${start}/>`] : [`<${start}>`, ...inner.map((line) => `  ${line}`), `</${tag}>`];
}
