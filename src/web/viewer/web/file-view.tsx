import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { localTime } from '../../../common/local-time.ts';
import { isContradiction } from '../../../features/audit/report-words.ts';
import { harmless } from '../../dashboard/lib/text.ts';
import { Sat } from '../../dashboard/ui/amount.tsx';
import { ChannelState } from '../../dashboard/ui/badge.tsx';
import { Facts, Panel } from '../../dashboard/ui/panel.tsx';
import type { Ends } from '../../dashboard/views/channel/both-ends.tsx';
import { History } from '../../dashboard/views/channel/history.tsx';
import { Moments } from '../../dashboard/views/channel/moments.ts';
import { shownThen } from '../../dashboard/views/channel/shown.ts';
import { focusSlider } from '../../dashboard/views/channel/timeline.tsx';
import { useLoaded } from '../../dashboard/views/channel/use-loaded.ts';
import { Fundings } from './fundings.tsx';
import type { Inspection, OpenFile } from './inspection.ts';
import { Payments } from './payments.tsx';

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
  const told = checked ? { story: checked.report.story, plot: checked.plot } : unproven;
  // The summary stands above the slider, and moves it when it arrives.
  useEffect(() => (start === undefined ? undefined : focusSlider()), [told === undefined]);
  const moment = moments.shown.value;
  const shown = moment && shownThen(moment);
  const channel = checked?.report.channel;
  const notChecked = checked?.report.notChecked ?? [];
  const goTo = (sequence: number): void => {
    chosen.value = sequence;
    focusSlider();
  };
  const parties = (
    <Panel
      title={`The channel, as ${harmless(name, 60)} tells of it`}
      class="parties"
      aside={shown && <ChannelState state={shown.state} />}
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
    <>
      {at < first ? (
        parties
      ) : (
        <History
          moments={moments}
          shown={shown}
          story={told?.story}
          source={`“This node” is the one that made ${harmless(name, 60)}.`}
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
      {checked?.report.fundings && <Fundings fundings={checked.report.fundings} onEntry={goTo} />}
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
    </>
  );
}
