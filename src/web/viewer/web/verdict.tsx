/** Says how each channel ended and how well that is established, and what is wrong with the files. */
import { Fragment, type ComponentChildren } from 'preact';
import { localTime } from '../../../common/local-time.ts';
import type { CompareReport, Version } from '../../../features/audit/compare.ts';
import type { Verdict } from '../../../features/audit/grading/types.ts';
import {
  ALIAS_WARNING,
  GRADE_TITLES,
  headlineOf,
  headlineOfAll,
  isFaultless,
  rulingsOf,
  type Ruling,
} from '../../../features/audit/report-words.ts';
import type { AuditReport } from '../../../features/audit/report.ts';
import { counted, harmless } from '../../dashboard/lib/text.ts';
import { Sat } from '../../dashboard/ui/amount.tsx';
import { Id } from '../../dashboard/ui/id.tsx';
import { Facts } from '../../dashboard/ui/panel.tsx';
import type { Inspection } from './inspection.ts';

export function VerdictView({ inspection }: { readonly inspection: Inspection }) {
  const verdict = inspection.verdict.value;
  if (verdict === undefined) {
    return (
      <Frame tone="busy" headline="Checking. Nothing below is proven yet.">
        <progress aria-label="Part that is checked" value={inspection.done.value} />
      </Frame>
    );
  }
  const { reports, comparisons } = verdict;
  const isMixUp = comparisons.some(({ report }) => report.failure?.isMixUp);
  const nameAt = (place: number): string => harmless(inspection.given[place]?.name ?? '', 100);
  const rulings = rulingsOf(verdict);
  // One channel's verdict is the first thing to read. The checks come first if they fail, or if there are several channels.
  if (isFaultless(verdict) && rulings.length === 1)
    return rulings.map((ruling) => <RulingView key={0} ruling={ruling} checks={headlineOfAll(verdict)} />);
  return (
    <div class="stack">
      <Frame tone={isFaultless(verdict) ? 'plain' : isMixUp ? 'warn' : 'bad'} headline={headlineOfAll(verdict)}>
        {comparisons.map(({ places: [one, other], report }) => (
          <Fragment key={one}>
            {reports.length > 2 && (
              <p class="wrap">
                <strong>{nameAt(one)}</strong> and <strong>{nameAt(other)}</strong>: {headlineOf(report)}
              </p>
            )}
            <Difference comparison={report} />
          </Fragment>
        ))}
        {reports.map((report, place) => (
          <Findings key={place} name={nameAt(place)} report={report} />
        ))}
      </Frame>
      {rulings.map((ruling, place) => (
        <RulingView key={place} ruling={ruling} />
      ))}
    </div>
  );
}

function toneOf({ grade, isBreach, isClear }: Verdict): string {
  if (isBreach) return grade === 'stated' ? 'warn' : 'bad';
  if (isClear) return 'good';
  return grade === 'stated' ? 'plain' : 'proven';
}

function RulingView({ ruling: { verdict, report }, checks }: { readonly ruling: Ruling; readonly checks?: string }) {
  const { channel, story, transactions = [], chain } = report;
  const { node, peer } = story?.aliases ?? {};
  const closing = transactions.find(({ role }) => role === 'close');
  const notes = [
    ...verdict.gaps,
    checks,
    chain && `The command that wrote this page checked the chain up to block ${chain.tipHeight}.`,
    story?.aliases && ALIAS_WARNING,
  ];
  return (
    <section
      class={`panel verdict ruling verdict-${toneOf(verdict)}`}
      aria-label={
        checks ? 'Verdict' : `Verdict on ${channel?.channelId.slice(0, 16)}, from ${channel?.nodeId.slice(0, 16)}`
      }
    >
      <h2 class="wrap" aria-live="polite">
        <span class="how">{GRADE_TITLES[verdict.grade]}:</span> {verdict.text}
      </h2>
      <p class="wrap">{notes.filter(Boolean).join(' ')}</p>
      <div class="ids">
        <dl>
          <dt>{node ?? 'This node'}, the exporter</dt>
          <dd class="mono">{channel?.nodeId}</dd>
          <dt>
            {peer ?? 'The peer'}, {verdict.isPeerProven ? 'id proven' : 'id not proven'}
          </dt>
          <dd class="mono">{channel?.peerId}</dd>
        </dl>
        <dl>
          <dt>Funding, on {channel?.network}</dt>
          <dd class="mono">{channel?.fundingOutpoint}</dd>
          <dt>Close</dt>
          <dd class="mono">{closing?.txid ?? 'none in the file'}</dd>
        </dl>
      </div>
    </section>
  );
}

function Frame(props: { readonly tone: string; readonly headline: string; readonly children: ComponentChildren }) {
  return (
    <section class={`panel stack verdict verdict-${props.tone}`} aria-label="Verdict">
      <h2 aria-live="polite">{props.headline}</h2>
      {props.children}
    </section>
  );
}

function Findings({ name, report }: { readonly name: string; readonly report: AuditReport }) {
  const { failure, checked, entries, transactions = [] } = report;
  const commitments = checked.commitmentsSignedByPeer + checked.commitmentsSignedByUs;
  const secrets = checked.revocationSecretsOfPeers + checked.revocationSecretsOfOurs;
  const passed =
    entries === undefined
      ? 'no entry passes the checks'
      : `entries ${entries.first} to ${entries.last} pass the checks, with ${counted(commitments, 'signed commitment')} and ${counted(secrets, 'revocation')}`;
  const place = failure?.sequence === undefined ? `Line ${failure?.line}` : `Entry ${failure.sequence}`;
  return (
    <div class="wrap">
      <p>
        <strong>{name}</strong>: {passed}.
      </p>
      {transactions.map(
        ({ role, txid, problem }) =>
          problem !== undefined && (
            <p key={txid} class="problem">
              The {role} transaction <span class="mono">{txid}</span> is not confirmed: {problem}.
            </p>
          ),
      )}
      {failure !== undefined && (
        <p class="problem">
          {place}
          {failure.entry &&
            `, of ${localTime(failure.entry.timeMs)}, says “${harmless(failure.entry.text, 400)}”`}:{' '}
          {harmless(failure.reason, 600)}.
        </p>
      )}
    </div>
  );
}

function Difference({ comparison: { failure, divergence } }: { readonly comparison: CompareReport }) {
  if (failure !== undefined) return <p class="wrap">Why: {harmless(failure.reason, 600)}.</p>;
  if (divergence === undefined) return null;
  return (
    <>
      <p class="wrap">
        Commitment {divergence.commitmentNumber} differs: {divergence.explanation}.
      </p>
      {divergence.versions.map((version, index) => (
        <VersionFacts key={index} version={version} />
      ))}
    </>
  );
}

function VersionFacts({ version }: { readonly version: Version }) {
  return (
    <Facts
      pairs={{
        'In the file of': <Id of={version.inFileOf} what="node id" />,
        Entry: version.sequence,
        Transaction: <Id of={version.txid} what="txid" />,
        'Funding transaction': <Id of={version.fundingTxid} what="txid" />,
        'To its owner': <Sat msat={BigInt(version.toOwnerMsat)} />,
        'To the other': <Sat msat={BigInt(version.toPeerMsat)} />,
        HTLCs: version.htlcs.length,
      }}
    />
  );
}
