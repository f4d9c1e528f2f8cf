/** Makes files from the charts: documents to read, and data that the dashboard draws. */
import { chartOf } from './charts.ts';
import { layOut } from './layout.ts';
import { chartNames } from './names.ts';
import { chartPage, indexPage, type Documented } from './pages.ts';
import { firstViews } from './regions.ts';
import { detailViews, svgOf } from './svg.ts';

/** Holds texts by the names of their files. */
export type Files = ReadonlyMap<string, string>;

/** Lays out every chart, which takes seconds. */
export async function drawAll(): Promise<Documented[]> {
  const all: Documented[] = [];
  for (const name of chartNames) {
    const chart = await chartOf(name);
    all.push({ chart, laidOut: await layOut(chart) });
  }
  return all;
}

/** Returns the files of `docs/reference/statecharts`: the pictures and page of each chart, and a page with all of them. */
export function documents(all: readonly Documented[]): Files {
  const files = all.flatMap(({ chart, laidOut }): [string, string][] => [
    [`${chart.name}.md`, chartPage({ chart, laidOut })],
    [`${chart.name}.svg`, svgOf(laidOut, [firstViews(laidOut)])],
    ...detailViews(laidOut).map((view): [string, string] => [`${view.region}.svg`, svgOf(laidOut, [[view]])]),
  ]);
  return new Map([...files, ['README.md', indexPage(all)]]);
}

export const dashboardData = (all: readonly Documented[]): Files =>
  new Map(all.map(({ laidOut }) => [`${laidOut.name}.json`, JSON.stringify(laidOut)]));
