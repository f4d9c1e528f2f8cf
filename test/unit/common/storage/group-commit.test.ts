import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { GroupCommit, type Entry } from '../../../../src/common/storage/group-commit.ts';

/** Makes a commit that is told all the time that more entries are about to come. */
function expectingMore() {
  const sizes: number[] = [];
  const next = { come: (): void => {}, fail: (): void => {} };
  const commits = new GroupCommit({
    write: (entries) => void sizes.push(entries.length),
    sync: async () => {},
    schedule: setImmediate,
    enough: 32,
    coming: () => new Promise<void>((come, fail) => Object.assign(next, { come, fail })),
  });
  async function add(count: number): Promise<void> {
    for (let added = 0; added < count; added++) commits.add({ written() {}, failed() {} });
    await nextTurn();
  }
  return { commits, sizes, next, add };
}

it.each(['come', 'fail'] as const)('a small group waits once for entries that are near, which %s', async (outcome) => {
  const { commits, sizes, next, add } = expectingMore();
  await add(2);
  await add(3);
  expect(sizes).toEqual([]);
  next[outcome]();
  await commits.idle();
  expect(sizes).toEqual([5]);
});

it('a group that has grown large waits no longer', async () => {
  const { sizes, add } = expectingMore();
  await add(2);
  await add(30);
  await add(32);
  expect(sizes).toEqual([32, 32]);
});

it('writes a crowd in order, one portion a turn, and all the rest at a flush', async () => {
  const scheduled: (() => void)[] = [];
  const transactions: number[][] = [];
  const commits = new GroupCommit<Entry & { number: number }>({
    write: (entries) => void transactions.push(entries.map(({ number }) => number)),
    schedule: (run) => void scheduled.push(run),
    most: 2,
  });
  for (let number = 0; number < 7; number++) commits.add({ number, written() {}, failed() {} });
  for (const turns of [1, 2]) {
    scheduled.shift()!();
    await nextTurn();
    expect(transactions).toHaveLength(turns);
  }
  commits.flush();
  expect(transactions).toEqual([[0, 1], [2, 3], [4, 5], [6]]);
});
