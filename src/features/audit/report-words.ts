import type { CompareReport } from './compare.ts';
import type { Judgement } from './judge-files.ts';
import type { AuditReport } from './report.ts';

/** Returns the verdict on one file, or on two, in the sentence that the command line and the viewer show first. */
export function headlineOf(report: AuditReport | CompareReport): string {
  if ('holds' in report) {
    if (report.holds) return 'Everything in the file is correct.';
    return report.failure?.code === 'audit_incomplete' ? 'The file is incomplete.' : 'The file is wrong.';
  }
  if (report.agrees) return 'Both files are correct, and agree on every commitment that both contain.';
  return report.failure?.isMixUp
    ? 'This is a mix-up: each file is correct, but they are not the two ends of one channel.'
    : 'The files do not agree.';
}

/** Says whether each of two files is correct by itself, and still they cannot both be true. */
export const isContradiction = ({ divergence, failure }: CompareReport): boolean =>
  divergence !== undefined ||
  failure?.code === 'audit_divergence' ||
  (failure?.code === 'audit_other_channel' && failure.isMixUp !== true);

export const isFaultless = ({ reports, comparisons }: Judgement): boolean =>
  reports.every(({ holds }) => holds) && comparisons.every(({ report }) => report.agrees);

/** Returns the verdict on any number of files. */
export function headlineOfAll({ reports, comparisons }: Judgement): string {
  const only = reports.length === 2 ? comparisons[0]?.report : reports.length === 1 ? reports[0] : undefined;
  if (only !== undefined) return headlineOf(only);
  const numFaulty = reports.filter(({ holds }) => !holds).length;
  if (numFaulty > 0) return `${numFaulty} of the ${reports.length} files ${numFaulty === 1 ? 'has' : 'have'} a fault.`;
  if (comparisons.some(({ report }) => !report.agrees)) return 'Files of one channel do not agree.';
  if (reports.length === 2) return 'Both files are correct. They are of two channels, so there is nothing to compare.';
  const correct = `All ${reports.length} files are correct`;
  return comparisons.length === 0
    ? `${correct}. No commitment is here from both ends, so there is nothing to compare.`
    : `${correct}, and the two ends of a channel agree wherever both are here.`;
}
