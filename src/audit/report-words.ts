import type { CompareReport } from './compare.ts';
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
