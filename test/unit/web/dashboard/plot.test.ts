import { expect, it } from 'vitest';
import { AREA, plotLayoutOf } from '../../../../src/web/dashboard/views/channel/summary/plot-layout.ts';

const CAPACITY_MSAT = 10_000_000_000n;

/** The journal's first entry has no balances yet. */
function layoutOf(...balancesMsat: bigint[]) {
  const points = [[0n, 0n], ...balancesMsat.map((local) => [local, CAPACITY_MSAT - local])].map(
    ([local, remote], sequence) => ({ sequence, localMsat: `${local}`, inHtlcsMsat: '0', remoteMsat: `${remote}` }),
  );
  return plotLayoutOf({ points, marks: [] }, 0, points.length, 700, 2);
}

it('a payment of 1 sat in a large channel spans most of the plot', () => {
  const { bounds, areas } = layoutOf(5_000_000_000n, 4_999_999_000n);
  expect(bounds.map(({ amountMsat }) => amountMsat)).toEqual([5_000_000_000n, 4_999_999_000n]);
  expect(bounds[1]!.y - bounds[0]!.y).toBeGreaterThan(AREA * 0.7);
  for (const { y } of bounds) expect(areas.at(-1)!.path).toContain(`V${y.toFixed(1)}`);
});

it.each([0n, 7_000n, CAPACITY_MSAT])('a constant balance of %d msat has a single bound', (amountMsat) => {
  const { bounds, areas } = layoutOf(amountMsat);
  expect(bounds).toMatchObject([{ amountMsat }]);
  expect(JSON.stringify(areas)).not.toMatch(/NaN|Infinity/);
});

it('a channel without balances has no bounds', () => expect(layoutOf().bounds).toEqual([]));
