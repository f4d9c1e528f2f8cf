// @module-tag long
import { beforeAll, describe, expect, it } from 'vitest';
import { createActor, type AnyTransitionDefinition } from 'xstate';
import { channelMachine } from '../../../machines/channel/channel.machine.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { decodeMessage } from '../../../protocols/wire/messages.ts';
import { joinEnds } from '../../../src/api/journal/both-ends.ts';
import { isUnusual } from '../../../src/web/dashboard/ui/chart/unusual.ts';
import { added, type Tally } from '../../../src/web/dashboard/views/channel/tally.ts';
import { chartOf } from '../../../src/web/statechart/charts.ts';
import { FileApi } from '../../../src/web/viewer/file-api.ts';
import { FileJournal } from '../../../src/web/viewer/file-journal.ts';
import { eventful, ordinary, type End } from '../../harness/channel/stories.ts';

function opened({ auditFile, moments }: End) {
  const journal = new FileJournal(new TextEncoder().encode(auditFile()));
  return { journal, api: new FileApi(journal), last: moments.length - 1 };
}

type Opened = ReturnType<typeof opened>;
let calm: Opened[];
let rough: Opened[];

beforeAll(async () => {
  [calm, rough] = [(await ordinary()).map(opened), (await eventful()).map(opened)];
});

describe('the transitions of a journal', () => {
  it('are those that XState itself takes for its events', async () => {
    const { journal, api, last } = rough[1]!;
    const entries = journal.journal(0, 0, last + 1).map(({ entry }) => entry);
    const created = entries[0]!.event;
    if (created.type !== 'created') throw new Error('expected a whole journal');
    const points = Object.assign({}, ...entries.map((entry) => entry.points));
    const environment = { policy: created.policy, localPoint: (number: number) => points[number], emit: () => {} };
    const seen: AnyTransitionDefinition[] = [];
    const actor = createActor(channelMachine, {
      input: { data: created.data, htlcs: [], environment },
      inspect: (event) => void (event.type === '@xstate.microstep' && seen.push(...event._transitions)),
    }).start();
    for (const { event, wire } of entries.slice(1))
      actor.send(wire ? { type: 'message', message: decodeMessage(wire) } : (event as ExternalChannelEvent));

    const { states, transitions } = await chartOf('channel');
    const nodes = states.map(({ path }) => path.reduce((node, key) => node.states[key]!, channelMachine.root));
    const definitions: unknown[] = nodes.flatMap((node) => [...node.transitions.values(), node.always ?? []].flat());
    const { taken } = await api.transitions(0, last);
    const counted = taken.flatMap(({ id, count }) => (id.startsWith('channel') ? Array<string>(count).fill(id) : []));
    expect(counted.length).toBeGreaterThan(100);
    expect(counted.sort()).toEqual(seen.map((each) => transitions[definitions.indexOf(each)]!.id).sort());
  });

  it('add up to the same in parts of any size, and begin anew after a gap', async () => {
    const { api, last } = rough[0]!;
    const whole = added(undefined, await api.transitions(0, last));
    let tally: Tally | undefined;
    for (let from = 0; from <= last; from += 7) tally = added(tally, await api.transitions(from, from + 6));
    expect(tally).toEqual(whole);
    expect([whole.next, whole.taken.get('htlc.free:offer:0')?.count]).toEqual([last + 1, 2]);
    expect(added(whole, await api.transitions(9_000, 9_999))).toEqual({ from: 9_000, next: 9_000, taken: new Map() });
  });

  it('are marked as unusual only after a fault', async () => {
    const { transitions } = await chartOf('channel');
    const unusual = async ({ api, last }: Opened): Promise<string[]> => {
      const { taken } = added(undefined, await api.transitions(0, last));
      return transitions.filter((each) => taken.has(each.id) && isUnusual(each)).map(({ event }) => event);
    };
    expect(await Promise.all(calm.map(unusual))).toEqual([[], []]);
    expect(await unusual(rough[0]!)).toEqual(expect.arrayContaining(['addHtlc', 'restored', 'commitment_signed']));
  });
});

describe('both ends of a channel', () => {
  const entriesOf = (ends: readonly Opened[]) =>
    Promise.all(ends.map(async ({ api, last }) => (await api.messages({ sequence: 50 }, last)).entries));

  it('have each message of an ordinary life', async () => {
    const [ours, theirs] = await entriesOf(calm);
    const { arrows, theirsAt } = joinEnds(ours!, theirs!);
    expect(arrows.slice(0, 2)).toMatchObject([
      { name: 'open_channel', sender: 'ours' },
      { name: 'accept_channel', sender: 'theirs' },
    ]);
    expect(arrows.filter((arrow) => arrow.ours === undefined || arrow.theirs === undefined)).toEqual([]);
    expect(theirsAt(calm[0]!.last)).toBe(calm[1]!.last);
  });

  it.each([0, 3_600_000, -3_600_000])(
    'show what was lost or forged, and nothing before its cause, with clocks %i ms apart',
    async (aheadMs) => {
      const [ours, theirs] = await entriesOf(rough);
      const { arrows, theirsAt } = joinEnds(
        ours!,
        theirs!.map((entry) => ({ ...entry, timeMs: entry.timeMs + aheadMs })),
      );
      expect(arrows.filter((arrow) => arrow.ours === undefined).map(({ name }) => name)).toContain('revoke_and_ack');
      expect(arrows.filter((arrow) => arrow.sender === 'theirs' && arrow.theirs === undefined)).toMatchObject([
        { name: 'commitment_signed' },
      ]);
      for (const { sequence } of ours!.slice(2)) {
        const at = { ours: sequence, theirs: theirsAt(sequence)! };
        const early = arrows.filter((arrow) => {
          const receiver = arrow.sender === 'ours' ? 'theirs' : 'ours';
          return arrow[receiver]! <= at[receiver] && arrow[arrow.sender]! > at[arrow.sender];
        });
        expect([at.theirs, early]).toEqual([expect.any(Number), []]);
      }
    },
  );

  it('do not show an end whose journal stopped long before', async () => {
    const [ours, theirs] = await entriesOf(rough);
    expect(joinEnds(ours!, theirs!.slice(0, 5)).theirsAt(rough[0]!.last)).toBeUndefined();
  });
});
