/** Makes files from the charts: documents to read, and data that the dashboard draws. */
import { chartOf } from './charts.ts';
import type { LaidOutChart } from './laid-out.ts';
import { layOut, type Drawn } from './layout.ts';
import type { Chart } from './model.ts';
import { chartNames } from './names.ts';
import { overviewOf } from './overview.ts';
import { chartPage, indexPage, partsFile, partsPage } from './pages.ts';
import { renderSvg } from './svg.ts';

/** Holds texts by the names of their files. */
export type Files = ReadonlyMap<string, string>;

/** Lays out every chart, which takes seconds. */
export async function drawAll(): Promise<Drawn[]> {
  const all: Drawn[] = [];
  for (const name of chartNames) {
    all.push(await layOut(await chartOf(name)));
  }
  return all;
}

/** Returns the files of `docs/reference/statecharts`: the pictures and pages of each chart, and a page with all of them. */
export function documents(all: readonly Drawn[]): Files {
  return new Map([...all.flatMap(filesOf), ['README.md', indexPage(all)]]);
}

/** Returns a chart's files. The whole of a large chart is too wide to read, so an overview leads to its parts. */
function filesOf(drawn: Drawn): [string, string][] {
  const { chart, parts } = drawn;
  const homes = new Map(parts.flatMap(({ name, nodes }) => nodes.map(({ id }) => [id, name] as const)));
  return [
    [`${chart.name}.md`, chartPage(drawn)],
    ...picturesOf(drawn).map((picture): [string, string] => [`${picture.name}.svg`, renderSvg(picture, homes)]),
    ...(parts.length > 0 ? [[partsFile(chart), partsPage(drawn)] satisfies [string, string]] : []),
  ];
}

/** Returns the pictures that the documents have of a chart. */
export const picturesOf = ({ chart, whole, parts }: Drawn): LaidOutChart[] =>
  parts.length === 0 ? [whole] : [overviewOf(chart), ...parts];

/** Returns the files for the dashboard: each chart with the positions of its parts, and its transitions. */
export function dashboardData(all: readonly Drawn[]): Files {
  return new Map(
    all.map(({ whole, chart: { transitions } }) => [`${whole.name}.json`, compact({ ...whole, transitions })]),
  );
}

/** Rounds positions to a tenth of a pixel, which is exact enough. */
const compact = (chart: LaidOutChart & Pick<Chart, 'transitions'>): string =>
  JSON.stringify(chart, (_key, value: unknown) => (typeof value === 'number' ? Math.round(value * 10) / 10 : value));
