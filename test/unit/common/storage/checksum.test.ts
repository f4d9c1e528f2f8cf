import { expect, it } from 'vitest';
import { ColumnsChecksum, crcOf, verified } from '../../../../src/common/storage/checksum.ts';
import { onDamagedRow } from '../../../../src/common/storage/damaged-rows.ts';
import { fake } from '../../../harness/fakes.ts';

const database = fake({});
const BYTES = new TextEncoder().encode('{"amountMsat":{"$n":"90000000"}}');
const flipped = (bytes: Uint8Array, bit: number) => bytes.with(bit >> 3, bytes[bit >> 3]! ^ (1 << (bit & 7)));

it('corrects and reports each single flipped bit, also in the checksum', () => {
  const reports: boolean[] = [];
  const stop = onDamagedRow(database, ({ isCorrected }) => reports.push(isCorrected));
  const checksum = crcOf(BYTES);
  expect(verified(database, ['t'], BYTES, checksum)).toBe(BYTES);
  for (let bit = 0; bit < 8 * BYTES.length; bit++)
    expect(verified(database, ['t'], flipped(BYTES, bit), checksum)).toEqual(BYTES);
  for (let bit = 0; bit < 32; bit++) expect(verified(database, ['t'], BYTES, checksum ^ (1 << bit))).toEqual(BYTES);
  stop();
  expect(reports).toEqual(Array(8 * BYTES.length + 32).fill(true));
});

it('refuses two flipped bits, and accepts a row that has no checksum yet', () => {
  for (let bit = 1; bit < 8 * BYTES.length; bit++)
    expect(() => verified(database, ['t'], flipped(flipped(BYTES, 0), bit), crcOf(BYTES))).toThrow('checksum');
  expect(verified(database, ['t'], BYTES, null)).toBe(BYTES);
});

it('corrects the sign bit of an integer at its stored width, and never changes its layout', () => {
  const columns = new ColumnsChecksum(['height', 'amount_msat', 'hash']);
  const row = { height: 100, amount_msat: 90_000_000n, hash: Uint8Array.of(1, 2, 3) };
  const checksum = columns.of(row);
  expect(checksum).toBe(crcOf(Buffer.from(['0000000000000064', '00000000055d4a80', '010203'].join(''), 'hex')));
  for (const damage of [{ height: 100 - 128 }, { amount_msat: 90_000_000n - 2n ** 31n }])
    expect(columns.verified(database, ['t'], { ...row, ...damage, checksum })).toEqual({ ...row, checksum });
});
