/** Compares what a page lights in the channel's chart with what the channel's actor does, over a whole journal. */
import { createActor, type AnyMachineSnapshot } from 'xstate';
import { channelMachine } from '../../../machines/channel/channel.machine.ts';
import { channelAt } from '../../../machines/channel/channel.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { HtlcTable } from '../../../machines/htlc/htlc-table.ts';
import { transitionsDuring } from '../../../machines/stepping/cached-logic.ts';
import { transitionId } from '../../../machines/stepping/transition-ids.ts';
import { decodeMessage } from '../../../protocols/wire/messages.ts';
import type { StateValue } from '../../../src/api/fields.ts';
import type { JournalEntry } from '../../../src/lightning/channels/journal.ts';
import { ChannelReplay } from '../../../src/lightning/channels/replay.ts';
import { activeStates } from '../../../src/web/dashboard/ui/chart/active.ts';
import { litArrows } from '../../../src/web/dashboard/ui/chart/lit.ts';
import { litAsNext, nextTransitions } from '../../../src/web/dashboard/ui/chart/next.ts';
import { eventfulRegions } from '../../../src/web/dashboard/ui/chart/opened.ts';
import { told, toldHop } from '../../../src/web/dashboard/ui/chart/told.ts';
import { isLeaf, isWithin } from '../../../src/web/dashboard/ui/chart/tree.ts';
import { chartOf } from '../../../src/web/statechart/charts.ts';
import { graphOf } from '../../../src/web/statechart/graph.ts';
import type { View } from '../../../src/web/statechart/laid-out.ts';
import { groupBy } from '../../../src/web/statechart/transitions.ts';
import { FileJournal } from '../../../src/web/viewer/file-journal.ts';
import { treeOf } from './chart-tree.ts';
import type { End, Moment } from './stories.ts';

const [chart, tree] = await Promise.all([chartOf('channel'), treeOf('channel')]);
const NOWHERE = { x: 0, y: 0, width: 200, height: 200 };

/** These views have the arrows and labels of the folded regions, without the seconds that a layout takes. */
const views: View[] = chart.states
  .filter(({ path }) => path.length === 1)
  .map((region) => {
    const { shapes, links } = graphOf(chart, region, [], 70);
    return {
      ...NOWHERE,
      region: region.id,
      unfolded: [],
      shapes: shapes.map((shape) => ({ ...shape, ...NOWHERE })),
      links: links.map((link) => ({ ...link, points: [], label: NOWHERE, isMain: false })),
    };
  });

/** Most entries repeat a state and a step. This keeps the first of each kind. */
function distinct(moments: readonly Moment[]): Moment[] {
  const kindOf = ({ stateValue, taken, ruledOut }: Moment): string =>
    JSON.stringify([stateValue, taken.map(({ id }) => id), ruledOut]);
  return groupBy(moments, kindOf).map(([first]) => first);
}

const regionOf = (id: string): string | undefined => id.split('.')[1];
const activeIn = ({ stateValue }: Moment): ReadonlySet<string> => activeStates(tree.nodes, stateValue as StateValue);

function comingAfter(moment: Moment) {
  const active = activeIn(moment);
  const origins = tree.nodes.filter((node) => isLeaf(node) && active.has(node.id));
  return { origins, ids: litAsNext(tree, nextTransitions(tree, origins), moment.ruledOut) };
}

/** Yields each moment with the replay that has reached it, and the entry that follows. */
function* replayed({ moments, auditFile }: End): Generator<[Moment, ChannelReplay, JournalEntry | undefined]> {
  const entries = new FileJournal(new TextEncoder().encode(auditFile())).journal(0, 0, moments.length);
  const replay = new ChannelReplay({ isTrusted: true });
  for (const [at, chained] of entries.entries()) {
    replay.step(chained);
    yield [moments[at]!, replay, entries[at + 1]?.entry];
  }
}

const environmentOf = ({ policy, data }: ChannelReplay, points: JournalEntry['points'] = {}) => ({
  policy,
  localPoint: (number: number): Uint8Array => points[number] ?? data.local.fundingPubkey,
  emit: (): void => {},
});

/** Has XState's own interpreter take an entry, and returns what it reports. The node's recorder has no part in this. */
function takenByXState(replay: ChannelReplay, { event, wire, points }: JournalEntry): string[] {
  const environment = environmentOf(replay, points);
  const { data, htlcs: rows } = replay.snapshot;
  const { value } = channelAt(replay.snapshot, environment).getSnapshot() as AnyMachineSnapshot;
  const htlcs = new HtlcTable(rows);
  const ids: string[] = [];
  const actor = createActor(channelMachine, {
    snapshot: channelMachine.resolveState({ value, context: { data, htlcs, environment } }),
    input: { data, htlcs: rows, environment },
    inspect(report) {
      if (report.type !== '@xstate.microstep') return;
      ids.push(...report._transitions.filter(({ target }) => target !== undefined).map(transitionId));
    },
  });
  htlcs.attach(actor);
  actor.start().send(wire ? { type: 'message', message: decodeMessage(wire) } : ({ ...event } as ExternalChannelEvent));
  return ids.filter((id) => id.startsWith('channel.'));
}

