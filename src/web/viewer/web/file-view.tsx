import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { sumOf, toMsat } from '../../../../protocols/units.ts';
import { pastedWord } from '../../../common/input/clean.ts';
import { localTime } from '../../../common/local-time.ts';
import { isContradiction } from '../../../features/audit/report-words.ts';
import type { AuditedFunding } from '../../../features/audit/splice-record.ts';
import { counted, harmless } from '../../dashboard/lib/text.ts';
import { Sat } from '../../dashboard/ui/amount.tsx';
import { Badge, type Tone } from '../../dashboard/ui/badge.tsx';
import { Id } from '../../dashboard/ui/id.tsx';
import { Pager } from '../../dashboard/ui/pager.tsx';
import { Facts, FoldedPanels, Panel, Table, type ColumnTitle } from '../../dashboard/ui/panel.tsx';
import { SequenceLink } from '../../dashboard/ui/sequence-link.tsx';
import type { Ends } from '../../dashboard/views/channel/both-ends.tsx';
import { History } from '../../dashboard/views/channel/history.tsx';
import { Moments } from '../../dashboard/views/channel/moments.ts';
import { shownThen } from '../../dashboard/views/channel/shown.ts';
import { StateBadge } from '../../dashboard/views/channel/state-badge.tsx';
import { focusSlider } from '../../dashboard/views/channel/timeline.tsx';
import { useLoaded } from '../../dashboard/views/channel/use-loaded.ts';
import { OutcomeBadge } from '../../dashboard/views/sequence/outcome-badge.tsx';
import type { ListedPayment } from '../payment-list.ts';
import type { Inspection, OpenFile } from './inspection.ts';

function endsOf({ files, verdict }: Inspection, file: OpenFile): Ends | string {
  const other = files.value.find(({ channelId, nodeId }) => channelId === file.channelId && nodeId === file.peerId);
  if (other === undefined)
    return "This needs the audit file of the channel's other end. Add it at the top of the page.";
  const { reports = [], comparisons = [] } = verdict.value ?? {};
  const both = [file.place, other.place];
  const isDoubtful =
    both.some((place) => reports[place]?.holds === false) ||
    comparisons.some(({ places, report }) => places.every((place) => both.includes(place)) && isContradiction(report));
  const warning = isDoubtful
    ? 'These files have a fault or contradict each other, so the picture may be untrue.'
    : undefined;
  return { ourName: file.name, theirName: other.name, theirs: other.reader, warning };
}

