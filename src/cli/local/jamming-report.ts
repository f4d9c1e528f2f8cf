/** `runnel simulate --jamming` prints what held HTLCs cost one node of a scenario. */
import { json } from '../../common/text.ts';
import { compareJamming } from '../../devnet/testing/jamming/compare.ts';
import { renderReport, type ReportTerms } from '../../devnet/testing/jamming/report.ts';
import { loadScenario } from '../../devnet/testing/scenarios/load.ts';
import { asJson } from '../../devnet/topology/topology.ts';
import type { createProgress } from '../follow.ts';

export async function jammingReport(
  name: string,
  { seed, isJson, ...terms }: ReportTerms & { readonly seed: number; readonly isJson: boolean },
  progress: ReturnType<typeof createProgress>,
): Promise<string> {
  const scenario = await loadScenario(name);
  try {
    const report = await compareJamming(scenario, seed, terms, (run) => progress.show(`playing the run "${run}"`));
    return isJson ? json({ scenario: name, ...asJson(report) }) : renderReport(report);
  } finally {
    progress.clear();
  }
}
