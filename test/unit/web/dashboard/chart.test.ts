/** Which states of a chart the dashboard lights, for real charts and real values of their machines. */
import { describe, expect, it } from 'vitest';
import type { StateValue } from '../../../../src/api/fields.ts';
import { contract } from '../../../../src/features/all/contract.ts';
import { activeStates, activeWords } from '../../../../src/web/dashboard/ui/chart/active.ts';
import { gapWords } from '../../../../src/web/dashboard/ui/chart/lit.ts';
import { litAsNext, nextTransitions } from '../../../../src/web/dashboard/ui/chart/next.ts';
import { channelRoutes, idsOn } from '../../../../src/web/dashboard/ui/chart/routes.ts';
import { extentText } from '../../../../src/web/dashboard/views/channel/shown.ts';
import { chartOf } from '../../../../src/web/statechart/charts.ts';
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
    expect(activeWords('channel', value)).toContain("Peer's commitment › Peer must revoke › We signed last");
    expect(activeWords('htlc', 'SENT_ADD_HTLC')).toBe('We offered');
    expect(activeWords('channel.lifecycle', { closing: { remote: 'current' } })).toBe(
      "Closing on chain › By the peer › Peer's force close",
    );
  });
});

it('the chart of an HTLC is lit by the name of its state', async () => {
  const { states } = await chartOf('htlc');
  const active = activeStates(states, 'RCVD_ADD_REVOCATION');
  expect(states.filter(({ id, path }) => path.length > 0 && active.has(id)).map(({ label }) => label)).toEqual([
    'RCVD_ADD_REVOCATION',
  ]);
});

it.each(channelRoutes)('the path $title names only what the chart has', async (route) => {
  const tree = await treeOf('channel');
  const ids = idsOn(tree, route);
  const names = tree.transitions
    .filter(({ id }) => ids.has(id))
    .flatMap(({ event, guard }) => [event || 'always', guard]);
  expect(route.states.filter((id) => !ids.has(id))).toEqual([]);
  expect(route.by.filter((name) => !names.includes(name))).toEqual([]);
});

it('what applies everywhere can come next, unless the state takes the event itself', async () => {
  const tree = await treeOf('channel');
  const mayFail = (state: string): boolean =>
    nextTransitions(tree, [{ id: `channel.lifecycle.${state}` }]).has('channel.lifecycle:fail:0');
  expect(['normal', 'opening.idle', 'closed'].map(mayFail)).toEqual([true, false, false]);
});

it.each([
  ['normal', 'online', ['shutdown', 'revoke_and_ack', 'revocationSent', 'hasUpdatesToReceive', 'quiesce', 'stfu']],
  ['shuttingDown.sent', 'online', ['shutdown', 'revoke_and_ack', 'revocationSent', 'hasUpdatesToReceive']],
  ['normal', 'offline', []],
  ['failed', 'refusing', []],
])('the other regions decide what can come next while a channel is %s and %s', async (life, link, expected) => {
  const tree = await treeOf('channel');
  const paths = [
    `lifecycle.${life}`,
    `connection.${link}`,
    'remoteCommitment.awaitingRevocation.signedLast',
    'localCommitment.current',
    'quiescence.active',
    'funding.single',
  ];
  const next = nextTransitions(
    tree,
    paths.map((path) => ({ id: `channel.${path}` })),
  );
  const withPeer = tree.transitions.filter(({ id }) => next.has(id) && /Commitment|quiescence|:shutdown/.test(id));
  expect(withPeer.map(({ event, guard }) => event || guard)).toEqual(expected);
});

it('a transition with a condition is not lit as next where the data of the machine are not known', async () => {
  const tree = await treeOf('channel');
  const next = nextTransitions(tree, [{ id: 'channel.announcement.shallow' }]);
  const zeroConf = 'channel.announcement.shallow:always:0';
  const litWith = (ruledOut?: string[]): boolean => litAsNext(tree, next, ruledOut).has(zeroConf);
  expect([litWith(), litWith([]), litWith([zeroConf])]).toEqual([false, true, false]);
});

it('says which paths lack their first steps, and counts no dropped entries', () => {
  const hop = (from: string) => ({ id: '', from: `channel.${from}`, to: `channel.${from}`, sequence: 1, cause: '' });
  const [whole, open] = [[hop('lifecycle.opening.idle')], new Set(['channel.lifecycle.normal'])];
  expect(gapWords([...whole, hop('funding.single')], open)).toBeUndefined();
  expect(gapWords([], open)).toMatch(/^The path begins later: .* too many/);
  expect(gapWords([...whole, hop('funding.pending')], open)).toMatch(/^The path of the splice begins later/);
  expect([extentText(0, 0), extentText(3_000, 3_999)]).toEqual([
    '1 entry in the journal',
    '1000 entries in the journal; 3000 earlier ones were dropped',
  ]);
});
