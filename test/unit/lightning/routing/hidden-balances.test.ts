import { describe, expect, it } from 'vitest';
import { edgeOf, fill, ownChannels } from '../../../../scripts/bench/simulate/own-channels.ts';
import { couldArrive } from '../../../../scripts/bench/simulate/true-flow.ts';
import { HiddenBalances } from '../../../../src/devnet/stand-ins/hidden-balances.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { connect, nodeNamed, policy } from '../../../harness/graph/graph.ts';

const CAPACITY = 1_000_000n;
const both = policy({ htlcMaximumMsat: CAPACITY });

/** Two paths lead from Alice to Dave, over Bob and over Carol. Those two share a channel as well. */
function square() {
  const graph = new ChannelGraph();
  connect(graph, 1n, 'alice', 'bob', both, both, CAPACITY);
  connect(graph, 2n, 'alice', 'carol', both, both, CAPACITY);
  connect(graph, 3n, 'bob', 'dave', both, both, CAPACITY);
  connect(graph, 4n, 'carol', 'dave', both, both, CAPACITY);
  connect(graph, 5n, 'bob', 'carol', both, both, CAPACITY);
  const balances = new HiddenBalances(graph, 'seed', 'uniform', {});
  // Each node has all its money on its own side, so it flows in one direction.
  fill(balances, nodeNamed('dave'));
  fill(balances, nodeNamed('alice'));
  return { graph, balances };
}

describe('hidden balances', () => {
  it.each(['uniform', 'probed', 'even'] as const)(
    'follow from the seed, and sum to the capacity: %s',
    (distribution) => {
      const { graph } = square();
      const edges = Array.from({ length: 10 }, (_, edge) => edge);
      const [a, b] = [0, 1].map(() => new HiddenBalances(graph, 'seed', distribution, {}));
      expect(edges.map((edge) => a!.at(edge))).toEqual(
        edges
          .toReversed()
          .map((edge) => b!.at(edge))
          .toReversed(),
      );
      for (const edge of edges) expect(a!.at(edge) + a!.at(edge ^ 1)).toBe(CAPACITY);
    },
  );

  it('have the stated distributions', () => {
    const graph = new ChannelGraph();
    for (let id = 1n; id <= 4_000n; id++) connect(graph, id, 'alice', 'bob', both, both, CAPACITY);
    const nearlyEmpty = (distribution: 'uniform' | 'probed' | 'even') => {
      const balances = new HiddenBalances(graph, 'seed', distribution, {});
      return (
        Array.from({ length: 4_000 }, (_, c) => balances.at(2 * c)).filter((msat) => msat < CAPACITY / 10n).length /
        4_000
      );
    };
    expect(nearlyEmpty('even')).toBe(0);
    expect(nearlyEmpty('uniform')).toBeCloseTo(0.1, 1.5);
    // This is the integral of the density from 0 to 0.1.
    expect(nearlyEmpty('probed')).toBeCloseTo(0.05 + 128 * (0.5 ** 9 - 0.4 ** 9), 1.5);
  });

  it('move when an HTLC is fulfilled, and not before', () => {
    const { balances } = square();
    const edge = edgeOf(balances, 1n, nodeNamed('alice'));
    const spendable = () =>
      ownChannels(balances, nodeNamed('alice')).reduce((sum, { spendableMsat }) => sum + spendableMsat, 0n);
    expect([balances.offer(edge, 600_000n), balances.offer(edge, 600_000n)]).toEqual([true, false]);
    expect([spendable(), balances.at(edge ^ 1)]).toEqual([1_400_000n, 0n]);
    balances.resolve(edge, 600_000n, false);
    expect(spendable()).toBe(2_000_000n);
    balances.offer(edge, 600_000n);
    balances.resolve(edge, 600_000n, true);
    expect([balances.offer(edge ^ 1, 600_000n), balances.offer(edge ^ 1, 1n)]).toEqual([true, false]);
  });

  it('tell what could arrive: over all paths together, and no more', () => {
    const { balances } = square();
    const could = (amountMsat: bigint, maxParts = 10) =>
      couldArrive(balances, nodeNamed('alice'), nodeNamed('dave'), amountMsat, maxParts);
    expect(could(1n)).toBe(false);
    fill(balances, nodeNamed('bob'));
    fill(balances, nodeNamed('alice'));
    expect(could(CAPACITY)).toBe(true);
    expect(could(CAPACITY + 1n)).toBe(false);
    fill(balances, nodeNamed('carol'));
    fill(balances, nodeNamed('alice'));
    expect(could(2n * CAPACITY)).toBe(true);
    expect(could(2n * CAPACITY + 1n)).toBe(false);
    expect(could(2n * CAPACITY, 1)).toBe(true);
  });
});
