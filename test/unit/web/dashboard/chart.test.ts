/** Which states of a chart the dashboard lights, for real charts and real values of their machines. */
import { describe, expect, it } from 'vitest';
import { contract } from '../../../../src/api/contract.ts';
import type { StateValue } from '../../../../src/api/fields.ts';
import { activeStates, activeWords } from '../../../../src/web/dashboard/ui/chart/active.ts';
import { OUTLINE_HEIGHT, outlineOf, type OutlineRow } from '../../../../src/web/dashboard/ui/chart/outline.ts';
import { takenHops } from '../../../../src/web/dashboard/ui/chart/taken.ts';
import { childrenOf, isBelow, isWithin } from '../../../../src/web/dashboard/ui/chart/tree.ts';
import { stepOf } from '../../../../src/web/dashboard/views/channel/step.ts';
import { chartOf } from '../../../../src/web/statechart/charts.ts';
import { chartNames } from '../../../../src/web/statechart/names.ts';
import { treeOf } from '../../../harness/channel/chart-tree.ts';

describe('the channel chart', async () => {
  const { states } = await chartOf('channel');
  const value = contract.channel.example.output.stateValue as StateValue;

  it('is lit in each region, with what the states lie in and nothing beside them', () => {
    const active = activeStates(states, value);
    const paths = states.filter(({ id }) => active.has(id)).map(({ path }) => path.join('.'));
    expect(paths.sort()).toEqual(
      [
        '',
        'announcement',
        'announcement.announced',
        'connection',
        'connection.online',
        'lifecycle',
        'lifecycle.normal',
        'localCommitment',
        'localCommitment.current',
        'remoteCommitment',
        'remoteCommitment.awaitingRevocation',
        'remoteCommitment.awaitingRevocation.signedLast',
      ].sort(),
    );
  });

  it('is not lit where there is no value, and not beyond what it knows', () => {
    expect(activeStates(states, undefined).size).toBe(0);
    expect([
      ...activeStates(states, { lifecycle: { normal: 'constructor' }, __proto__: 'x' } as unknown as StateValue),
    ]).toEqual(
      states.filter(({ path }) => ['', 'lifecycle', 'lifecycle.normal'].includes(path.join('.'))).map(({ id }) => id),
    );
  });

  it('is told in words, a line for each region', () => {
    expect(activeWords(value)).toContain('remoteCommitment: awaitingRevocation › signedLast');
    expect(activeWords('SENT_ADD_HTLC')).toEqual(['SENT_ADD_HTLC']);
    expect(activeWords({ closing: { remote: 'current' } })).toEqual(['closing › remote › current']);
  });
});

it('the chart of an HTLC is lit by the name of its state', async () => {
  const { states } = await chartOf('htlc');
  const active = activeStates(states, 'RCVD_ADD_REVOCATION');
  expect(states.filter(({ id, path }) => path.length > 0 && active.has(id)).map(({ label }) => label)).toEqual([
    'RCVD_ADD_REVOCATION',
  ]);
});

describe.each(chartNames)('the outline of %s', async (name) => {
  const tree = await treeOf(name);
  const [root] = tree.nodes;
  const regions = root!.type === 'parallel' ? childrenOf(tree.nodes, root!) : [root!];

  it.each([328, 750])('shows each state within %i pixels, in letters of at least 12', (width) => {
    for (const region of regions) {
      for (const state of tree.nodes.filter(({ id }) => isBelow(id, region.id))) {
        const focus = new Set(tree.nodes.map(({ id }) => id).filter((id) => isWithin(state.id, id)));
        const { rows, height, fontSize } = outlineOf({ tree, region, focus, hops: [], width });
        expect(rows.map((row) => row.state)).toContain(state);
        expect(Math.round(height)).toBeLessThanOrEqual(OUTLINE_HEIGHT);
        expect(fontSize).toBeGreaterThanOrEqual(12);
        // A finger needs 24 pixels from one state to the next.
        const isCramped = (row: OutlineRow, index: number): boolean =>
          row.x < 0 || row.x + row.width > width || row.middle - (rows[index - 1]?.middle ?? -Infinity) < 24;
        expect(rows.filter(isCramped)).toEqual([]);
      }
    }
  });
});

it.each([
  [
    'revoke_and_ack',
    { remoteCommitment: { awaitingRevocation: 'signedLast' } },
    { remoteCommitment: 'readyToSign' },
    ['revoke_and_ack signed', 'always readyToSign'],
  ],
  [
    'shutdown',
    { lifecycle: 'normal' },
    { lifecycle: { signingClose: 'ready' } },
    ['shutdown replying', 'always draining', 'always signingClose'],
  ],
  [
    'forceClose',
    { connection: 'online', lifecycle: 'normal' },
    { connection: 'refusing', lifecycle: 'failed' },
    ['fail refusing', 'fail failed'],
  ],
  ['answerOverdue', { connection: 'online' }, { connection: 'offline' }, ['dropConnection offline']],
  ['update_add_htlc', { lifecycle: 'normal' }, { lifecycle: 'normal' }, []],
])('the way that %s took is found, with the states that it passed', async (name, before, after, way) => {
  const step = stepOf({ event: { name }, state: 'normal', stateValueBefore: before });
  const hops = takenHops(await treeOf('channel'), step, after as StateValue);
  expect(hops.map(({ transition, to }) => `${transition.event || 'always'} ${to.split('.').at(-1)}`)).toEqual(way);
});
