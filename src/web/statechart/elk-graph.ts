/**
 * Converts a sheet to a graph for the layout library ELK. Each compound state and each group is a graph of its own. A line that leaves
 * it goes through ports, one on each border that it crosses. Lines that lead back are given to ELK in the opposite
 * direction, so that the states keep their order.
 */
import type { ElkNode, LayoutOptions } from 'elkjs';
import type { Block } from './block.ts';
import { boxNode, dotNode, Draft, frameNode, junctionNode, type Way } from './elk-draft.ts';
import { startsOf, type Group, type Start } from './groups.ts';
import { isBelow, isWithin, type Arrow, type Sheet } from './sheets.ts';
import type { Bundle } from './transitions.ts';

/** Holds the text of a drawing: a block for each state or reference, and a label for each bundle of lines. */
export interface Content {
  readonly blocks: ReadonlyMap<string, Block>;
  readonly bundles: readonly { readonly bundle: Bundle; readonly label: Block }[];
  readonly groups: readonly Group[];
}

/** Describes a line of the drawing, from one box to another. */
export interface Line {
  readonly source: string;
  readonly target: string;
  readonly isInwards: boolean;
  readonly isFromGroup: boolean;
  readonly arrows: readonly Arrow[];
  readonly label: Block;
  /**
   * The edges of the graph that make up the line, from its source to its target. They are in the opposite order if the
   * line is reversed.
   */
  readonly pieces: readonly string[];
  readonly isReversed: boolean;
  /** The edge that has the label. */
  readonly labelled: string;
}

export interface Graph {
  readonly root: ElkNode;
  readonly lines: readonly Line[];
  /** The edges from a dot to the state that is entered first. */
  readonly beginnings: readonly { readonly edge: string; readonly target: string }[];
}

const NO_TEXT = { width: 0, height: 0 };

export function buildGraph(
  { top, boxes, arrows }: Sheet,
  { blocks, bundles, groups }: Content,
  options: LayoutOptions,
): Graph {
  const draft = new Draft(top.id, options);
  // A line from outside to a substate would run through a header above the substates.
  const isEnteredFromAbove = (frame: string): boolean =>
    arrows.some(({ source, target, isInwards }) => !isInwards && isBelow(target, frame) && !isWithin(source, frame));
  const beginnings = boxes.flatMap(({ id, kind, parent = top.id, isInitial }) => {
    let frame = parent;
    for (const group of groups.filter(({ members }) => members.includes(id))) {
      if (!draft.has(group.id)) draft.add(frameNode(group.id, options, NO_TEXT), frame);
      frame = group.id;
    }
    if (isInitial) draft.add(dotNode(`${id}#dot`), frame);
    const text = blocks.get(id) ?? NO_TEXT;
    draft.add(kind === 'frame' ? frameNode(id, options, text, isEnteredFromAbove(id)) : boxNode(id, text), frame);
    return isInitial ? [{ edge: draft.connect(frame, `${id}#dot`, id), target: id }] : [];
  });
  const order = draft.within(top.id);
  const isGroup = (id: string): boolean => groups.some((group) => group.id === id);
  const lines = bundles.flatMap(({ bundle, label }) => {
    const around = draft.around(bundle.target);
    if (bundle.isInwards) {
      // A ring inside a group would seem to stand for that group.
      const frame = around.find((id) => !isGroup(id)) ?? top.id;
      return bundle.sources.flatMap((id) => inwardLines(draft, bundle, { id, members: [id] }, frame, label));
    }
    const starts = startsOf(bundle, groups);
    const holding = starts.filter(({ id }) => isGroup(id) && around.includes(id));
    const others = starts.filter((start) => !holding.includes(start));
    const back = others.filter(({ id }) => order.indexOf(id) > order.indexOf(bundle.target));
    const onward = others.filter((start) => !back.includes(start));
    return [
      ...holding.flatMap((start) => inwardLines(draft, bundle, start, start.id, label)),
      ...joinedLines(draft, bundle, onward, label, false),
      ...joinedLines(draft, bundle, back, label, true),
    ];
  });
  return { root: draft.root, lines, beginnings };
}

type Course = Pick<Line, 'label' | 'pieces' | 'isReversed' | 'labelled'>;

/** Returns a line for each state that a start stands for. They all take the same course. */
const linesFrom = ({ id, members }: Start, { target, arrows, isInwards }: Bundle, course: Course): Line[] =>
  members.map((source) => ({
    source,
    target,
    isInwards,
    isFromGroup: source !== id,
    arrows: arrows.filter((arrow) => arrow.source === source),
    ...course,
  }));

/** Adds a line that begins at a ring in a frame around its target. */
function inwardLines(draft: Draft, bundle: Bundle, start: Start, frame: string, label: Block): Line[] {
  const ring = draft.newId();
  draft.add(dotNode(ring), frame, bundle.target);
  const goal = draft.climb(bundle.target, frame, 'into');
  const edge = draft.connect(frame, ring, goal.end, label);
  return linesFrom(start, bundle, { label, pieces: [edge, ...goal.pieces], isReversed: false, labelled: edge });
}

/** Adds lines from some of a bundle's starts. Several lines join on their way to the target. */
function joinedLines(
  draft: Draft,
  bundle: Bundle,
  starts: readonly Start[],
  label: Block,
  isReversed: boolean,
): Line[] {
  if (starts.length === 0) return [];
  const { target } = bundle;
  const shared =
    draft.around(target).find((frame) => starts.every(({ id }) => draft.around(id).includes(frame))) ?? draft.root.id;
  const connect = (from: string, to: string, withLabel?: Block): string =>
    isReversed ? draft.connect(shared, to, from, withLabel) : draft.connect(shared, from, to, withLabel);
  const leaving: Way = isReversed ? 'into' : 'out';
  const entering: Way = isReversed ? 'out' : 'into';
  const goal = draft.climb(target, shared, entering);
  // Without ports of their own, all lines from a group would begin in its corner.
  const ends = starts.map((start) => {
    const from = start.members.length > 1 ? draft.port(start.id, leaving) : start.id;
    return { start, ...draft.climb(start.id, shared, leaving, from) };
  });
  const linesOf = (end: (typeof ends)[number], between: readonly string[], labelled: string): Line[] =>
    linesFrom(end.start, bundle, {
      label,
      pieces: isReversed
        ? [...goal.pieces, ...between.toReversed(), ...end.pieces]
        : [...end.pieces, ...between, ...goal.pieces],
      isReversed,
      labelled,
    });
  const [only] = ends;
  if (only !== undefined && ends.length === 1) {
    const edge = connect(only.end, goal.end, label);
    return linesOf(only, [edge], edge);
  }
  const junction = draft.newId();
  draft.add(junctionNode(junction), shared);
  const trunk = connect(`${junction} ${leaving}`, goal.end, label);
  return ends.flatMap((end) => linesOf(end, [connect(end.end, `${junction} ${entering}`), trunk], trunk));
}
