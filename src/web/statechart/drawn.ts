/** Returns a chart in the format that the user asks for. */
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { chartOf } from './charts.ts';
import type { LaidOutChart } from './laid-out.ts';
import { renderMermaid } from './mermaid.ts';
import type { ChartName } from './names.ts';

export type ChartFormat = 'svg' | 'mermaid' | 'json';

export async function drawn(name: ChartName, format: ChartFormat): Promise<string> {
  if (format === 'svg') {
    const [chart, { renderSvg }] = await Promise.all([laidOut(name), import('./svg.ts')]);
    return renderSvg(chart);
  }
  const chart = await chartOf(name);
  return format === 'json' ? `${JSON.stringify(chart, null, 2)}\n` : renderMermaid(chart);
}

/**
 * Returns the layout that the build made from the same machines, since a new one takes seconds. Sources that were not
 * compiled have no build, so the layout is made for them.
 */
async function laidOut(name: ChartName): Promise<LaidOutChart> {
  const built = fileURLToPath(new URL(`../../../dashboard/charts/${name}.json`, import.meta.url));
  const text = await readFile(built, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
  if (text !== undefined) return JSON.parse(text) as LaidOutChart;
  const { layOut } = await import('./layout.ts');
  return layOut(await chartOf(name));
}
