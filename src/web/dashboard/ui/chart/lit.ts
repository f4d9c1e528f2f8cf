/** Decides which arrows and states of a picture are lit, and what the arrows' labels say. */
import { labelLines } from '../../../statechart/labels.ts';
import type { LaidOutChart, LaidOutLink, Reason, Shape, View } from '../../../statechart/laid-out.ts';
import type { Lit, Marks } from '../../../statechart/picture.ts';
import { wrap } from '../../../statechart/text.ts';
import { exactWords, type Hop } from './told.ts';
import { isBelow, isWithin, type Tree } from './tree.ts';

/** A replay tells this of a channel after an entry. What it leaves out is not known. */
export interface Course {
  readonly taken: readonly Hop[];
  readonly path?: readonly Hop[] | undefined;
  readonly ruledOut?: readonly string[] | undefined;
}

/** These transitions can come next, out of these innermost states. */
interface Coming {
  readonly ids: ReadonlySet<string>;
  readonly origins: readonly { readonly id: string }[];
}

/** A course has the path of these regions only. */
const WITH_PATH = ['channel.lifecycle', 'channel.funding'];
/** Words that the layout has not measured are broken at this width, which fits between two states. */
const LABEL_WIDTH = 92;

/** Returns the id of the shape that shows a state. */
export const boxIn = (shapes: readonly Shape[], state: string): string | undefined =>
  shapes.findLast(({ id }) => isWithin(state, id))?.id;

const reasonFor = ({ reasons }: LaidOutLink, id: string): Reason | undefined =>
  reasons.find(({ transitions }) => transitions.includes(id));

const sourceOf = (transition: string): string => transition.slice(0, transition.indexOf(':'));

/** Returns the arrow that shows a hop. A hop within a folded state has none. */
export function linkOf({ shapes, links }: View, hop: Hop): LaidOutLink | undefined {
  const [from, to] = [boxIn(shapes, hop.from), boxIn(shapes, hop.to)];
  const own = links.find((link) => !link.isRepeated && reasonFor(link, hop.id));
  if (from === to) return own?.from === own?.to ? own : undefined;
  // What applies everywhere may also be drawn from the very state that the machine left.
  const repeated = links.find((link) => link.isRepeated && link.from === from && link.to === to);
  return (isBelow(hop.to, sourceOf(hop.id)) ? repeated : undefined) ?? own;
}

interface Step {
  readonly hop: Hop;
  readonly link: LaidOutLink;
}

/** Returns the hops that have an arrow in a view, in their order. */
export const stepsIn = (view: View, hops: readonly Hop[]): Step[] =>
  hops.flatMap((hop) => {
    const link = linkOf(view, hop);
    return link === undefined ? [] : [{ hop, link }];
  });

function linesOf({ transitions }: Tree, link: LaidOutLink, id: string, cause?: string): readonly string[] {
  const transition = transitions.find((each) => each.id === id);
  const exact = transition && exactWords(transition, cause);
  return exact?.flatMap((part) => wrap(part, 'label', LABEL_WIDTH)) ?? reasonFor(link, id)?.lines ?? [];
}

function takenArrow(tree: Tree, view: View, link: LaidOutLink, path: Step[], taken: Step[]): Lit | undefined {
  const numbered = path.flatMap((step, at) => (step.link === link ? [{ ...step, number: at + 1 }] : []));
  const latest = taken.filter((step) => step.link === link);
  const hops = (numbered.length > 0 ? numbered : latest).map(({ hop }) => hop);
  if (hops.length === 0) return undefined;
  const labels = new Set(hops.map(({ id, cause }) => linesOf(tree, link, id, cause).join('\n')));
  const [origin, other] = new Set(hops.map(({ from }) => boxIn(view.shapes, from)));
  return {
    mark: latest.length > 0 ? 'taken' : 'path',
    lines: [...labels].join('\nthen ').split('\n'),
    numbers: numbered.map(({ number }) => number),
    origin: other === undefined ? origin : undefined,
  };
}

