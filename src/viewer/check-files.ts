/** Checks the files that are given to the viewer, with the code of `runnel audit verify` and `compare`. */
import { compareAudits, type CompareReport, type Verify } from '../audit/compare.ts';
import { linesOf } from '../audit/lines.ts';
import type { AuditReport } from '../audit/report.ts';
import { verifyLines } from '../audit/verify.ts';
import { PaymentList, type ListedPayment } from './payment-list.ts';

export interface CheckedFile {
  readonly report: AuditReport;
  readonly payments: readonly ListedPayment[];
}

export interface Verdict {
  readonly files: readonly CheckedFile[];
  /** Present for two files. */
  readonly comparison?: CompareReport;
}

/** Checks one file, or the files of both ends. `onProgress` gets a number from 0 to 1. Throws `AuditError`. */
export function checkFiles(files: readonly Uint8Array[], onProgress: (done: number) => void): Verdict {
  const checked: CheckedFile[] = [];
  const verifiers = files.map((bytes, index): Verify => (options) => {
    const list = new PaymentList();
    const report = verifyLines(linesOf([bytes]), bytes.length, {
      ...options,
      onEntry: (entry, channel) => list.take(entry, channel),
      onProgress: ({ bytesRead }) => onProgress((index + bytesRead / bytes.length) / files.length),
    });
    checked[index] = { report, payments: list.payments };
    return report;
  });
  const [one, other] = verifiers;
  if (one !== undefined && other !== undefined) return { comparison: compareAudits([one, other]), files: checked };
  one?.({});
  return { files: checked };
}
