/** Checks any number of audit files together. The viewer and `runnel audit report` share this. */
import { hexOf } from '../../protocols/hex.ts';
import { compareAudits, type CompareReport, type Verify } from './compare.ts';
import { readHeader } from './header.ts';
import { linesOf } from './lines.ts';
import type { AuditReport } from './report.ts';

export interface GivenFile {
  readonly bytes: Uint8Array;
  readonly verify: Verify;
}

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
 * Verifies each file, and compares it with the first file of its channel's other end. Exactly two files are compared
 * whatever they are, so that a mix-up is named. Throws `AuditError` if a file is no audit file.
 */
export function judgeFiles(files: readonly GivenFile[]): Judgement {
  const ends = files.map((file, place) => ({ ...file, ...endOf(file.bytes), place }));
  const reports = new Map<number, AuditReport>();
  const comparisons: Comparison[] = [];
  for (const one of ends) {
    const other = ends.find(({ place, channelId, nodeId }) =>
      ends.length === 2 ? place !== one.place : channelId === one.channelId && nodeId !== one.nodeId,
    );
    if (other === undefined || reports.has(one.place)) continue;
    const report = compareAudits([one.verify, other.verify]);
    reports.set(one.place, report.files[0]).set(other.place, report.files[1]);
    comparisons.push({ places: [one.place, other.place], report });
  }
  return { reports: ends.map(({ place, verify }) => reports.get(place) ?? verify({})), comparisons };
}

function endOf(bytes: Uint8Array): { readonly channelId?: string; readonly nodeId?: string } {
  try {
    const { channelId, localNodeId } = readHeader(linesOf([bytes]).next().value?.text ?? '');
    return { channelId: hexOf(channelId), nodeId: hexOf(localNodeId) };
  } catch {
    // The file's own check says what is wrong with its header.
    return {};
  }
}
