import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { isBeforeClose, lifecycleOf, type Lifecycle } from '../../../../machines/channel/lifecycle.ts';
import type { HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { JournalEntry } from '../../../lightning/channels/journal.ts';
import type { ChannelReplay } from '../../../lightning/channels/replay.ts';
import { settlementOf, takingOf } from '../../../lightning/channels/settlement.ts';
import { END_NAMES, endingOf } from './payouts.ts';
import type { BalancePlot, PlotMark, PlotPoint } from './types.ts';

const MAX_POINTS = 400;
const MAX_MARKS = 100;

/** Counts HTLCs that have ended in one way. */
export interface HtlcSum {
  readonly count: number;
  readonly amountMsat: Msat;
}

/** The HTLCs that were fulfilled are counted by their direction. */
export type Payments = Readonly<Record<'offered' | 'received' | 'failed', HtlcSum>>;

const NONE: HtlcSum = { count: 0, amountMsat: 0n };

export function withEnded(payments: Payments, { details, removal }: HtlcRow): Payments {
  const outcome = removal?.kind === 'fulfilled' ? details.direction : 'failed';
  const { count, amountMsat } = payments[outcome];
  return { ...payments, [outcome]: { count: count + 1, amountMsat: amountMsat + details.amountMsat } };
}

/** A story is told from these facts. */
export interface ChannelFacts {
  readonly first: number;
  readonly last: number;
  /** The channel had this data when the journal first knew its balances. */
  readonly start: ChannelData;
  readonly snapshot: ChannelSnapshot;
  readonly payments: Payments;
  /** Entries were passed over, so `payments` lacks some. */
  readonly hasGaps: boolean;
  /** This side asked for a cooperative close. */
  readonly closer: 'node' | 'peer' | undefined;
  /** The confirmed transactions that spend outputs of the closing transaction. */
  readonly spends: readonly Uint8Array[];
  readonly marks: readonly PlotMark[];
}

/** Notes the facts of a channel's story and the plot of its balances, while its journal is replayed. */
export class StoryRecord {
  readonly #points = new Thinned<PlotPoint>(MAX_POINTS);
  readonly #marks = new Thinned<PlotMark>(MAX_MARKS, ({ label }) => label);
  readonly #spends: Uint8Array[] = [];
  #point: PlotPoint | undefined;
  #facts: Omit<ChannelFacts, 'spends' | 'marks'> | undefined;

  /** Undefined before the first entry. The facts stay those of the last entry that was taken, whatever the replay does. */
  get facts(): ChannelFacts | undefined {
    return this.#facts && { ...this.#facts, spends: this.#spends, marks: this.#marks.items };
  }

  get plot(): BalancePlot {
    return { points: this.#points.items, marks: this.#marks.items };
  }

  /** Takes an entry that the replay has accepted. A checkpoint may follow after a gap. */
  take({ sequence, event }: JournalEntry, { snapshot, htlcs }: ChannelReplay): void {
    const { data } = snapshot;
    const known = this.#facts ?? {
      first: sequence,
      last: sequence - 1,
      start: data,
      snapshot,
      payments: { offered: NONE, received: NONE, failed: NONE },
      hasGaps: false,
      closer: undefined,
    };
    const before = known.snapshot;
    const ended = before.htlcs.filter(
      ({ details, removal }) => removal !== undefined && htlcs.get(details.direction, details.id) === undefined,
    );
    const payments = ended.reduce(withEnded, known.payments);
    const beginsClose = isBeforeClose(lifecycleOf(before.value)) && !isBeforeClose(lifecycleOf(snapshot.value));
    const asker =
      event.type === 'close' ? 'node' : event.type === 'message' && event.name === 'shutdown' ? 'peer' : undefined;
    this.#facts = {
      first: known.first,
      last: sequence,
      start: known.start.toLocalMsat + known.start.toRemoteMsat > 0n ? known.start : data,
      snapshot,
      payments,
      hasGaps: known.hasGaps || sequence !== known.last + 1,
      closer: beginsClose ? asker : known.closer,
    };
    if (event.type === 'blockConnected') this.#spends.push(...(event.transactions ?? []));
    if (payments.failed !== known.payments.failed)
      this.#marks.add({ sequence, kind: 'failure', label: 'attempt failed' });
    for (const mark of marksBetween(before, snapshot)) this.#marks.add({ sequence, ...mark });
    // A restored channel has no balances before its end shows them.
    if (data.isRecovered && data.fundingSpend === undefined) return;
    const { localMsat, remoteMsat, pending } = settlementOf(snapshot, htlcs);
    const inHtlcsMsat = sumOf(pending.map(({ details }) => details.amountMsat));
    const point = this.#point;
    if (point?.localMsat === localMsat && point.remoteMsat === remoteMsat && point.inHtlcsMsat === inHtlcsMsat) return;
    this.#point = { sequence, localMsat, inHtlcsMsat, remoteMsat };
    this.#points.add(this.#point);
  }
}

