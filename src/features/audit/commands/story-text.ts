/** Renders an audit's verdict, its graded story and its transactions. */
import { fullNodeName } from '../../../cli/render/names.ts';
import { list, paragraph, section, table } from '../../../common/text.ts';
import type { CompareReport } from '../compare.ts';
import type { GradedSentence, Verdict } from '../grading/types.ts';
import type { ChannelTransaction } from '../on-chain/transactions.ts';
import { ALIAS_WARNING, headlineOf, verdictLine } from '../report-words.ts';
import type { AuditReport } from '../report.ts';

/** A fault comes before the verdict. If there is none, the result of the checks must not be mistaken for the verdict. */
export function topText(
  report: AuditReport | CompareReport,
  verdict: Verdict | undefined,
  isFaultless: boolean,
): string {
  const ruling = verdict === undefined ? [] : [verdictLine(verdict), ...verdict.gaps];
  return (isFaultless ? [...ruling, headlineOf(report)] : [headlineOf(report), ...ruling]).map(paragraph).join('\n');
}

export function offChainText(reports: readonly AuditReport[]): string | false {
  const missing = reports.flatMap(({ transactions = [] }) =>
    transactions.filter(({ problem }) => problem !== undefined),
  );
  const lines = new Set(missing.map(({ role, txid, problem }) => `${role} ${txid}: ${problem}`));
  return lines.size > 0 && section('NOT IN THE BEST CHAIN', [...lines].join('\n'));
}

/** The story has already put an unusual alias in quotes, and `fullNodeName` adds its own. */
const partyName = (nodeId: string, alias: string | undefined): string =>
  fullNodeName(nodeId, alias?.replace(/^“(.*)”$/, '$1'));

export function partiesText({ channel, story, verdict, transactions, chain }: AuditReport): string | undefined {
  if (channel === undefined) return undefined;
  const facts = list({
    channel: `${channel.shortChannelId ?? channel.channelId.slice(0, 16)} on ${channel.network}`,
    'this node': `${partyName(channel.nodeId, story?.aliases?.node)}, the exporter`,
    'the peer': `${partyName(channel.peerId, story?.aliases?.peer)}, ${verdict?.isPeerProven ? 'id proven' : 'id not proven'}`,
    funding: channel.fundingOutpoint,
    close: transactions?.find(({ role }) => role === 'close')?.txid,
    chain: chain && `checked up to block ${chain.tipHeight}`,
  });
  return story?.aliases === undefined ? facts : `${facts}\n${ALIAS_WARNING}`;
}

const GRADE_WIDTH = 'confirmed  '.length;
const INDENT = ' '.repeat(GRADE_WIDTH);

export const sentencesText = (sentences: readonly GradedSentence[], hasEvidence: boolean): string =>
  sentences
    .map(({ grade, text, reason, evidence }) => {
      const items = evidence.map(({ label, value }) => `- ${label}: ${value}`);
      const lines = [paragraph(text), ...(hasEvidence ? [paragraph(`Why: ${reason}`), ...items] : [])];
      return `${grade.padEnd(GRADE_WIDTH)}${lines.join('\n').replaceAll('\n', `\n${INDENT}`)}`;
    })
    .join('\n');

export const storyText = ({ sentences, caveat }: NonNullable<AuditReport['story']>, hasEvidence: boolean): string =>
  [sentencesText(sentences, hasEvidence), ...(caveat === undefined ? [] : [paragraph(caveat)])].join('\n');

export const transactionsText = (transactions: readonly ChannelTransaction[]): string =>
  table(
    ['ROLE', 'TXID', 'BLOCK', 'IN THE FILE', 'IN THE CHAIN'],
    transactions.map(({ role, txid, blockHeight, hex, isConfirmed }) => [
      role,
      txid,
      blockHeight,
      hex === undefined ? 'its txid only' : 'valid',
      isConfirmed === undefined ? 'not checked' : isConfirmed ? 'confirmed' : 'missing',
    ]),
    '',
  );
