/** Renders audits for people. */
import { satCell } from '../../../cli/render/cells.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { perVbyte } from '../../../common/feerates.ts';
import { localTime } from '../../../common/local-time.ts';
import { lifecycleText } from '../../../common/state-text.ts';
import { harmless, list, paragraph, section, table } from '../../../common/text.ts';
import type { Output } from '../../all/contract.ts';
import type { CompareReport, ComparedRange, Divergence, Version } from '../compare.ts';
import type { Judgement } from '../judge-files.ts';
import { headlineOfAll, isOffChain } from '../report-words.ts';
import type { AuditReport } from '../report.ts';
import type { AuditedFunding } from '../splice-record.ts';
import type { StreamProof } from '../stream-proof.ts';
import { offChainText, partiesText, sentencesText, storyText, topText, transactionsText } from './story-text.ts';

export function renderExport({ channelId, first, numEntries, headHash, numWithheld }: Output<'audit'>): string {
  const facts = list({ channel: channelId, entries: `${first} to ${first + numEntries - 1}`, 'last hash': headHash });
  if (numWithheld === 0) return facts;
  const reason = 'since they reveal a preimage that the peer does not have yet. Export the channel again later.';
  return `${facts}\n\n${numWithheld} later entries are left out, ${reason}`;
}

export function renderProof(proof: StreamProof): string {
  const { network, channel, capacitySat, expiryHeight, payeeKey, payerKey, paidMsat, fundingScript } = proof;
  const facts = list({
    'stream channel': channel,
    network,
    capacity: satCell(capacitySat),
    paid: formatMsat(paidMsat),
    payer: payerKey,
    payee: payeeKey,
    'funding script': fundingScript,
  });
  return [
    `The payer has signed for ${formatMsat(paidMsat)}.`,
    section('CHANNEL', facts),
    section(
      'WHAT THIS DOES NOT PROVE',
      `- That the funding output is confirmed: look for this output, with this script and ${satCell(capacitySat)}.\n` +
        `- That the payee has claimed the amount, which is possible until block ${expiryHeight}.\n` +
        '- What was bought for it.',
    ),
  ].join('\n\n');
}

/** This caveat says that the exporter could have invented a splice. */
const INVENTED_SPLICE = /^that the peer signed the splice/;
/** This caveat says that the file omits the latest entries, so the balances in its story may be out of date. */
const OMITS_ENTRIES = /^\d+ entries from /;

/** Renders the verdict and the story. Of the caveats, it includes those about a possible forgery or omitted entries. */
export function briefReport(report: AuditReport): string {
  const { failure, story, notChecked, verdict } = report;
  const warnings = notChecked
    .filter((each) => INVENTED_SPLICE.test(each) || OMITS_ENTRIES.test(each))
    .map((each) => paragraph(`Not proven: ${each}.`));
  const hint = verdict === undefined ? [] : ['--verbose shows the evidence for each sentence.'];
  return parts([
    topText(report, verdict, report.holds && !isOffChain(report)),
    failure && section('WHAT IS WRONG', failureText(failure)),
    offChainText([report]),
    partiesText(report),
    story && [storyText(story, false), ...warnings, ...hint].join('\n'),
  ]);
}

export function renderReport(report: AuditReport): string {
  const { holds, failure, notChecked, verdict, story, fundings, transactions = [] } = report;
  return parts([
    topText(report, verdict, holds && !isOffChain(report)),
    failure && section('WHAT IS WRONG', failureText(failure)),
    offChainText([report]),
    partiesText(report),
    story && section('WHAT HAPPENED', storyText(story, true)),
    ...channelText(report),
    fundings && section('FUNDING OUTPUTS', fundingsText(fundings)),
    transactions.length > 0 && section('TRANSACTIONS', transactionsText(transactions)),
    section(holds ? 'WHAT WAS CHECKED' : 'WHAT WAS CHECKED BEFORE THAT', checkedText(report)),
    notChecked.length > 0 && section('WHAT THIS DOES NOT PROVE', notChecked.map((each) => `- ${each}`).join('\n')),
  ]);
}

const parts = (texts: readonly (string | false | undefined)[]): string => texts.filter(Boolean).join('\n\n');

function failureText({ sequence, line, code, reason, entry }: NonNullable<AuditReport['failure']>): string {
  return list({
    entry: sequence,
    line,
    'its time': entry && localTime(entry.timeMs),
    'it says': entry?.text,
    code,
    reason,
  });
}

function channelText({ channel, state, entries, transactions = [] }: AuditReport): string[] {
  if (channel === undefined) return [];
  // After the close, the story has the amounts that each side really got.
  const hasBalances = transactions.every(({ role }) => role !== 'close');
  const facts = list({
    channel: channel.channelId,
    'short channel id': channel.shortChannelId,
    funding: channel.fundingOutpoint,
    'funding script': channel.fundingScript,
    network: channel.network,
    capacity: satCell(channel.capacitySat),
    'node (made the file)': channel.nodeId,
    'its funding key': channel.nodeFundingKey,
    peer: channel.peerId,
    "the peer's funding key": channel.peerFundingKey,
    'opened by': channel.opener === 'local' ? 'the node' : 'the peer',
    'made at': `${localTime(channel.madeAtMs)}, by Runnel ${channel.software}`,
    ...(entries && {
      entries: `${entries.first} to ${entries.last}, from ${localTime(entries.firstTimeMs)} to ${localTime(entries.lastTimeMs)}`,
    }),
    'state at the end': state && lifecycleText(state.lifecycle),
    ...(state &&
      hasBalances && {
        "node's balance": formatMsat(BigInt(state.localMsat)),
        "peer's balance": formatMsat(BigInt(state.remoteMsat)),
        'in HTLCs': formatMsat(BigInt(state.inHtlcsMsat)),
        'pending HTLCs': state.pendingHtlcs,
      }),
  });
  return [section('CHANNEL', facts)];
}