function nextArrow(tree: Tree, view: View, link: LaidOutLink, { ids, origins }: Coming): Lit | undefined {
  const isEverywhere = link.from.startsWith('any ');
  const origin = origins.flatMap(({ id }) => boxIn(view.shapes, id) ?? [])[0];
  if (link.isRepeated ? link.from !== origin : isEverywhere && link.to === origin) return undefined;
  // A state's own variant of what applies everywhere has a guard that the label lacks, so it is not promised as next.
  const isNext = (id: string): boolean => ids.has(id) && (!isEverywhere || isBelow(link.to, sourceOf(id)));
  const reasons = link.reasons.flatMap(({ transitions }) => {
    const id = transitions.find(isNext);
    return id === undefined ? [] : [{ transitions, lines: linesOf(tree, link, id) }];
  });
  return reasons.length === 0 ? undefined : { mark: 'next', lines: labelLines(reasons, link.label), origin };
}

function routeArrow(link: LaidOutLink, route: ReadonlySet<string>): Lit | undefined {
  const reasons = link.reasons.filter(({ transitions }) => transitions.some((id) => route.has(id)));
  const isOn = reasons.length > 0 && (!link.isRepeated || route.has(link.from));
  return isOn ? { mark: 'route', lines: labelLines(reasons, link.label) } : undefined;
}

/** A route that the reader chose is shown alone. Otherwise what was taken comes before what can come next. */
export function litArrows(
  tree: Tree,
  views: readonly View[],
  known: { readonly course?: Course | undefined; readonly coming: Coming; readonly route?: Set<string> | undefined },
): Map<LaidOutLink, Lit> {
  const { course, coming, route } = known;
  const arrows = new Map<LaidOutLink, Lit>();
  for (const view of views) {
    const [path, taken] = [stepsIn(view, course?.path ?? []), stepsIn(view, course?.taken ?? [])];
    for (const link of view.links) {
      const lit = route
        ? routeArrow(link, route)
        : (takenArrow(tree, view, link, path, taken) ?? nextArrow(tree, view, link, coming));
      if (lit !== undefined) arrows.set(link, lit);
    }
  }
  return arrows;
}

/** Returns the states on a channel's path, those beside it, and the way in which the channel closed. */
export function visitedStates(
  { nodes }: LaidOutChart,
  { path }: Course,
  active: ReadonlySet<string>,
  isQuiet: boolean,
): Pick<Marks, 'visited' | 'faded' | 'outcome'> {
  const passed = (path ?? []).flatMap(({ from, to }) => [from, to]);
  const isVisited = (id: string): boolean => active.has(id) || passed.some((state) => isWithin(state, id));
  const ids = nodes.map(({ id }) => id).filter((id) => WITH_PATH.some((region) => isBelow(id, region)));
  const closing = path?.findLast(({ to }) => isBelow(to, 'channel.lifecycle.closing'));
  return {
    visited: new Set(ids.filter(isVisited)),
    faded: new Set(isQuiet && path ? ids.filter((id) => !isVisited(id)) : []),
    outcome: active.has('channel.lifecycle.closed') ? closing?.to : undefined,
  };
}

/** Names what the steps of the region `funding` belong to. A path has those of the latest transaction only. */
export const fundingName = (path: readonly Hop[] = []): string =>
  path.some(({ id }) => id.includes(':termsAgreed:')) ? 'dual funding' : 'latest splice';

/** Says that a path lacks its first steps, if it does. */
export function gapWords(path: readonly Hop[], active: ReadonlySet<string>): string | undefined {
  const originIn = (region: string): string | undefined => path.find(({ to }) => isBelow(to, region))?.from;
  const why = 'its first steps were dropped from the journal, or it has too many';
  if (originIn('channel.lifecycle') !== 'channel.lifecycle.opening.idle' && !active.has('channel.lifecycle.opening'))
    return `The path begins later: ${why}.`;
  const isSpliceWhole = (originIn('channel.funding') ?? 'channel.funding.single') === 'channel.funding.single';
  return isSpliceWhole ? undefined : `The path of the splice begins later: ${why}.`;
}
