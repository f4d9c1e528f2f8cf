/** Made by a model. No graph or invoice makes a route search exceed its budget, or hides an honest payee from it. */
import { describe, expect, it } from 'vitest';
import { CRAFTED_NETWORKS, idOf, rowsOf, TERMS } from '../../scripts/bench/routing/crafted-networks.ts';
import { addRows } from '../../scripts/bench/routing/graph-rows.ts';
import { VirtualClock } from '../../src/devnet/testing/virtual-clock.ts';
import { ChannelGraph } from '../../src/lightning/routing/graph/channel-graph.ts';
import { MissionControl } from '../../src/lightning/routing/liquidity/mission-control.ts';
import type { NoRoute } from '../../src/lightning/routing/no-route.ts';
import { Router } from '../../src/lightning/routing/router.ts';
import { SearchBudget } from '../../src/lightning/routing/search/search-budget.ts';
import { localChannel, nodeNamed } from '../harness/graph/graph.ts';

/** Both are a tenth of what the benchmark has. A search may end a little past its budget, when a node or path is done. */
const [SIZE, STEPS] = [400, 150_000];

/** We reach the crafted network through Bob. Carol is behind him, and the network seems to lead to her too. */
function routerBeside(name: string, size = SIZE, own = [localChannel(1n, 'bob')]): Router {
  const rows = rowsOf((connect) => {
    connect(nodeNamed('bob'), 'entry');
    connect(nodeNamed('bob'), 'honest', { feeBaseMsat: 100_000, cltvExpiryDelta: 144 });
    connect('honest', 'carol', { feeBaseMsat: 100_000, cltvExpiryDelta: 144, isOneWay: true });
    connect('exit', 'carol', { cltvExpiryDelta: 2_010, isOneWay: true });
    CRAFTED_NETWORKS[name]!.build(connect, size);
  });
  return new Router({
    self: nodeNamed('alice'),
    chainHash: new Uint8Array(32),
    graph: addRows(new ChannelGraph(), rows),
    liquidity: new MissionControl(new VirtualClock(1e12)),
    localChannels: () => own,
  });
}

describe.each(Object.entries(CRAFTED_NETWORKS))('a network with %s', (name, { invoice }) => {
  const router = routerBeside(name);

  it('keeps the search and its diagnosis within the budget', () => {
    const [budget, request] = [new SearchBudget(STEPS), { ...TERMS, payee: idOf('exit'), ...invoice }];
    const result = router.findParts(request, 16, budget);
    if (!result.found) router.diagnose(request, 16, result);
    expect(budget.spent).toBeLessThan(1.3 * STEPS);
  });

  it.each([1, 16])('does not hide an honest payee from a payment in up to %d parts', (maxParts) => {
    const budget = new SearchBudget(STEPS);
    expect(router.findParts({ ...TERMS, payee: idOf('carol') }, maxParts, budget).found).toBe(true);
    expect(budget.spent).toBeLessThan(1.3 * STEPS);
  });

  it('does not hide an honest payee from a payment that needs several parts', () => {
    const small = [1n, 2n, 3n].map((id) => localChannel(id, 'bob', { spendableMsat: 40_000_000n }));
    const result = routerBeside(name, SIZE, small).findParts(
      { ...TERMS, payee: idOf('carol') },
      16,
      new SearchBudget(STEPS),
    );
    expect(result.found).toBe(true);
  });
});

it.each(['a hub with discounts', 'parallel channels with inbound fees'])(
  'the work for %s grows no faster than their number',
  (name) => {
    const stepsFor = (size: number): number => {
      const budget = new SearchBudget(Infinity);
      expect(routerBeside(name, size).findParts({ ...TERMS, payee: idOf('exit') }, 16, budget).found).toBe(true);
      return budget.spent;
    };
    expect(stepsFor(1_000)).toBeLessThan(5 * stepsFor(250));
  },
);

it('crafted discounts slow down only the first search of an MPP plan', () => {
  const small = [1n, 2n, 3n].map((id) => localChannel(id, 'bob', { spendableMsat: 40_000_000n }));
  const [router, budget] = [routerBeside('a hub with discounts', SIZE, small), new SearchBudget(STEPS)];
  expect(router.findParts({ ...TERMS, payee: idOf('carol') }, 16, budget).found).toBe(true);
  expect(budget.spent).toBeLessThan(STEPS / 2);
});

it('a search that has spent its budget says so, and does not claim that there is no route', () => {
  const [router, request] = [routerBeside('a hub with discounts'), { ...TERMS, payee: idOf('exit') }];
  for (const steps of [0, 100, 1_000]) {
    const result = router.findParts(request, 16, new SearchBudget(steps)) as NoRoute;
    expect(result.reason).toBe('search_exhausted');
    expect(router.diagnose(request, 16, result).cause).toContain('more possible paths than one search may examine');
  }
});

it('a diagnosis has only what the failed search has left, and names no cause that it could not check', () => {
  const router = routerBeside('a hub with discounts');
  const request = { ...TERMS, payee: idOf('carol'), maxFeeMsat: 0n };
  const causeWith = (isSpent: boolean): string => {
    const budget = new SearchBudget();
    const result = router.findParts(request, 1, budget) as NoRoute;
    if (isSpent) budget.spend(Infinity);
    return router.diagnose(request, 1, result).cause;
  };
  expect(causeWith(false)).toContain('every route costs more than the fee limit');
  expect(causeWith(true)).toBe('every path that can carry it breaks a limit on fees, time lock or hops');
});

it('a hub with 4,500 small channels can plan a payment that needs a dozen of them', () => {
  const indexes = Array.from({ length: 4_500 }, (_, index) => index);
  const rows = rowsOf((connect) => {
    for (const index of indexes)
      connect(`peer ${index}`, `middle ${index % 20}`, { feeBaseMsat: 1_000 + (index % 97) });
    for (const index of indexes.slice(0, 20)) connect(`middle ${index}`, 'carol');
  });
  const usual = { ...localChannel(1n, 'bob'), spendableMsat: 10_000_000n };
  const own = indexes.map((index) => ({ ...usual, shortChannelId: BigInt(index + 1), peer: idOf(`peer ${index}`) }));
  const router = new Router({
    self: nodeNamed('alice'),
    chainHash: new Uint8Array(32),
    graph: addRows(new ChannelGraph(), rows),
    liquidity: new MissionControl(new VirtualClock(1e12)),
    localChannels: () => own,
  });
  const request = { ...TERMS, amountMsat: 100_000_000n, maxFeeMsat: 1_000_000n, payee: idOf('carol') };
  expect(router.findParts(request, 16).found).toBe(true);
});
