import { describe, expect, it } from 'vitest';
import { MAX_WRITES_AT_ONCE, WriteQueue } from '../../../../../src/services/watchtower/server/write-queue.ts';

/** More writes wait than two transactions take. */
function crowded() {
  const scheduled: (() => void)[] = [];
  const transactions: number[][] = [];
  const queue = new WriteQueue({
    database: {
      transaction(work) {
        transactions.push([]);
        return work();
      },
    },
    schedule: (run) => void scheduled.push(run),
    onFatal: (error) => expect.unreachable(String(error)),
  });
  const numbers = Array.from({ length: 2 * MAX_WRITES_AT_ONCE + 1 }, (_, number) => number);
  for (const number of numbers) void queue.write(() => transactions.at(-1)!.push(number));
  return { queue, scheduled, transactions, numbers };
}

describe("a tower's write queue", () => {
  it('writes a crowd in order, one portion a turn', () => {
    const { scheduled, transactions, numbers } = crowded();
    for (let turn = 1; scheduled.length > 0; turn++) {
      scheduled.shift()!();
      expect(transactions).toHaveLength(turn);
    }
    expect(transactions.map(({ length }) => length)).toEqual([MAX_WRITES_AT_ONCE, MAX_WRITES_AT_ONCE, 1]);
    expect(transactions.flat()).toEqual(numbers);
  });

  it('writes all at a flush', () => {
    const { queue, transactions, numbers } = crowded();
    queue.flush();
    expect(transactions.flat()).toEqual(numbers);
  });
});