/** These events need no signature and no transaction, so a test can give them to a channel at any moment. */
const PROBES: readonly ExternalChannelEvent[] = [
  { type: 'disconnected' },
  { type: 'turnEnded' },
  { type: 'quiesce' },
  { type: 'outdated' },
  { type: 'placeNeeded' },
  { type: 'openingTimedOut' },
  { type: 'fundingTimedOut' },
  { type: 'fundingDoubleSpent' },
  { type: 'fundingMissing' },
  { type: 'fundingSeen' },
  { type: 'spliceCoinsFreed' },
  { type: 'abortSplice', reason: 'a test' },
  { type: 'forceClose' },
];

/** Each check returns its faults as lines. */
export const chartChecks: Readonly<Record<string, (end: End) => string[]>> = {
  'names the transitions that XState takes for each entry': (end) => {
    const faults: string[] = [];
    for (const [, replay, entry] of replayed(end)) {
      if (entry === undefined || entry.event.type === 'restored' || entry.event.type === 'checkpoint') continue;
      const [named, real] = [end.moments[entry.sequence]!.taken.map(({ id }) => id), takenByXState(replay, entry)];
      if (named.join() !== real.join()) faults.push(`entry ${entry.sequence}: ${named.join()}, not ${real.join()}`);
    }
    return faults;
  },

  'lights only arrows that were taken, with the words of what was taken': ({ moments }) =>
    distinct(moments).flatMap((moment) =>
      [...litArrows(tree, views, { course: moment, coming: { ids: new Set(), origins: [] } })].flatMap(
        ([link, lit]) => {
          const past = lit.mark === 'taken' ? [moment] : moments.slice(0, moment.sequence);
          const label = lit.lines.join(' ').split(' then ').at(-1) ?? '';
          const isTrue = past
            .flatMap(({ taken }) => taken)
            .filter(
              ({ from, to }) =>
                isWithin(to, link.to) && (!link.from.startsWith('channel') || isWithin(from, link.from)),
            )
            .some((hop) => label !== '' && label.split(' ').every((word) => toldHop(tree, hop).includes(word)));
          return isTrue ? [] : [`entry ${moment.sequence}: ${link.from} → ${link.to} by ${label}`];
        },
      ),
    ),

  'has a path without gaps, from the opening to the active state': ({ moments }) =>
    moments.flatMap((moment) => {
      const ofLifecycle = (hops: Moment['taken'] = []): string =>
        hops.flatMap(({ id, sequence }) => (regionOf(id) === 'lifecycle' ? `${id} in ${sequence}` : [])).join();
      // A step back into the same state changes nothing, so only its own entry has it.
      const moves = moments.slice(0, moment.sequence).filter(({ transitions }) => 'lifecycle' in transitions);
      const isWhole = ofLifecycle(moment.path) === ofLifecycle([...moves, moment].flatMap(({ taken }) => taken));
      const [splice] = moment.path?.filter(({ id }) => regionOf(id) === 'funding') ?? [];
      const beginsWell = (splice?.from ?? 'channel.funding.single') === 'channel.funding.single';
      return isWhole && beginsWell ? [] : [`entry ${moment.sequence}: ${JSON.stringify(moment.path)}`];
    }),

  'had lit as next the transition by which each region then left its state': ({ moments }) =>
    moments.slice(1).flatMap(({ sequence, transitions, taken, event }) => {
      const { ids } = comingAfter(moments[sequence - 1]!);
      return Object.keys(transitions)
        .map((region) => taken.find(({ to }) => regionOf(to) === region)?.id ?? `no hop in ${region}`)
        .filter((id) => !ids.has(id))
        .map((id) => `${id} by ${event.name} in entry ${sequence}`);
    }),

  'lights nothing as next that the actor refuses, or that the channel can never do': (end) => {
    const faults: string[] = [];
    const kinds = distinct(end.moments);
    for (const [moment, replay] of replayed(end)) {
      if (!kinds.includes(moment)) continue;
      const { ids } = comingAfter(moment);
      const lit = tree.transitions.filter(({ id }) => ids.has(id));
      for (const probe of PROBES) {
        const promised = lit.filter(({ event }) => event === (probe.type === 'forceClose' ? 'fail' : probe.type));
        if (promised.length === 0) continue;
        const actor = channelAt(replay.snapshot, environmentOf(replay));
        const real = transitionsDuring(() => actor.send(probe))[1].flatMap((each) =>
          each.transitions.map(transitionId),
        );
        faults.push(
          ...promised.filter(({ id }) => !real.includes(id)).map(({ id }) => `${id} after ${moment.sequence}`),
        );
      }
      const never = [
        ...(replay.data.isZeroConf ? [] : ['zero-conf']),
        ...(replay.data.announce ? [] : ['public']),
        ...(end.moments.some(({ splice }) => splice) ? [] : ['new funding']),
        ...(end.moments.some(({ event }) => event.name === 'closing_signed') ? [] : ['legacy close']),
      ];
      faults.push(...lit.map((each) => told(each)).filter((words) => never.some((part) => words.includes(part))));
    }
    return faults;
  },

  "opens the funding's region for a splice, and no region for a payment": ({ moments }) =>
    moments.flatMap((moment, at) => {
      const opened = (each: Moment): string => eventfulRegions(activeIn(each), each.taken).join();
      const isPayment = /^(?:addHtlc|removeHtlc|update_\w+_htlc)$/.test(moment.event.name);
      const isRight =
        'funding' in moment.transitions
          ? opened(moment) === 'funding'
          : !isPayment || opened(moment) === '' || opened(moment) === opened(moments[at - 1]!);
      return isRight ? [] : [`entry ${at}: ${opened(moment)}`];
    }),
};