/**
 * Collects items along a journal in bounded space. When there are too many, the journal is cut into stretches of
 * twice the length, and only the last item of each name stays in a stretch.
 */
export class Thinned<Item extends { readonly sequence: number }> {
  readonly #most: number;
  readonly #nameOf: (item: Item) => string;
  #kept = new Map<string, Item>();
  #stretch = 1;

  /** There must be far fewer names than `most`. */
  constructor(most: number, nameOf: (item: Item) => string = () => '') {
    this.#most = most;
    this.#nameOf = nameOf;
  }

  get items(): Item[] {
    return [...this.#kept.values()].sort((a, b) => a.sequence - b.sequence);
  }

  add(item: Item): void {
    this.#kept.set(this.#keyOf(item), item);
    while (this.#kept.size > this.#most) {
      this.#stretch *= 2;
      this.#kept = new Map(this.items.map((each) => [this.#keyOf(each), each]));
    }
  }

  #keyOf(item: Item): string {
    return `${Math.floor(item.sequence / this.#stretch)} ${this.#nameOf(item)}`;
  }
}

// Finds what is worth a mark on the plot of a channel's balances.

type Mark = Omit<PlotMark, 'sequence'>;

const ENTERED: Partial<Record<Lifecycle, string>> = {
  failed: 'force close',
  fallenBehind: 'data loss',
  abandoned: 'abandoned',
};

const TAKINGS = { claimed: 'HTLC claimed', timedOut: 'HTLC timed out', punished: 'penalty' } as const;

function marksBetween(before: ChannelSnapshot, after: ChannelSnapshot): Mark[] {
  return [
    ...spliceMarks(before.data, after.data),
    ...closeMarks(before, after),
    ...outputMarks(before.data, after.data),
  ];
}

function spliceMarks(before: ChannelData, after: ChannelData): Mark[] {
  const numLocked = (after.formerFundings?.length ?? 0) - (before.formerFundings?.length ?? 0);
  if (numLocked < 0) return [{ kind: 'failure', label: 'splice undone' }];
  if ((after.foundSplices?.length ?? 0) > (before.foundSplices?.length ?? 0))
    return [{ kind: 'splice', label: 'splice found' }];
  if (numLocked === 0) return [];
  return [{ kind: 'splice', label: after.fundingSatoshis > before.fundingSatoshis ? 'splice in' : 'splice out' }];
}

function closeMarks(before: ChannelSnapshot, after: ChannelSnapshot): Mark[] {
  if (before.data.fundingSpend?.blockHeight !== after.data.fundingSpend?.blockHeight) {
    const ending = endingOf(after.data);
    if (ending === undefined) return [{ kind: 'failure', label: 'reorg' }];
    return [{ kind: 'close', label: `${END_NAMES[ending].toLowerCase()} confirmed` }];
  }
  const [was, is] = [lifecycleOf(before.value), lifecycleOf(after.value)];
  if (was === is || isBeforeClose(is)) return [];
  const label = ENTERED[is] ?? (isBeforeClose(was) ? 'close begins' : undefined);
  return label === undefined ? [] : [{ kind: 'close', label }];
}

function outputMarks(before: ChannelData, after: ChannelData): Mark[] {
  if (before.outputs === after.outputs || after.fundingSpend === undefined) return [];
  const earlier = takingsIn(before);
  return [...takingsIn(after)].flatMap(([label, count]) =>
    count > (earlier.get(label) ?? 0) ? { kind: 'output', label } : [],
  );
}

/** Counts the HTLCs that were taken on chain and the penalties, by their labels. */
function takingsIn({ outputs = [] }: ChannelData): Map<string, number> {
  const counts = new Map<string, number>();
  for (const row of outputs) {
    const taking = row.spend && takingOf(row);
    if (taking !== undefined) counts.set(TAKINGS[taking], (counts.get(TAKINGS[taking]) ?? 0) + 1);
  }
  return counts;
}
