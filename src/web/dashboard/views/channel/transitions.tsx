import { useSignal } from '@preact/signals';
import type { ChartTransition } from '../../../statechart/model.ts';
import { loadChart, type ChartData } from '../../ui/chart/load-chart.ts';
import { titlePath } from '../../ui/chart/state-text.tsx';
import { isUnusual } from '../../ui/chart/unusual.ts';
import { Panel, Table } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Choice } from './choice.tsx';
import type { JournalReader } from './moments.ts';
import { added, KEPT_AT_EACH_END, NEVER, type Taken, type Tally } from './tally.ts';
import { useLoaded } from './use-loaded.ts';

interface Props {
  readonly reader: JournalReader;
  readonly last: number;
  readonly onEntry: (sequence: number) => void;
}

/** Shows how often the journal took each transition. It counts only on request, since that replays every entry. */
export function Transitions(props: Props) {
  const askedTo = useSignal<number | undefined>(undefined);
  // A file's verdict may take back entries that were counted, and then the count begins anew.
  const key = Math.min(askedTo.value ?? 0, props.last);
  const isAsked = askedTo.value !== undefined;
  return (
    <Panel
      title="Transitions"
      class={`transitions ${isAsked ? '' : 'screen-only'}`}
      aside={
        <button type="button" class="screen-only" onClick={() => (askedTo.value = isAsked ? undefined : props.last)}>
          {isAsked ? 'Hide the counts' : 'Count transitions'}
        </button>
      }
    >
      {isAsked ? (
        <Counting key={key} {...props} />
      ) : (
        <p class="muted">
          A replay of the whole journal shows how often each transition was taken, which never were, and where the
          unusual ones happened.
        </p>
      )}
    </Panel>
  );
}

function Counting({ reader, last, onEntry }: Props) {
  const progress = useSignal<Tally | undefined>(undefined);
  const loader = useLoaded(async (abort) => {
    const charts = await Promise.all([loadChart('channel'), loadChart('htlc')]);
    for (;;) {
      const part = await reader.transitions(progress.peek()?.next ?? 0, last, abort);
      const tally = added(progress.peek(), part);
      progress.value = tally;
      if (tally.next > last || part.next === part.from || abort.aborted) return { charts, tally };
    }
  }, `${last}`);
  const { from = 0, next = 0 } = progress.value ?? {};
  if (loader.data.value === undefined && loader.failure.value === undefined)
    return (
      <p>
        <progress aria-label="Entries counted" value={next - from} max={last + 1 - from} /> Counting at entry {next} of{' '}
        {last} …
      </p>
    );
  return <Loaded from={loader}>{(data) => <Counts {...data} onEntry={onEntry} />}</Loaded>;
}

function Counts({
  charts,
  tally,
  onEntry,
}: Pick<Props, 'onEntry'> & { readonly charts: readonly ChartData[]; readonly tally: Tally }) {
  const chosen = useSignal<'unusual' | 'taken' | 'never'>('unusual');
  const all = charts.flatMap((chart) =>
    chart.transitions.map((transition) => ({ chart, transition, taken: tally.taken.get(transition.id) ?? NEVER })),
  );
  const used = all
    .filter(({ taken }) => taken.count > 0)
    .sort((a, b) => a.taken.count - b.taken.count || (a.taken.entries[0] ?? 0) - (b.taken.entries[0] ?? 0));
  const lists = {
    unusual: used.filter(({ transition }) => isUnusual(transition)),
    taken: used,
    never: all.filter(({ taken }) => taken.count === 0),
  };
  const rows = lists[chosen.value];
  return (
    <div class="stack">
      <p>
        Entries {tally.from} to {tally.next - 1} took {used.length} of the {all.length} transitions of the channel and
        its HTLCs.
        {tally.from > 0 && ' Earlier entries were dropped, and are not counted.'} The rarest come first. Faults,
        refusals, interruptions and force closes count as unusual.
      </p>
      <Choice
        label="Transitions to list"
        chosen={chosen.value}
        onChoose={(key) => (chosen.value = key)}
        names={{
          unusual: `Unusual (${lists.unusual.length})`,
          taken: `Taken (${used.length})`,
          never: `Never taken (${lists.never.length})`,
        }}
      />
      {rows.length === 0 ? (
        <p class="muted">There are none.</p>
      ) : (
        <Table
          label="Table of transitions"
          head={['From', 'Event, guard and actions', 'To', { number: 'Times' }, 'Entries']}
        >
          {rows.map((row) => (
            <Row key={row.transition.id} {...row} onEntry={onEntry} />
          ))}
        </Table>
      )}
    </div>
  );
}

/** A row shows so many entries before the reader asks for more. */
const FEW = 5;

function Row(
  props: Pick<Props, 'onEntry'> & {
    readonly chart: ChartData;
    readonly transition: ChartTransition;
    readonly taken: Taken;
  },
) {
  const { chart, transition, taken, onEntry } = props;
  const { id, source, event, guard, isElse, actions, targets } = transition;
  const { count, entries, numEntries } = taken;
  const isOpen = useSignal(false);
  const title = (state: string): string => {
    const found = chart.nodes.find((node) => node.id === state);
    return found?.parent === undefined ? 'Any state' : titlePath(chart.nodes, found);
  };
  return (
    <tr title={id}>
      <td>
        {chart.name === 'htlc' ? (
          <>
            HTLC › {title(source)} <span class="mono muted">{source.split('.')[1]}</span>
          </>
        ) : (
          title(source)
        )}
      </td>
      <td>
        <strong>{event === '*' ? 'any other event' : event || 'always'}</strong>
        {(guard !== undefined || isElse) && ` [${guard ?? 'else'}]`}
        {actions.length > 0 && <span class="muted"> / {actions.join(', ')}</span>}
      </td>
      <td>{targets.map(title).join(', ') || <span class="muted">stays</span>}</td>
      <td class="number">{count}</td>
      <td>
        {(isOpen.value ? entries : entries.slice(0, FEW)).map((sequence, at) => [
          at === KEPT_AT_EACH_END && numEntries > entries.length && ` … ${numEntries - entries.length} others …`,
          <button
            key={sequence}
            type="button"
            class="link"
            aria-label={`Go to entry ${sequence}`}
            onClick={() => onEntry(sequence)}
          >
            {sequence}
          </button>,
        ])}
        {entries.length > FEW && (
          <button
            type="button"
            class="link"
            aria-expanded={isOpen.value}
            onClick={() => (isOpen.value = !isOpen.value)}
          >
            {isOpen.value ? 'fewer' : `${numEntries - FEW} more`}
          </button>
        )}
      </td>
    </tr>
  );
}
