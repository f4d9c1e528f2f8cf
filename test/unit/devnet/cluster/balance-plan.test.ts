import { expect, it } from 'vitest';
import { planOnBalances } from '../../../../src/devnet/cluster/run.ts';
import type { NodeSnapshot } from '../../../../src/devnet/cluster/snapshot.ts';
import { HashSeeded } from '../../../../src/devnet/testing/seeded.ts';

type Side = readonly [peer: number, spendableMsat: bigint, announced?: boolean];

const plan = (count: number, ...nodes: readonly (readonly Side[])[]) =>
  planOnBalances(
    nodes.map((sides, index) => ({
      id: `${index}`,
      channels: sides.map(([peer, spendableMsat, announced = true]) => ({
        nodeId: `${peer}`,
        spendableMsat,
        announced,
      })),
    })) as unknown as NodeSnapshot[],
    count,
    new HashSeeded('test'),
  );
const FULL = 900_000_000n;

it('pays only the way that one-sided channels can carry, and never more than the emptiest holds', () => {
  const payments = plan(
    50,
    [[1, FULL]],
    [
      [0, 0n],
      [2, 20_000_000n],
    ],
    [[1, 0n]],
    [],
  );
  expect(new Set(payments.map(({ from, to }) => `${from}${to}`))).toEqual(new Set(['01', '12', '02']));
  const total = payments.reduce((sum, { amountMsat, maxFeeMsat = 0n }) => sum + amountMsat + maxFeeMsat, 0n);
  expect(total).toBeLessThanOrEqual(20_000_000n);
});

it('takes a private channel first or last, and last by invoice only', () => {
  const payments = plan(90, [[1, FULL]], [[2, FULL, false]], [[3, FULL]], []);
  const kinds = new Set(payments.map(({ from, to, kind }) => `${from}${to} ${kind}`));
  expect([...kinds].filter((each) => /^0[23]/.test(each))).toEqual(['02 invoice']);
  expect(kinds).toContain('13 keysend');
});

it('plans nothing without channels', () => expect(plan(5, [], [])).toEqual([]));
