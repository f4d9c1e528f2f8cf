/** Checks the files that are given to the viewer, with the code of `runnel audit verify` and `compare`. */
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import { txidsOf } from '../../api/search/channel-txids.ts';
import type { Verify } from '../../features/audit/compare.ts';
import { judgeFiles, type Judgement } from '../../features/audit/judge-files.ts';
import { linesOf } from '../../features/audit/lines.ts';
import type { ChainFindings } from '../../features/audit/on-chain/findings.ts';
import type { AuditReport } from '../../features/audit/report.ts';
import { asJson, type AsJson, type BalancePlot } from '../../features/audit/story/types.ts';
import { verifyLines } from '../../features/audit/verify.ts';
import { PaymentList, type ListedPayment } from './payment-list.ts';

export interface CheckedFile {
  readonly report: AuditReport;
  readonly plot: AsJson<BalancePlot>;
  readonly payments: readonly ListedPayment[];
  /** The channel's transactions on chain, each with what it does to the channel. */
  readonly txids: ReadonlyMap<DisplayTxid, string>;
}

export interface Verdict extends Judgement {
  readonly files: readonly CheckedFile[];
}

/** `onProgress` gets a number from 0 to 1. Throws `AuditError`. */
export function checkFiles(
  files: readonly Uint8Array[],
  onProgress: (done: number) => void,
  chain?: ChainFindings,
): Verdict {
  const checked: CheckedFile[] = [];
  const given = files.map((bytes, index): Verify => (options) => {
    const list = new PaymentList();
    const numOthersDone = checked.filter((_, place) => place !== index).length;
    let plot: BalancePlot = { points: [], marks: [] };
    let data: ChannelData | undefined;
    const report = verifyLines(linesOf([bytes]), bytes.length, {
      ...options,
      onEntry(entry, channel) {
        options.onEntry?.(entry, channel);
        list.take(entry, channel);
        data = channel.data;
      },
      onPlot: (drawn) => (plot = drawn),
      onProgress: ({ bytesRead }) => onProgress((numOthersDone + bytesRead / bytes.length) / files.length),
    });
    checked[index] = {
      report,
      plot: asJson(withFault(plot, report)),
      payments: list.payments,
      txids: data === undefined ? new Map() : txidsOf(data),
    };
    return report;
  });
  return { ...judgeFiles(given, chain), files: checked };
}

/** Marks the place at which the plot of a faulty file ends. */
function withFault(plot: BalancePlot, { failure, entries }: AuditReport): BalancePlot {
  if (failure?.sequence === undefined || entries === undefined) return plot;
  const label = `fault at entry ${failure.sequence}`;
  return { ...plot, marks: [...plot.marks, { sequence: entries.last, kind: 'failure', label }] };
}
