/** Fetches the charts that the build has laid out, each of them once. */
import type { LaidOutChart } from '../../../statechart/laid-out.ts';
import type { ChartName } from '../../../statechart/names.ts';
import { send } from '../../api/request.ts';

export type ChartData = LaidOutChart;

const charts = new Map<ChartName, Promise<ChartData>>();

export function loadChart(name: ChartName): Promise<ChartData> {
  let chart = charts.get(name);
  if (chart === undefined) {
    // The viewer of audit files has no server, so its page holds the charts.
    const inPage = document.getElementById(`chart-${name}`)?.textContent;
    const loading = inPage
      ? Promise.resolve(JSON.parse(inPage))
      : send('GET', `/charts/${encodeURIComponent(name)}.json`);
    chart = loading as Promise<ChartData>;
    charts.set(name, chart);
    // A failed attempt is forgotten, so that the next one can succeed.
    chart.catch(() => charts.delete(name));
  }
  return chart;
}
