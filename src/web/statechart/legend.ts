/** Draws the entries of a picture's legend, each with a sample of 30 × 18 pixels. */
import type { View } from './laid-out.ts';
import { el, initial, rect, wire, type Drawn } from './picture.ts';

export type LegendEntry = readonly [sample: Drawn, meaning: string];

const SAMPLE = { x: 1, y: 2, width: 28, height: 14 };
const arrow = (mark: string): Drawn => el('g', { class: `edge ${mark}` }, ...wire([1, 28].map((x) => ({ x, y: 9 }))));

export const liveLegend: readonly LegendEntry[] = [
  [el('g', { class: 'node active' }, rect('body', SAMPLE, 5)), 'active'],
  [arrow('next'), 'can come next'],
];

/** A machine with a journal has these besides. */
export const pathLegend: readonly LegendEntry[] = [
  [arrow('path'), "this channel's path, numbered in order"],
  [arrow('taken'), 'just taken'],
];

export function legendOf(views: readonly View[], hasMainPath = true): LegendEntry[] {
  const entries: LegendEntry[] = [[initial({ x: 10, y: 15 }), 'initial state']];
  if (hasMainPath && views.some(({ links }) => links.some(({ isMain }) => isMain)))
    entries.push([arrow('spine'), 'main path']);
  if (views.length > 1) entries.push([el('path', { class: 'divider', d: 'M0 9h30' }), 'between parallel regions']);
  if (views.some(({ shapes }) => shapes.some(({ kind }) => kind === 'group')))
    entries.push([rect('group', SAMPLE, 5), 'its arrows leave each state inside']);
  return entries;
}
