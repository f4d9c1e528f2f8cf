/** Says whether the files are correct, what is wrong if they are not, and what they cannot prove. */
import { Fragment, type ComponentChildren } from 'preact';
import { localTime } from '../../../common/local-time.ts';
import type { CompareReport, Version } from '../../../features/audit/compare.ts';
import { headlineOf, headlineOfAll, isFaultless } from '../../../features/audit/report-words.ts';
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
  return (
    <Frame tone={isFaultless(verdict) ? 'good' : isMixUp ? 'warn' : 'bad'} headline={headlineOfAll(verdict)}>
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
        <Findings key={place} name={nameAt(place)} report={report}>
          {place === reports.length - 1 && isFaultless(verdict) && (
            <p>This means that the record is sound, not that both sides were honest. The chain was not checked.</p>
          )}
        </Findings>
      ))}
    </Frame>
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

function Findings(props: {
  readonly name: string;
  readonly report: AuditReport;
  readonly children: ComponentChildren;
}) {
  const { name, report, children } = props;
  const { failure, checked, entries } = report;
  const commitments = checked.commitmentsSignedByPeer + checked.commitmentsSignedByUs;
  const secrets = checked.revocationSecretsOfPeers + checked.revocationSecretsOfOurs;
  const correct =
    entries === undefined
      ? 'no entry is proven'
      : `entries ${entries.first} to ${entries.last} are correct, with ${counted(commitments, 'signed commitment')} and ${counted(secrets, 'revocation')}`;
  const place = failure?.sequence === undefined ? `Line ${failure?.line}` : `Entry ${failure.sequence}`;
  return (
    <div class="wrap">
      <p>
        <strong>{name}</strong>: {correct}.
      </p>
      {children}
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
