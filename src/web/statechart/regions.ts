/** Chooses the views of a chart's regions, and puts them side by side. */
import type { Box, LaidOutChart, Size, View } from './laid-out.ts';
import { groupBy } from './transitions.ts';

export interface Arranged extends Size {
  /** Each view lies in the middle of its cell, below the room for the region's title. */
  readonly cells: readonly (Box & { readonly view: View; readonly heading: number })[];
}

const byRegion = ({ views }: LaidOutChart): [View, ...View[]][] => groupBy(views, ({ region }) => region);

export const firstViews = (chart: LaidOutChart): View[] => byRegion(chart).map(([first]) => first);

export const fullViews = (chart: LaidOutChart): View[] =>
  byRegion(chart).map((views) => views.reduce((a, b) => (b.unfolded.length > a.unfolded.length ? b : a)));

/** Returns the view in which a state is folded or unfolded, and only the states around it are unfolded besides. */
export function toggled({ views }: LaidOutChart, view: View, id: string): View {
  const wanted = view.unfolded.filter((other) => id.startsWith(`${other}.`));
  if (!view.unfolded.includes(id)) wanted.push(id);
  return views.find(({ region, unfolded }) => region === view.region && unfolded.join() === wanted.join()) ?? view;
}

/** A region's title needs room of its own only if the upper left corner is not free. A state may have a dot above it. */
function headingOf({ region, shapes, links }: View): number {
  const corner = [
    ...shapes.map(({ x, y, kind }) => ({ x, y: kind === 'state' ? y - 9 : y })),
    ...links.flatMap(({ label, points }) => [label, ...points]),
  ].filter(({ x }) => x < 170);
  return region.includes('.') ? Math.max(0, ...corner.map(({ y }) => 27 - y)) : 0;
}

/** Fills rows of at most `room` pixels, like words in lines. A wider region has a row of its own. */
export function arrange(views: readonly View[], room: number): Arranged {
  const widthOf = (row: readonly View[]): number => row.reduce((sum, { width }) => sum + width, 0);
  const rows: View[][] = [];
  for (const view of views) {
    const last = rows.at(-1);
    if (last !== undefined && widthOf(last) + view.width <= room) last.push(view);
    else rows.push([view]);
  }
  const width = Math.max(0, ...rows.map(widthOf));
  const cells: Arranged['cells'][number][] = [];
  let y = 0;
  for (const row of rows) {
    const height = Math.max(...row.map((view) => headingOf(view) + view.height));
    const spare = Math.floor(Math.max(0, Math.min(width, room) - widthOf(row)) / row.length);
    let x = 0;
    for (const view of row) {
      cells.push({ x, y, width: view.width + spare, height, view, heading: headingOf(view) });
      x += view.width + spare;
    }
    y += height;
  }
  return { width, height: y, cells };
}
