import { describe, expect, it, vi } from 'vitest';
import { StorageError } from '../../../../src/common/storage/database.ts';
import { WriteBehind } from '../../../../src/common/storage/write-behind.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { fake } from '../../../harness/chain/fakes.ts';

function writing(maxWrites = 5_000) {
  const clock = new VirtualClock();
  const written: unknown[] = [];
  const database = {
    transaction: vi.fn((work: () => void) => work()),
    run: (_sql: string, value: unknown) => written.push(value),
  };
  const heard = { onError: vi.fn(), onFlushed: vi.fn() };
  const writes = new WriteBehind(fake({ database, clock, delayMs: 1_000, maxWrites, ...heard }));
  const put = (...keys: number[]) => keys.forEach((key) => writes.put(`${key}`, undefined, '', key));
  const fail = (error: Error) =>
    database.transaction.mockImplementationOnce(() => {
      throw error;
    });
  return { writes, put, fail, clock, written, database, heard };
}
const THOUSAND = [...Array(1_000).keys()];
const FULL = new StorageError('storage_full', 'full');

describe('delayed writes', () => {
  it('run together a second after the first, each row once and in the order of its last write', () => {
    const { writes, put, clock, written, database, heard } = writing();
    put(1, 2);
    clock.advance(999);
    put(1);
    expect([written, writes.isEmpty]).toEqual([[], false]);
    clock.advance(1);
    writes.flush();
    expect([written, writes.isEmpty, database.transaction.mock.calls.length, heard.onFlushed.mock.calls]).toEqual([
      [2, 1],
      true,
      1,
      [[]],
    ]);
  });

  it('are full at their limit', () => {
    const { writes, put } = writing(2);
    expect([1, 1, 2].map((key) => (put(key), writes.isFull))).toEqual([false, false, true]);
  });

  it('run without the delay when 1,000 wait, unless the disk has just refused', () => {
    const { writes, put, fail, clock, written, heard } = writing();
    const burst = () => (put(...THOUSAND), clock.advance(0), written.splice(0).length);
    expect([burst(), clock.pending]).toEqual([1_000, 0]);
    put(0);
    fail(FULL);
    writes.flush();
    expect([heard.onError.mock.calls, clock.pending, burst()]).toEqual([[[FULL]], 1, 0]);
    clock.advance(1_000);
    expect([written.splice(0).length, burst()]).toEqual([1_000, 1_000]);
  });

  it.each([
    [false, [1]],
    [true, []],
  ])('are tried a last time at a stop (refused: %s)', (isRefused, expected) => {
    const { writes, put, fail, clock, written } = writing();
    put(1);
    if (isRefused) fail(FULL);
    writes.stop();
    expect([written, clock.pending]).toEqual([expected, 0]);
  });

  it('do not take a fault for a refusal of the disk', () => {
    const { writes, put, fail } = writing();
    put(1);
    fail(new Error('a fault'));
    expect(() => writes.flush()).toThrow('a fault');
  });
});