const fundingsText = (outputs: readonly AuditedFunding[]): string =>
  table(
    ['FUNDING', 'SHORT ID', 'STATUS', 'NODE ADDS', 'PEER ADDS', "NODE'S FEE", 'CAPACITY'],
    outputs.map((each) => [
      each.outpoint,
      each.shortChannelId,
      each.status,
      satCell(each.nodeContributionSat),
      satCell(each.peerContributionSat),
      satCell(each.nodeFeeSat),
      satCell(each.capacitySat),
    ]),
    '',
  );

function checkedText({ checked }: AuditReport): string {
  return list({
    'entries, in an unbroken hash chain': checked.entries,
    'turns, each with its resulting state': checked.turns,
    checkpoints: checked.checkpoints,
    "node's commitments signed by the peer": checked.commitmentsSignedByPeer,
    "peer's commitments signed by the node": checked.commitmentsSignedByUs,
    'HTLC signatures of the peer': checked.htlcSignaturesByPeer,
    'HTLC signatures of the node': checked.htlcSignaturesByUs,
    'revocation secrets of the peer': checked.revocationSecretsOfPeers,
    'revocation secrets of the node': checked.revocationSecretsOfOurs,
    'closing signatures of the peer': checked.closingSignaturesByPeer,
    'closing signatures of the node': checked.closingSignaturesByUs,
    'gossip signatures': checked.gossipSignatures,
    ...(checked.refusedMessages > 0 && { 'messages of the peer that the node rejected': checked.refusedMessages }),
    'HTLCs that the node offered': checked.htlcsOffered,
    'HTLCs that the peer offered': checked.htlcsReceived,
  });
}

/** Renders one file as `verify` does, two of one channel as `compare` does, and others as a part for each. */
export function renderJudgement(judgement: Judgement, names: readonly string[]): string {
  const { reports, comparisons } = judgement;
  const compared = new Set(comparisons.flatMap(({ places }) => places));
  const pieces = [
    ...comparisons.map(({ places: [one, other], report }) => {
      const pair = [names[one] ?? '', names[other] ?? ''] as const;
      return { title: pair.join(' and '), text: renderCompare(report, pair, true) };
    }),
    ...reports.flatMap((report, place) =>
      compared.has(place) ? [] : [{ title: names[place] ?? '', text: renderReport(report) }],
    ),
  ];
  if (reports.length <= 2 && pieces.length === 1) return pieces.map(({ text }) => text).join('');
  return [headlineOfAll(judgement), ...pieces.map(({ title, text }) => section(title, text))].join('\n\n');
}

export function renderCompare(report: CompareReport, names: readonly [string, string], hasEvidence = false): string {
  const { files, compared, divergence, failure, verdict, story, narrator, differences = [] } = report;
  const rows = files.map(({ channel, entries, holds }, index) => [
    names[index],
    channel?.nodeId,
    entries && `${entries.first} to ${entries.last}`,
    holds ? 'passes' : 'wrong',
  ]);
  const lead = files[narrator ?? -1];
  return parts([
    topText(report, verdict, report.agrees && !files.some(isOffChain)),
    failure && section('WHY', harmless(failure.reason)),
    offChainText(files),
    lead && partiesText(lead),
    story && story.sentences.length > 0 && section('WHAT THE FILES ESTABLISH', storyText(story, hasEvidence)),
    differences.length > 0 && section('WHAT ONLY ONE FILE SAYS', sentencesText(differences, hasEvidence)),
    ...(divergence ? [section('FIRST DIFFERENCE', divergenceText(divergence))] : []),
    section('FILES', table(['FILE', 'NODE', 'ENTRIES', 'BY ITSELF'], rows, '')),
    ...files.flatMap((file, index) =>
      file.failure ? [section(`WHAT IS WRONG IN ${names[index]}`, failureText(file.failure))] : [],
    ),
    ...(compared.length > 0
      ? [
          section(
            'COMMITMENTS',
            table(['OF', 'COMPARED', 'ONLY ITS OWNER HAS', 'ONLY THE PEER HAS'], compared.map(rangeRow), ''),
          ),
        ]
      : []),
  ]);
}

const rangeRow = ({ ownerId, first, last, onlyOwner, onlyPeer }: ComparedRange) => [
  ownerId,
  first === undefined ? 'none' : `${first} to ${last}`,
  onlyOwner,
  onlyPeer,
];

function divergenceText({ ownerId, commitmentNumber, explanation, versions }: Divergence): string {
  const title = `Commitment ${commitmentNumber} of ${ownerId}: ${explanation}.`;
  return [
    title,
    ...versions.map((version) => section(`In the file of ${version.inFileOf}`, versionText(version))),
  ].join('\n\n');
}

function versionText(version: Version): string {
  const facts = list({
    entry: version.sequence,
    txid: version.txid,
    'funding txid': version.fundingTxid,
    "its owner's balance": formatMsat(BigInt(version.toOwnerMsat)),
    "the other's balance": formatMsat(BigInt(version.toPeerMsat)),
    feerate: perVbyte(version.feeratePerKw),
    signature: version.signature,
    'HTLC signatures': version.htlcSignatures.length,
  });
  const htlcs = version.htlcs.map(({ id, offeredBy, amountMsat, cltvExpiry, paymentHash }) => [
    id,
    offeredBy,
    formatMsat(BigInt(amountMsat)),
    cltvExpiry,
    paymentHash,
  ]);
  return `${facts}\n${table(['HTLC', 'OFFERED BY', 'AMOUNT', 'EXPIRY', 'PAYMENT HASH'], htlcs, 'no HTLCs')}`;
}