/** Shows the channel as one file tells of it, at first after the entry `start`, or else at its end. */
export function FileView(props: {
  readonly inspection: Inspection;
  readonly file: OpenFile;
  readonly start: number | undefined;
}) {
  const { inspection, file, start } = props;
  const checked = inspection.verdict.value?.files[file.place];
  const { name, reader, first } = file;
  const moments = useMemo(() => new Moments(reader), [reader]);
  const chosen = useSignal(start);
  const last = inspection.lastOf(file);
  const at = Math.min(chosen.value ?? last, last);
  useEffect(() => (at < first ? moments.leave() : moments.show(at)), [moments, at]);
  const unproven = useLoaded(async () => (checked ? undefined : inspection.story(file))).data.value;
  const report = inspection.verdict.value?.reports[file.place];
  const told = checked ? { story: report?.story, plot: checked.plot } : unproven;
  // A file's own headline has no grade. The verdict says how the channel ended.
  const story = told?.story && (report?.failure ? told.story : { ...told.story, headline: 'What happened' });
  // On a narrow screen the story stands above the slider, and moves it when it arrives.
  useEffect(() => (start === undefined ? undefined : focusSlider()), [told === undefined]);
  const moment = moments.shown.value;
  const shown = moment && shownThen(moment);
  const channel = checked?.report.channel;
  const notChecked = report?.notChecked ?? [];
  const goTo = (sequence: number): void => {
    chosen.value = sequence;
    focusSlider();
  };
  const parties = (
    <Panel
      title={`The channel according to ${harmless(name, 60)}`}
      class="parties"
      aside={shown && <StateBadge shown={shown} />}
    >
      <Facts
        pairs={{
          'The node that made the file (“we”)': <span class="mono">{file.nodeId}</span>,
          'Its peer': <span class="mono">{file.peerId}</span>,
          Channel: <span class="mono">{file.channelId}</span>,
          'Funding output': channel && <span class="mono">{channel.fundingOutpoint}</span>,
          Capacity: channel && <Sat msat={BigInt(channel.capacitySat) * 1_000n} />,
          'Short channel id': channel?.shortChannelId,
          'Opened by': channel && (channel.opener === 'local' ? 'us' : 'the peer'),
          Network: channel?.network,
          'File made': channel && localTime(channel.madeAtMs),
        }}
      />
    </Panel>
  );
  return (
    <FoldedPanels.Provider value={at >= first}>
      {at < first ? (
        parties
      ) : (
        <History
          moments={moments}
          shown={shown}
          story={story}
          source={`The chart and the panels below show the view of ${file.aliases.node ?? 'this node'} (“we”), which exported ${harmless(name, 60)}.`}
          plot={told?.plot}
          first={first}
          last={last}
          at={at}
          endName="End"
          onMove={(sequence) => (chosen.value = sequence)}
          ends={endsOf(inspection, file)}
        >
          {parties}
        </History>
      )}
      {checked?.report.fundings && <FundingOutputs outputs={checked.report.fundings} onEntry={goTo} />}
      {checked !== undefined && <Payments payments={checked.payments} onEntry={goTo} />}
      {notChecked.length > 0 && (
        <Panel title="What the file does not prove">
          <ul class="evidence wrap">
            {notChecked.map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </Panel>
      )}
    </FoldedPanels.Provider>
  );
}

const TONES: Readonly<Record<AuditedFunding['status'], Tone>> = {
  former: 'idle',
  current: 'good',
  signing: 'warn',
  pending: 'busy',
  confirmed: 'busy',
};

const HEAD: readonly ColumnTitle[] = [
  'Made by',
  'Entry',
  'Output',
  'Short channel id',
  { number: 'We added' },
  { number: 'The peer added' },
  { number: 'Our fee' },
  { number: 'Capacity' },
  'Status',
];

/** Lists the funding outputs of a spliced channel. Each splice links to the entry that completed its transaction. */
function FundingOutputs(props: {
  readonly outputs: readonly AuditedFunding[];
  readonly onEntry: (sequence: number) => void;
}) {
  const { outputs, onEntry } = props;
  return (
    <Panel title="Funding outputs">
      <div class="stack">
        <p class="muted">
          Each splice spends the previous funding output. A negative amount was spliced out. Of several pending splices,
          only one can confirm.
        </p>
        <Table label="Table of funding outputs" head={HEAD}>
          {outputs.map(({ outpoint, sequence, ...funding }, place) => (
            <tr key={place}>
              <th scope="row">{place === 0 ? 'the opening' : 'a splice'}</th>
              <td>
                {sequence !== undefined && (
                  <button type="button" class="quiet" onClick={() => onEntry(sequence)}>
                    {sequence}
                  </button>
                )}
              </td>
              <td>
                <Id of={outpoint} what="funding output" />
              </td>
              <td>{funding.shortChannelId}</td>
              <Amount sat={funding.nodeContributionSat} />
              <Amount sat={funding.peerContributionSat} />
              <Amount sat={funding.nodeFeeSat} />
              <Amount sat={funding.capacitySat} />
              <td>
                <Badge tone={TONES[funding.status]}>{funding.status}</Badge>
              </td>
            </tr>
          ))}
        </Table>
      </div>
    </Panel>
  );
}

const Amount = ({ sat }: { readonly sat: string | undefined }) => (
  <td class="number">{sat !== undefined && <Sat msat={toMsat(BigInt(sat))} />}</td>
);

const PAGE = 25;
const PAID: ReadonlySet<ListedPayment['outcome']> = new Set(['paid', 'claimed']);

/** Lists the HTLCs of a file, with their sums. Each leads to the entry that added it, and to its sequence. */
function Payments(props: {
  readonly payments: readonly ListedPayment[];
  readonly onEntry: (sequence: number) => void;
}) {
  const { payments, onEntry } = props;
  const offset = useSignal(0);
  const wanted = useSignal('');
  useEffect(() => void (offset.value = 0), [wanted.value]);
  const found = payments.filter(({ paymentHash }) => paymentHash.startsWith(wanted.value));
  const paid = (direction: ListedPayment['direction']) => {
    const all = payments.filter((each) => each.direction === direction && PAID.has(each.outcome));
    return (
      <>
        <Sat msat={sumOf(all.map(({ amountMsat }) => amountMsat))} /> in {counted(all.length, 'HTLC')}
      </>
    );
  };
  return (
    <Panel title="Payments">
      <div class="stack">
        <Facts pairs={{ 'We paid the peer': paid('offered'), 'The peer paid us': paid('received') }} />
        <input
          class="screen-only"
          type="search"
          aria-label="Payment hash, or its first digits"
          placeholder="Payment hash, or its first digits"
          onInput={({ currentTarget }) => (wanted.value = pastedWord(currentTarget.value).toLowerCase())}
        />
        <Table
          label="Table of payments"
          head={['Entry', 'When', 'From', { number: 'Amount' }, 'Payment hash', 'Outcome']}
        >
          {found.slice(offset.value, offset.value + PAGE).map((payment, index) => (
            <tr key={index}>
              <th scope="row">
                <button type="button" class="quiet" onClick={() => onEntry(payment.sequence)}>
                  {payment.sequence}
                </button>
              </th>
              <td>{localTime(payment.timeMs)}</td>
              <td>{payment.direction === 'offered' ? 'us' : 'the peer'}</td>
              <td class="number">
                <Sat msat={payment.amountMsat} />
              </td>
              <td>
                <Id of={payment.paymentHash} what="payment hash" /> <SequenceLink paymentHash={payment.paymentHash} />
              </td>
              <td>
                <OutcomeBadge outcome={payment.outcome} />
              </td>
            </tr>
          ))}
        </Table>
      </div>
      <Pager offset={offset} size={PAGE} total={found.length} back="Earlier" on="Later" />
    </Panel>
  );
}
