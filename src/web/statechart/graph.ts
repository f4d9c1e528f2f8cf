/** Decides which shapes and arrows show a region, before any of them has a position. */
import { hintsOf } from './hints.ts';
import type { Link, Reason, Shape } from './laid-out.ts';
import type { Chart, ChartState, ChartTransition } from './model.ts';
import { isBelow, isWithin, substates } from './sheets.ts';
import { widest, wrap } from './text.ts';
import { phraseOf, titleOf } from './titles.ts';
import { groupBy } from './transitions.ts';

export interface Graph {
  /** Siblings are in reading order, so an arrow to an earlier one leads back. */
  readonly shapes: readonly Shape[];
  readonly links: readonly Link[];
}

interface Move {
  from: string;
  readonly to: string;
  readonly transition: ChartTransition;
}

/** A group is one more thing to read, so it has to save at least this many arrows. */
const MIN_SAVED = 2;

export function inReadingOrder(chart: Chart, parent: ChartState): ChartState[] {
  const { order } = hintsOf(chart.name);
  const rank = ({ id }: ChartState): number => {
    const place = order.findIndex((name) => id.endsWith(`.${name}`));
    return place === -1 ? order.length : place;
  };
  return substates(chart, parent).toSorted((a, b) => rank(a) - rank(b));
}

export function graphOf(chart: Chart, region: ChartState, unfolded: readonly string[], textWidth: number): Graph {
  const inside = (parent: ChartState): Shape[] =>
    inReadingOrder(chart, parent).flatMap((state): Shape[] => {
      const [shape, title] = [{ id: state.id, parent: parent.id }, titleOf(state)];
      if (substates(chart, state).length === 0)
        return [{ ...shape, kind: 'state', lines: wrap(title, 'title', textWidth + 6) }];
      return parent.type === 'parallel' || unfolded.includes(state.id)
        ? [{ ...shape, kind: 'frame', lines: [title] }, ...inside(state)]
        : [{ ...shape, kind: 'folded', lines: wrap(title, 'title', textWidth + 6) }];
    });
  const states = inside(region);
  const shown = (id: string): string => states.findLast((shape) => isWithin(id, shape.id))?.id ?? region.id;
  const starts = new Map<string, Shape>();
  const moves = chart.transitions.flatMap((transition) =>
    transition.targets
      .filter((target) => isBelow(target, region.id))
      .flatMap((target): Move[] => {
        const [from, to] = [shown(widestSource(chart, transition, target)), shown(target)];
        if (from === to && target !== to) return [];
        if (!isBelow(to, from)) return [{ from, to, transition }];
        // All arrows into one substate share their start.
        const id = `any ${states.find((shape) => shape.parent === from && isWithin(to, shape.id))?.id}`;
        starts.set(id, { id, kind: 'any', parent: from, lines: ['any state'] });
        const waiting = hintsOf(chart.name).awaited[transition.guard ?? ''];
        return [id, ...(waiting ? [waiting] : [])].map((start) => ({ from: start, to, transition }));
      }),
  );
  const shapes = [...starts.values(), ...withGroups(states, moves)];
  const links = groupBy(moves, ({ from, to }) => `${from} ${to}`).map((alike) => ({
    from: alike[0].from,
    to: alike[0].to,
    isRepeated: alike.every(({ from, transition }) => isBelow(from, transition.source)),
    reasons: reasonsOf(
      alike.map(({ transition }) => ({ ...transition, isElse: transition.isElse && hasRival(chart, transition) })),
      textWidth,
      hintsOf(chart.name).mainEvents,
    ),
  }));
  return { shapes, links };
}

/** `[else]` only helps a reader who sees another arrow for the same event. */
const hasRival = ({ transitions }: Chart, { source, event, targets }: ChartTransition): boolean =>
  transitions.some(
    (other) => other.source === source && other.event === event && other.targets.some((id) => !targets.includes(id)),
  );

/** A transition needs no arrow of its own if one that applies everywhere around its source says the same. */
function widestSource({ transitions }: Chart, { source, event, guard }: ChartTransition, target: string): string {
  const around = transitions.filter((other) => isBelow(source, other.source) && isBelow(target, other.source));
  const same = around.find(
    (other) => other.event === event && (other.guard ?? guard) === guard && other.targets.includes(target),
  );
  return same?.source ?? source;
}

/** Puts siblings that share a transition into a group, and lets those of `moves` begin at the group instead. */
function withGroups(states: readonly Shape[], moves: readonly Move[]): readonly Shape[] {
  const own = moves.filter(({ from, to, transition }) => from === transition.source && from !== to);
  const shared = groupBy(own, ({ to, transition: { event, guard } }) => `${to} ${event} ${guard}`);
  let shapes = states;
  for (const set of shared.toSorted((a, b) => a.length - b.length)) {
    const members = shapes.filter(({ id }) => set.some(({ from }) => from === id));
    const [first] = members;
    if (!first || set.length <= MIN_SAVED || members.some(({ parent }) => parent !== first.parent)) continue;
    const group: Shape = { id: `group ${shapes.length}`, kind: 'group', parent: first.parent, lines: [] };
    const covered = shared
      .filter((alike) => members.every(({ id }) => alike.some(({ from }) => from === id)))
      .flatMap((alike) => alike.filter(({ from }) => members.some(({ id }) => id === from)));
    const arrows = (moved: readonly Move[]): number =>
      new Set(moves.map((move) => `${moved.includes(move) ? group.id : move.from} ${move.to}`)).size;
    if (arrows([]) - arrows(covered) < MIN_SAVED) continue;
    for (const move of covered) move.from = group.id;
    shapes = shapes.flatMap((shape) => [
      ...(shape === first ? [group] : []),
      members.includes(shape) ? { ...shape, parent: group.id } : shape,
    ]);
  }
  return shapes;
}

/** An event is named once. Its guard is named only if all of its transitions on the arrow have the same. */
function reasonsOf(
  transitions: readonly ChartTransition[],
  textWidth: number,
  mainEvents: readonly string[],
): Reason[] {
  const told = transitions.map((transition) => ({ id: transition.id, ...phraseOf(transition) }));
  const width = Math.max(
    textWidth,
    widest(
      told.flatMap(({ event, sent }) => `${event} ${sent}`.split(' ')),
      'label',
    ),
  );
  const reasons = groupBy(told, ({ event, guard }) => event || guard).map((alike) => {
    const { event, guard, sent } = alike[0];
    const isSent = told.every((other) => other.sent === sent);
    const parts = [event, alike.every((other) => other.guard === guard) ? guard : ''].filter(Boolean);
    const whole = wrap(parts.join(' '), 'label', width);
    const lines =
      whole.length === 1
        ? whole
        : parts.flatMap((part) => wrap(part, 'label', width > 60 && !part.startsWith('got ') ? width + 10 : width));
    return {
      lines: sent && isSent ? [...lines, ...wrap(sent, 'label', width)] : lines,
      transitions: alike.map(({ id }) => id),
    };
  });
  const rank = (reason: Reason): number => {
    const place = mainEvents.indexOf(transitions.find(({ id }) => id === reason.transitions[0])?.event ?? '');
    return place === -1 ? mainEvents.length : place;
  };
  return reasons.toSorted((a, b) => rank(a) - rank(b) || a.lines.length - b.lines.length);
}
