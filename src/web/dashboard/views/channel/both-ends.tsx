import { useEffect, useRef } from 'preact/hooks';
import type { StateValue } from '../../../../api/fields.ts';
import { joinEnds, type Arrow, type Joined } from '../../../../api/journal/both-ends.ts';
import { harmless } from '../../lib/text.ts';
import { activeStates } from '../../ui/chart/active.ts';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { loadChart, type ChartData } from '../../ui/chart/load-chart.ts';
import { Loaded, Warnings } from '../../ui/states.tsx';
import type { JournalReader } from './moments.ts';
import type { Moment } from './shown.ts';
import { Sentence } from './story.tsx';
import { useLoaded } from './use-loaded.ts';

/** Names both ends of a channel, and reads the journal of the other one. */
export interface Ends {
  readonly ourName: string;
  readonly theirName: string;
  readonly theirs: JournalReader;
  /** True if the other journal still grows. */
  readonly isLive?: boolean;
  /** Says why the picture may be untrue. */
  readonly warning?: string | undefined;
}

/** The messages are loaded again once the slider is this far from the entry that they were loaded for. */
const REACH = 30;
/** At our newest entry, a live peer is asked again at this interval, since it may move while we do not. */
const REFRESH_MS = 3_000;
const NUM_ARROWS = 14;
/** These regions fit into half of a page. Lifecycle and connection do not, so they are told in words. */
const REGIONS = ['remoteCommitment', 'localCommitment'];

/** Shows a channel at both of its ends, with the messages between them. The slider moves our end, and theirs follows. */
export function BothEnds(props: {
  readonly ends: Ends;
  readonly reader: JournalReader;
  readonly moment: Moment;
  readonly last: number;
  readonly onEntry: (sequence: number) => void;
}) {
  const { ends, reader, moment, last, onEntry } = props;
  const kept = useRef<{ sequence: number; last: number; joined: Joined } | undefined>(undefined);
  const loader = useLoaded(async (abort) => {
    const { sequence } = moment;
    if (kept.current?.last !== last || Math.abs(kept.current.sequence - sequence) > REACH) {
      const { entries } = await reader.messages({ sequence }, abort);
      const { numCommitments = 0, timeMs = 0 } = entries.find((each) => each.sequence === sequence) ?? {};
      const other = await ends.theirs.messages({ numCommitments, timeMs }, abort);
      kept.current = { sequence, last, joined: joinEnds(entries, other.entries) };
    }
    const { arrows, theirsAt } = kept.current.joined;
    const at = theirsAt(sequence);
    const theirs = at === undefined ? undefined : await ends.theirs.moment(at, abort);
    return { chart: await loadChart('channel'), arrows, ours: moment, theirs };
  }, `${moment.sequence} ${last}`);
  const isWatching = ends.isLive === true && moment.sequence === last;
  useEffect(() => {
    if (!isWatching) return undefined;
    const timer = setInterval(() => {
      kept.current = undefined;
      loader.invalidate();
    }, REFRESH_MS);
    return () => clearInterval(timer);
  }, [isWatching]);
  return (
    <Loaded from={loader}>
      {({ chart, arrows, ours, theirs }) => (
        <>
          <Warnings texts={[ends.warning]} />
          <div class="both-ends">
            <End chart={chart} name={ends.ourName} moment={ours} />
            <End chart={chart} name={ends.theirName} moment={theirs} />
            <Messages {...{ ends, arrows, onEntry }} at={{ ours: ours.sequence, theirs: theirs?.sequence ?? -1 }} />
          </div>
        </>
      )}
    </Loaded>
  );
}

function End({
  chart,
  name,
  moment,
}: {
  readonly chart: ChartData;
  readonly name: string;
  readonly moment: Moment | undefined;
}) {
  const value = moment?.stateValue as StateValue | undefined;
  const active = activeStates(chart.nodes, value);
  const stateIn = (region: string): string =>
    chart.nodes
      .filter(({ id }) => active.has(id) && id.startsWith(`channel.${region}.`))
      .map(({ title }) => title)
      .join(' › ');
  return (
    <div class="one-end">
      <h3>
        {harmless(name, 40)} {moment && <span class="muted">after its entry {moment.sequence}</span>}
      </h3>
      <p class="stage">{moment ? `${stateIn('lifecycle')} · ${stateIn('connection')}` : 'Unknown'}</p>
      <Sentence text={moment?.story ?? 'The journal of this end has no entry for that time.'} />
      <ChartView
        name="channel"
        compact
        regions={REGIONS}
        value={value}
        course={moment}
        label={`Statechart of ${harmless(name, 40)}`}
      />
    </div>
  );
}

function Messages(props: {
  readonly ends: Ends;
  readonly arrows: readonly Arrow[];
  readonly at: Readonly<Record<Arrow['sender'], number>>;
  readonly onEntry: (sequence: number) => void;
}) {
  const { ends, arrows, at, onEntry } = props;
  const present = Math.max(
    0,
    arrows.findLastIndex(({ ours = Infinity }) => ours <= at.ours),
  );
  // The list turns by pages that overlap, so that its rows stand still for most steps.
  const start = Math.max(0, present - (present % (NUM_ARROWS - 4)) - 2);
  return (
    <ol class="between" aria-label="Messages between the ends">
      {arrows.slice(start, start + NUM_ARROWS).map((arrow, index) => {
        const { name, sender, ours, theirs } = arrow;
        const numReached = Number((ours ?? Infinity) <= at.ours) + Number((theirs ?? Infinity) <= at.theirs);
        const isSingle = ours === undefined || theirs === undefined;
        const [look, words] = isSingle ? ['single', 'found at one end only'] : PROGRESS[numReached as 0 | 1 | 2];
        return (
          <li key={start + index}>
            <button
              type="button"
              class={`from-${sender} is-${look}`}
              aria-current={ours === at.ours}
              disabled={ours === undefined}
              onClick={() => onEntry(ours ?? at.ours)}
            >
              <span>{ours}</span>
              <span class="wire">
                <strong>{name}</strong>
                <span class="hidden">
                  {' '}
                  from {harmless(sender === 'ours' ? ends.ourName : ends.theirName, 40)},
                </span>{' '}
                {words}
              </span>
              <span>{theirs}</span>
            </button>
          </li>
        );
      })}
    </ol>
  );
}

/** A message has this class and these words once none, one or both of the ends have reached it. */
const PROGRESS = [
  ['later', 'not sent yet'],
  ['flying', 'on its way'],
  ['arrived', 'arrived'],
] as const;
