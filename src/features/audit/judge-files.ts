/** Checks any number of audit files together. The viewer and `runnel audit report` share this. */
import { equals } from 'uint8arrays';
import {
  compareCommitments,
  compareVerified,
  verifiedFile,
  type CompareReport,
  type VerifiedFile,
  type Verify,
} from './compare.ts';
import type { ChainFindings } from './on-chain/findings.ts';
import { isContradiction } from './report-words.ts';
import { reportOf, type AuditReport } from './report.ts';

export interface Comparison {
  /** The places of the two files among those that were given. */
  readonly places: readonly [number, number];
  readonly report: CompareReport;
}

export interface Judgement {
  /** One report for each file, in their order. Its grades take the file of the channel's other end into account. */
  readonly reports: readonly AuditReport[];
  readonly comparisons: readonly Comparison[];
}

/**
 * Verifies each file, and compares it with every other file of its channel. Throws `AuditError` if a file is no audit
 * file.
 */
export const judgeFiles = (verifiers: readonly Verify[], chain?: ChainFindings): Judgement =>
  judgeVerified(verifiers.map(verifiedFile), chain);

export function judgeVerified(files: readonly VerifiedFile[], chain?: ChainFindings): Judgement {
  const reports = files.map(({ audited }) => reportOf(audited, { chain }));
  const comparisons: Comparison[] = [];
  const byChannel = Map.groupBy(files.entries(), ([, { report }]) => report.channel?.channelId);
  byChannel.delete(undefined);
  for (const [place, one] of files.entries()) {
    for (const [otherPlace, other] of byChannel.get(one.report.channel?.channelId) ?? []) {
      if (otherPlace <= place || (files.length > 2 && isHarmlessRepeat(one, other))) continue;
      const report = compareVerified([one, other], chain);
      for (const [side, at] of [place, otherPlace].entries()) {
        const graded = report.files[side];
        if (
          report.verdict !== undefined &&
          graded !== undefined &&
          numEstablished(graded) >= numEstablished(reports[at])
        )
          reports[at] = graded;
      }
      // Among many files, several exports of one end and exports of different times are no mistake.
      if (files.length === 2 || report.agrees || isContradiction(report))
        comparisons.push({ places: [place, otherPlace], report });
    }
  }
  return { reports, comparisons };
}

/** Two exports of one end prove nothing for each other, so they need no grading as a pair unless they contradict. */
function isHarmlessRepeat(one: VerifiedFile, other: VerifiedFile): boolean {
  const [a, b] = [one.header, other.header];
  if (a === undefined || b === undefined || !equals(a.localNodeId, b.localNodeId)) return false;
  return !isContradiction(compareCommitments([one, other]));
}

/** Of several files from the other end, the one that establishes the most counts. */
function numEstablished(report: AuditReport | undefined): number {
  return report?.story?.sentences.filter(({ grade }) => grade !== 'stated').length ?? 0;
}
