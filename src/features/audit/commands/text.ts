/** Renders audits for people. */
import { satCell } from '../../../cli/render/cells.ts';
import { nodeName } from '../../../cli/render/names.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { perVbyte } from '../../../common/feerates.ts';
import { localTime } from '../../../common/local-time.ts';
import { lifecycleText } from '../../../common/state-text.ts';
import { harmless, list, paragraph, section, table } from '../../../common/text.ts';
import type { Output } from '../../all/contract.ts';
import type { CompareReport, ComparedRange, Divergence, Version } from '../compare.ts';
import type { Judgement } from '../judge-files.ts';
import { headlineOf, headlineOfAll } from '../report-words.ts';
import type { AuditReport } from '../report.ts';
import type { AuditedFunding } from '../splice-record.ts';
import type { StreamProof } from '../stream-proof.ts';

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

/** A caveat that names a node id or a txid says that the file's author could have invented that peer or that splice. */
const NAMES_AN_ID = /[0-9a-f]{64}/;
/** This caveat says that the file omits the latest entries, so the balances in its story may be out of date. */
const OMITS_ENTRIES = /^\d+ entries from /;

/** The story has already put an unusual alias in quotes, and `nodeName` adds its own. */
const partyName = (nodeId: string, alias: string | undefined): string =>
  nodeName(nodeId, alias?.replace(/^“(.*)”$/, '$1'));

/** Renders the verdict and the story. Of the caveats, it includes those about a possible forgery or omitted entries. */
export function briefReport(report: AuditReport): string {
  const { failure, story, channel, notChecked } = report;
  const parties =
    channel &&
    `${partyName(channel.nodeId, story?.aliases?.node)}, with ${partyName(channel.peerId, story?.aliases?.peer)}`;
  const unchecked = story?.aliases ? 'The aliases and the chain were' : 'The chain was';
  return [
    headlineOf(report),
    failure && section('WHAT IS WRONG', failureText(failure)),
    channel &&
      `Channel ${channel.shortChannelId ?? channel.channelId.slice(0, 16)} on ${channel.network}, exported by ${parties}:`,
    story && storyText(story).replace(/^/gm, '  '),
    ...notChecked
      .filter((each) => NAMES_AN_ID.test(each) || OMITS_ENTRIES.test(each))
      .map((each) => paragraph(`Not proven: ${each}.`)),
    notChecked.length > 0 &&
      `${unchecked} not checked. --verbose lists all ${notChecked.length} facts that the file cannot prove.`,
  ]
    .filter(Boolean)
    .join('\n');
}

export function renderReport(report: AuditReport): string {
  const { holds, failure, notChecked } = report;
  const parts = [
    headlineOf(report),
    ...(failure ? [section('WHAT IS WRONG', failureText(failure))] : []),
    ...(report.story ? [section('WHAT HAPPENED', storyText(report.story))] : []),
    ...channelText(report),
    ...(report.fundings ? [section('FUNDING OUTPUTS', fundingsText(report.fundings))] : []),
    section(holds ? 'WHAT IS CORRECT' : 'WHAT IS CORRECT BEFORE THAT', checkedText(report)),
    ...(notChecked.length > 0
      ? [section('WHAT THIS DOES NOT PROVE', notChecked.map((each) => `- ${each}`).join('\n'))]
      : []),
  ];
  return parts.join('\n\n');
}

function storyText({ headline, sentences, caveat }: NonNullable<AuditReport['story']>): string {
  const items = sentences.map(({ text }) => `- ${paragraph(text).replaceAll('\n', '\n  ')}`);
  return [`${headline}.`, ...items, ...(caveat === undefined ? [] : [paragraph(caveat)])].join('\n');
}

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

function channelText({ channel, state, entries }: AuditReport): string[] {
  if (channel === undefined) return [];
  const when = state?.lifecycle === 'closing' || state?.lifecycle === 'closed' ? ' at the close' : '';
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
    ...(state && {
      'state at the end': lifecycleText(state.lifecycle),
      [`node's balance${when}`]: formatMsat(BigInt(state.localMsat)),
      [`peer's balance${when}`]: formatMsat(BigInt(state.remoteMsat)),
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
  const parts = [
    ...comparisons.map(({ places: [one, other], report }) => {
      const pair = [names[one] ?? '', names[other] ?? ''] as const;
      return { title: pair.join(' and '), text: renderCompare(report, pair) };
    }),
    ...reports.flatMap((report, place) =>
      compared.has(place) ? [] : [{ title: names[place] ?? '', text: renderReport(report) }],
    ),
  ];
  if (reports.length <= 2 && parts.length === 1) return parts.map(({ text }) => text).join('');
  return [headlineOfAll(judgement), ...parts.map(({ title, text }) => section(title, text))].join('\n\n');
}

export function renderCompare(report: CompareReport, names: readonly [string, string]): string {
  const { files, compared, divergence, failure } = report;
  const rows = files.map(({ channel, entries, holds }, index) => [
    names[index],
    channel?.nodeId,
    entries && `${entries.first} to ${entries.last}`,
    holds ? 'correct' : 'wrong',
  ]);
  return [
    headlineOf(report),
    ...(failure ? [section('WHY', harmless(failure.reason))] : []),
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
  ].join('\n\n');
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
