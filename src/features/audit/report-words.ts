import type { CompareReport } from './compare.ts';
import { best } from './grading/best.ts';
import type { Grade, Verdict } from './grading/types.ts';
import type { Judgement } from './judge-files.ts';
import type { AuditReport } from './report.ts';

export const GRADE_TITLES: Readonly<Record<Grade, string>> = {
  proven: 'Proven by signatures',
  confirmed: 'Confirmed on chain',
  stated: 'Not proven',
};

export const verdictLine = ({ grade, text }: Verdict): string => `${GRADE_TITLES[grade].toUpperCase()}: ${text}`;

export const ALIAS_WARNING = 'Anybody can choose any alias, so check the node ids.';

export const isOffChain = ({ chain }: AuditReport): boolean => chain?.hasAllTransactions === false;

/** Returns the result of the checks of one file, or of two. A file can pass them all and still tell a lie. */
export function headlineOf(report: AuditReport | CompareReport): string {
  if ('holds' in report) {
    if (isOffChain(report)) return 'The file has a transaction that is not in the best chain.';
    if (report.holds) return 'The file passes all checks of its hashes, signatures and balances.';
    return report.failure?.code === 'audit_incomplete' ? 'The file is incomplete.' : 'The file is wrong.';
  }
  if (report.agrees && report.files.some(isOffChain)) return 'A file has a transaction that is not in the best chain.';
  if (report.agrees) return 'Both files pass all checks, and agree on every commitment that both contain.';
  return report.failure?.isMixUp
    ? 'This is a mix-up: each file passes all checks, but they are not the two ends of one channel.'
    : 'The files do not agree.';
}

/** Says whether each of two files passes its own checks, and still they cannot both be true. */
export const isContradiction = ({ divergence, failure }: Pick<CompareReport, 'divergence' | 'failure'>): boolean =>
  divergence !== undefined ||
  failure?.code === 'audit_divergence' ||
  (failure?.code === 'audit_other_channel' && failure.isMixUp !== true);

export const isFaultless = ({ reports, comparisons }: Judgement): boolean =>
  reports.every((report) => report.holds && !isOffChain(report)) && comparisons.every(({ report }) => report.agrees);

/** Returns the result of the checks of any number of files. */
export function headlineOfAll({ reports, comparisons }: Judgement): string {
  const only = reports.length === 2 ? comparisons[0]?.report : reports.length === 1 ? reports[0] : undefined;
  if (only !== undefined) return headlineOf(only);
  const numFaulty = reports.filter((report) => !report.holds || isOffChain(report)).length;
  if (numFaulty > 0) return `${numFaulty} of the ${reports.length} files ${numFaulty === 1 ? 'has' : 'have'} a fault.`;
  if (comparisons.some(({ report }) => !report.agrees)) return 'Files of one channel do not agree.';
  if (reports.length === 2)
    return 'Both files pass all checks. They are of two channels, so there is nothing to compare.';
  const passed = `All ${reports.length} files pass all checks`;
  return comparisons.length === 0
    ? `${passed}. No commitment is here from both ends, so there is nothing to compare.`
    : `${passed}, and the two ends of a channel agree wherever both are here.`;
}

/** Holds a verdict with the report in which its "this node" is the exporting node. */
export interface Ruling {
  readonly verdict: Verdict;
  readonly report: AuditReport;
  /** The place of that report's file. */
  readonly place: number;
}

/** An older export cannot know of a later close, and a cheater's export does not show its breach. */
function rankOf({ verdict: { grade, isBreach, gaps }, report }: Ruling): number[] {
  const isClosed = report.transactions?.some(({ role }) => role === 'close') === true;
  const isEstablished = grade !== 'stated';
  return [isBreach && isEstablished, isClosed, grade === 'confirmed', isEstablished, -gaps.length].map(Number);
}

/** Returns one verdict for each channel: the one that says the most. */
export function rulingsOf({ reports, comparisons }: Judgement): Ruling[] {
  const joint = comparisons.flatMap(({ places, report: { verdict, files, narrator = 0 } }) =>
    verdict ? { verdict, report: files[narrator] ?? files[0], place: places[narrator] ?? 0 } : [],
  );
  const single = reports.flatMap((report, place) => (report.verdict ? { verdict: report.verdict, report, place } : []));
  // A forged file may give the channel's id to other nodes.
  const channelOf = ({ report: { channel } }: Ruling): string =>
    `${channel?.channelId} ${[channel?.nodeId, channel?.peerId].toSorted()}`;
  const isPair = reports.length === 2 && joint.length === 1;
  return [...Map.groupBy(isPair ? joint : [...joint, ...single], channelOf).values()].flatMap(
    (all) => best(all, rankOf) ?? [],
  );
}
