/**
 * Divides a chart into sheets for Mermaid. Each region of a parallel chart is a sheet. Compound states are
 * closed and get a sheet of their own. A line that crosses the border of a sheet is drawn on both.
 */
import type { Chart, ChartState, ChartTransition } from './model.ts';

export interface Sheet {
  readonly top: ChartState;
  /** The boxes inside `top`, in reading order, each before the boxes inside it. */
  readonly boxes: readonly SheetBox[];
  readonly arrows: readonly Arrow[];
  /** The sheets of the states that are closed here. */
  readonly inner: readonly Sheet[];
}

export interface SheetBox {
  /** The state's id if it is drawn in full here. References have ids of their own. */
  readonly id: string;
  readonly state: ChartState;
  /**
   * Says how the state is drawn.
   *
   * - `state`, `frame`: in full, alone or with its substates
   * - `closed`: closed, and opened on a sheet of its own
   * - `from`, `to`: as a reference to a state of another sheet, which lines come from or lead to
   */
  readonly kind: 'state' | 'frame' | 'closed' | 'from' | 'to';
  /** The frame around the box, unless that is `top`. */
  readonly parent?: string;
  /** True if the state is entered first when its parent is entered. */
  readonly isInitial: boolean;
}

/** Describes a transition as one sheet shows it, from a state or reference to another. */
export interface Arrow {
  readonly transition: ChartTransition;
  readonly source: string;
  readonly target: string;
  /** True if the transition leads from a state to one inside it. It can then be taken from anywhere in the state. */
  readonly isInwards: boolean;
  /** True if the transition is drawn in full on another sheet. */
  readonly isBrief: boolean;
}

/** Tells whether a state is the other one or is inside it. */
export const isWithin = (id: string, ancestor: string): boolean => id === ancestor || id.startsWith(`${ancestor}.`);
export const isBelow = (id: string, ancestor: string): boolean => id !== ancestor && isWithin(id, ancestor);

export function divide(chart: Chart): Sheet[] {
  const [root] = chart.states;
  if (root === undefined) return [];
  return (root.type === 'parallel' ? substates(chart, root) : [root]).map((top) => sheetOf(chart, top));
}

/**
 * Returns a state's substates in the order of their definition, but with the one that is entered first at the
 * beginning. A line against this order leads back.
 */
export function substates({ states }: Chart, parent: ChartState): ChartState[] {
  const own = states.filter((state) => state.parent === parent.id);
  return [...own.filter(({ id }) => id === parent.initial), ...own.filter(({ id }) => id !== parent.initial)];
}

function sheetOf(chart: Chart, top: ChartState): Sheet {
  const isClosed = (state: ChartState): boolean => state.parent === top.id && substates(chart, state).length > 0;
  const closed = substates(chart, top).filter(isClosed);
  const closedId = ({ id }: ChartState): string => `${top.id}>closed ${id}`;
  const byId = new Map(chart.states.map((state) => [state.id, state]));
  const visit = (state: ChartState): SheetBox[] => {
    const inside = isClosed(state) ? [] : substates(chart, state);
    const box = {
      id: isClosed(state) ? closedId(state) : state.id,
      state,
      kind: isClosed(state) ? 'closed' : inside.length > 0 ? 'frame' : 'state',
      ...(state.parent !== top.id && { parent: state.parent }),
      isInitial: byId.get(state.parent ?? '')?.initial === state.id,
    } as const;
    return [box, ...inside.flatMap(visit)];
  };

  const others = new Map<string, SheetBox>();
  /** Returns the box that represents a state on this sheet. */
  const boxOf = (id: string, kind: 'from' | 'to'): string => {
    if (isBelow(id, top.id)) {
      const around = closed.find((state) => isWithin(id, state.id));
      return around === undefined ? id : closedId(around);
    }
    const state = byId.get(id);
    if (state === undefined) throw new TypeError(`the chart has no state ${id}`);
    const box = { id: `${top.id}>${kind} ${id}`, state, kind, isInitial: false };
    others.set(box.id, box);
    return box.id;
  };

  const arrows = chart.transitions.flatMap((transition) =>
    transition.targets.flatMap((target): Arrow[] => {
      const { source } = transition;
      const isInwards = isBelow(target, source);
      if (
        isInwards
          ? !isBelow(target, top.id) || closed.some(({ id }) => isWithin(source, id))
          : !isBelow(source, top.id) && !isBelow(target, top.id)
      )
        return [];
      // A line between the inside of a closed state and another sheet is drawn on those two, and would only widen this one.
      const passesThrough = (inner: string, outer: string): boolean =>
        closed.some(({ id }) => isBelow(inner, id)) && !isWithin(outer, top.id);
      if (!isInwards && (passesThrough(source, target) || passesThrough(target, source))) return [];
      const ends = { source: isInwards ? source : boxOf(source, 'from'), target: boxOf(target, 'to') };
      // Transitions inside a closed state are drawn on its own sheet.
      if (ends.source === ends.target && source !== target) return [];
      return [
        {
          transition,
          ...ends,
          isInwards,
          isBrief: closed.some(({ id }) => isBelow(source, id) || isBelow(target, id)),
        },
      ];
    }),
  );
  const elsewhere = [...others.values()];
  return {
    top,
    boxes: [
      ...elsewhere.filter(({ kind }) => kind === 'from'),
      ...substates(chart, top).flatMap(visit),
      ...elsewhere.filter(({ kind }) => kind === 'to'),
    ],
    arrows,
    inner: closed.map((state) => sheetOf(chart, state)),
  };
}
