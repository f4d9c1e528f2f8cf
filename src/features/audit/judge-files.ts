/** Checks any number of audit files together. The viewer and `runnel audit report` share this. */
import { compareVerified, verifiedFile, type CompareReport, type Verify } from './compare.ts';
import { isContradiction } from './report-words.ts';
import type { AuditReport } from './report.ts';

export interface Comparison {
  /** The places of the two files among those that were given. */
  readonly places: readonly [number, number];
  readonly report: CompareReport;
}

export interface Judgement {
  /** One report for each file, in their order. */
  readonly reports: readonly AuditReport[];
  readonly comparisons: readonly Comparison[];
}

/**
 * Verifies each file, and compares it with every other file of its channel. Throws `AuditError` if a file is no audit
 * file.
 */
export function judgeFiles(verifiers: readonly Verify[]): Judgement {
  const files = verifiers.map(verifiedFile);
  const comparisons: Comparison[] = [];
  for (const [place, one] of files.entries()) {
    const channelId = one.report.channel?.channelId;
    for (const [otherPlace, other] of files.entries()) {
      if (otherPlace <= place || channelId === undefined || other.report.channel?.channelId !== channelId) continue;
      const report = compareVerified([one, other]);
      // Among many files, several exports of one end and exports of different times are no mistake.
      if (files.length === 2 || report.agrees || isContradiction(report))
        comparisons.push({ places: [place, otherPlace], report });
    }
  }
  return { reports: files.map(({ report }) => report), comparisons };
}
