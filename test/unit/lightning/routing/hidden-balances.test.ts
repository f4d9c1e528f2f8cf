import { describe, expect, it } from 'vitest';
import { HiddenBalances, type HopLoad } from '../../../../scripts/bench/simulate/hidden-balances.ts';
import { couldArrive } from '../../../../scripts/bench/simulate/true-flow.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { connect, nodeNamed, policy } from '../../../harness/graph/graph.ts';

const CAPACITY = 1_000_000n;
const both = policy({ htlcMaximumMsat: CAPACITY });

const hop = (from: string, to: string, shortChannelId: bigint, amountMsat: bigint): HopLoad => ({
  from: nodeNamed(from),
  to: nodeNamed(to),
  shortChannelId,
  amountMsat,
});

/** Two paths lead from Alice to Dave, over Bob and over Carol. Those two share a channel as well. */
function square() {
  const graph = new ChannelGraph();
  connect(graph, 1n, 'alice', 'bob', both, both, CAPACITY);
  connect(graph, 2n, 'alice', 'carol', both, both, CAPACITY);
  connect(graph, 3n, 'bob', 'dave', both, both, CAPACITY);
  connect(graph, 4n, 'carol', 'dave', both, both, CAPACITY);
  connect(graph, 5n, 'bob', 'carol', both, both, CAPACITY);
  const balances = HiddenBalances.draw(graph, 'uniform');
  // Each node has all its money on its own side, so it flows in one direction.
  balances.fill(nodeNamed('dave'));
  balances.fill(nodeNamed('alice'));
  return { graph, balances };
}

describe('hidden balances', () => {
  it('are the same whenever they are drawn, and come to the capacity on both sides together', () => {
    const { graph } = square();
    for (const distribution of ['uniform', 'probed'] as const) {
      const { balances } = HiddenBalances.draw(graph, distribution);
      expect(HiddenBalances.draw(graph, distribution).balances).toEqual(balances);
      for (let edge = 0; edge < balances.length; edge += 2)
        expect(balances[edge]! + balances[edge + 1]!).toBe(Number(CAPACITY));
    }
  });

  it('move when what is held is settled, and not before', () => {
    const { balances } = square();
    const route = [hop('alice', 'bob', 1n, 600_000n)];
    const spendable = () =>
      balances.localChannels(nodeNamed('alice')).reduce((sum, { spendableMsat }) => sum + spendableMsat, 0n);
    expect(balances.hold(route)).toBeUndefined();
    expect(balances.hold(route)).toBe(0);
    expect(spendable()).toBe(1_400_000n);
    balances.release();
    expect(spendable()).toBe(2_000_000n);
    balances.hold(route);
    balances.settle();
    expect(balances.hold([hop('bob', 'alice', 1n, 600_000n)])).toBeUndefined();
    expect(balances.hold([hop('bob', 'alice', 1n, 1n)])).toBe(0);
  });

  it('tell what could arrive: over all paths together, and no more', () => {
    const { balances } = square();
    const could = (amountMsat: bigint, maxParts = 10) =>
      couldArrive(balances, nodeNamed('alice'), nodeNamed('dave'), amountMsat, maxParts);
    expect(could(1n)).toBe(false);
    balances.fill(nodeNamed('bob'));
    balances.fill(nodeNamed('alice'));
    expect(could(CAPACITY)).toBe(true);
    expect(could(CAPACITY + 1n)).toBe(false);
    balances.fill(nodeNamed('carol'));
    balances.fill(nodeNamed('alice'));
    expect(could(2n * CAPACITY)).toBe(true);
    expect(could(2n * CAPACITY + 1n)).toBe(false);
    expect(could(2n * CAPACITY, 1)).toBe(true);
  });
});
