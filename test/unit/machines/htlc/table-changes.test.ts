import { expect, it } from 'vitest';
import { HtlcTable } from '../../../../machines/htlc/htlc-table.ts';
import { fake, filled } from '../../../harness/fakes.ts';

function tableOf(...htlcs: [string, bigint][]): HtlcTable {
  const table = new HtlcTable();
  for (const [direction, id] of htlcs)
    table.add(fake({ direction, id, amountMsat: direction === 'offered' ? 5n : 70n }));
  return table;
}

function crossSign(table: HtlcTable): void {
  for (let round = 0; round < 2; round++)
    for (const step of ['commitSent', 'revocationReceived', 'commitReceived', 'revocationSent'] as const)
      table.dance(step);
}

it('reports each changed HTLC once, from its stored row to its present one', () => {
  const table = tableOf(['offered', 0n]);
  table.dance('commitSent');
  expect(table.takeChanges()).toMatchObject([
    { key: 'offered:0', before: undefined, after: { state: 'SENT_ADD_COMMIT' } },
  ]);
  expect(table.takeChanges()).toEqual([]);
  crossSign(table);
  expect(table.takeChanges()).toMatchObject([
    { before: { state: 'SENT_ADD_COMMIT' }, after: { state: 'SENT_ADD_ACK_REVOCATION' } },
  ]);
});

it('lists HTLCs by id, and forgets the unsigned ones with the connection', () => {
  const table = tableOf(['offered', 2n], ['offered', 0n], ['offered', 1n]);
  expect(table.disconnect().map(({ details }) => details.id)).toEqual([0n, 1n, 2n]);
  expect([table.size, table.hasUnsigned, [...table.rows()]]).toEqual([0, false, []]);
});

it('counts what fulfilled HTLCs have brought and cost, and no failed one', () => {
  const table = tableOf(['offered', 0n], ['received', 0n], ['received', 1n]);
  const tally = table.tally(6n);
  crossSign(table);
  for (const direction of ['offered', 'received'] as const)
    table.remove(direction, 0n, { kind: 'fulfilled', paymentPreimage: filled(1) });
  table.remove('received', 1n, { kind: 'failed', reason: filled(0) });
  crossSign(table);
  expect(table.releaseSettled()).toHaveLength(3);
  expect([table.settledMsat, table.size, [...tally.sums()]]).toEqual([65n, 0, []]);
});

it('keeps one tally for each dust limit', () => {
  const table = tableOf(['offered', 0n]);
  expect([5n, 6n].map((limitMsat) => [...table.tally(limitMsat).sums()][0]?.dustCount)).toEqual([0, 1]);
  expect(table.tally(5n)).toBe(table.tally(5n));
});
