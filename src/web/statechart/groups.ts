/**
 * Finds states that share transitions. They are drawn in a frame without a name, and one line from the frame replaces a
 * line from each of them. The frames exist only in drawings: the machines and their journals do not know them.
 */
import type { SheetBox } from './sheets.ts';
import type { Bundle } from './transitions.ts';

/** A frame is one more thing to read, so it has to save at least this many lines. */
const LEAST_SAVED = 3;

export interface Group {
  readonly id: string;
  /** The ids of the boxes in the frame, also of those in a smaller group inside it. */
  readonly members: readonly string[];
}

/** Holds the place where a line begins, which is a box or a group, and the boxes that it stands for. */
export type Start = Group;

const includesAll = (all: readonly string[], some: readonly string[]): boolean => some.every((id) => all.includes(id));

/** Returns the groups of a sheet, the largest first. Two groups are either apart, or one is inside the other. */
export function groupsOf(boxes: readonly SheetBox[], bundles: readonly Bundle[]): Group[] {
  const drawnHere = boxes.filter(({ kind }) => kind !== 'from' && kind !== 'to');
  const areSiblings = (ids: readonly string[]): boolean => {
    const found = drawnHere.filter(({ id }) => ids.includes(id));
    return found.length === ids.length && new Set(found.map(({ parent }) => parent)).size === 1;
  };
  const sets = bundles.filter(({ isInwards }) => !isInwards).map(({ sources }) => sources);
  const saved = (members: readonly string[]): number =>
    sets.filter((sources) => sources.length === members.length && includesAll(sources, members)).length *
    (members.length - 1);
  const candidates = sets.filter((members) => areSiblings(members) && saved(members) >= LEAST_SAVED);
  const groups: Group[] = [];
  for (const members of candidates.toSorted((a, b) => saved(b) - saved(a))) {
    const fits = ({ members: others }: Group): boolean =>
      includesAll(others, members) !== includesAll(members, others) || !others.some((id) => members.includes(id));
    if (groups.every(fits)) groups.push({ id: `group ${groups.length}`, members });
  }
  return groups.toSorted((a, b) => b.members.length - a.members.length);
}

/** Returns where the lines of a bundle begin: at the largest groups that its sources fill, and at the other sources. */
export function startsOf({ sources }: Bundle, groups: readonly Group[]): Start[] {
  const filled = groups.filter(({ members }) => includesAll(sources, members));
  const starts = sources.map((id) => filled.find(({ members }) => members.includes(id)) ?? { id, members: [id] });
  return [...new Set(starts)];
}
