import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { HtlcTable } from '../../../../machines/htlc/htlc-table.ts';
import type { HtlcDetails, HtlcRemoval } from '../../../../machines/htlc/htlc.machine.ts';

const bytes = Uint8Array.of(1);
const details: HtlcDetails = {
  direction: 'offered',
  id: 0n,
  amountMsat: 5n,
  paymentHash: bytes,
  cltvExpiry: 1,
  onionRoutingPacket: bytes,
};
const failed: HtlcRemoval = { kind: 'failed', reason: bytes };
const fulfilled: HtlcRemoval = { kind: 'fulfilled', paymentPreimage: bytes };

it('keeps the sums of each state equal to its HTLCs, to the msat', async () => {
  const DUST_MSAT = 4n;
  const direction = fc.constantFrom('offered', 'received');
  const step = fc.oneof(
    fc.tuple(direction, fc.bigInt(1n, 8n)).map(
      ([direction, amountMsat]) =>
        (table: HtlcTable, id: number) =>
          table.add({ ...details, direction, amountMsat, id: BigInt(id) }),
    ),
    fc.constantFrom(failed, fulfilled).map((removal) => (table: HtlcTable) => {
      for (const row of table.rows()) table.remove(row.details.direction, row.details.id, removal);
    }),
    {
      weight: 5,
      arbitrary: fc
        .constantFrom('commitSent', 'revocationReceived', 'commitReceived', 'revocationSent')
        .map((type) => (table: HtlcTable) => table.dance(type)),
    },
    fc.constantFrom('disconnect', 'releaseSettled').map((method) => (table: HtlcTable) => table[method]()),
  );
  await fc.assert(
    fc.property(fc.array(step, { minLength: 100, maxLength: 200 }), (steps) => {
      const table = new HtlcTable();
      const tally = table.tally(DUST_MSAT);
      for (const [id, take] of steps.entries()) take(table, id);
      expect([...tally.sums()].reduce((sum, { count }) => sum + count, 0)).toBe(table.size);
      for (const sums of tally.sums()) {
        const rows = table.inState(sums.state);
        const dust = rows.filter((row) => row.details.amountMsat < DUST_MSAT);
        const sumOf = (some: typeof rows): bigint => some.reduce((sum, row) => sum + row.details.amountMsat, 0n);
        expect(sums).toMatchObject({
          amountMsat: sumOf(rows),
          fulfilledMsat: sumOf(rows.filter(({ removal }) => removal === fulfilled)),
          dustCount: dust.length,
          dustMsat: sumOf(dust),
        });
      }
    }),
  );
});
