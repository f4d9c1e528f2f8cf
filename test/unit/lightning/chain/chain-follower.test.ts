import { describe, expect, it, vi } from 'vitest';
import type { ChainEvent } from '../../../../src/bitcoin/chain/chain.ts';
import { TurnDiscardedError } from '../../../../src/common/runtime/dispatcher.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { ChainFollower } from '../../../../src/lightning/chain/chain-follower.ts';
import { drained, fake } from '../../../harness/chain/fakes.ts';

const blockAt = (height: number, isBuried = true, transactions: object[] = []): ChainEvent =>
  fake({ type: 'blockConnected', block: { height, transactions }, isBuried });

async function following(light?: object) {
  const clock = new VirtualClock();
  const backend = {
    give: async (_event: ChainEvent) => {},
    fail: (_error: Error) => {},
    caughtUp: () => {},
    stop: vi.fn(),
  };
  const chain = {
    light,
    tip: vi.fn(async () => ({ height: 1 })),
    follow(_from: unknown, give: typeof backend.give, fail: typeof backend.fail, caughtUp: () => void) {
      return Object.assign(backend, { give, fail, caughtUp }).stop;
    },
  };
  const feed = { missed: { all: () => [] }, isIdle: true, startAt: () => {}, prepare: () => true, handle: vi.fn() };
  const inTurn = vi.fn(async (work: () => void, _options?: object) => work());
  const follower = new ChainFollower(fake({ chain, startChain: chain, clock, dispatcher: { inTurn }, feed }));
  const heard: string[] = [];
  const note = (name: string) => (block?: { height?: number }) =>
    void heard.push(`${name} ${block?.height ?? ''}`.trim());
  const started = follower.start(
    fake({
      onBlock: note('block'),
      onBlockSkipped: note('skipped'),
      onBlockGone: note('gone'),
      onCurrent: note('current'),
      onCaughtUp: note('caught up'),
      onEnd: note('end'),
    }),
  );
  await drained();
  inTurn.mockClear();
  return { follower, started, backend, chain, clock, feed, inTurn, heard };
}

describe('following the chain', () => {
  it('gives each block of a full node an urgent turn of its own, also an empty one', async () => {
    const { backend, heard, inTurn } = await following();
    await backend.give(blockAt(2));
    await backend.give(fake({ type: 'blockDisconnected', block: { height: 2 } }));
    expect(heard).toEqual(['block 2', 'gone 2']);
    expect(inTurn.mock.calls.map(([, options]) => options)).toEqual([{ isUrgent: true }, { isUrgent: true }]);
  });

  it.each([
    ['the tip', blockAt(4, false)],
    ['a block with transactions', blockAt(4, true, [{}])],
  ])('takes the blocks that a light node skipped in one turn, before %s', async (_name, last) => {
    const { backend, heard, inTurn, feed } = await following({});
    for (const event of [blockAt(2), blockAt(3), last]) await backend.give(event);
    expect([heard, inTurn.mock.calls.length, feed.handle.mock.calls.length]).toEqual([
      ['skipped 2', 'skipped 3', 'block 4'],
      2,
      3,
    ]);
  });

  it('lets 200 skipped blocks share a turn, and none while a deadline may pass', async () => {
    const { backend, heard, feed } = await following({});
    for (let height = 1; height < 200; height++) await backend.give(blockAt(height));
    expect(heard).toEqual([]);
    await backend.give(blockAt(200));
    expect(heard).toHaveLength(200);
    feed.isIdle = false;
    await backend.give(blockAt(201));
    expect(heard).toHaveLength(201);
  });

  it('becomes current once after each run of blocks', async () => {
    const { follower, started, backend, heard } = await following();
    expect(follower.isCurrent).toBe(false);
    backend.caughtUp();
    backend.caughtUp();
    await started;
    expect(follower.isCurrent).toBe(true);
    await backend.give(blockAt(2));
    expect(follower.isCurrent).toBe(false);
    backend.caughtUp();
    expect(heard).toEqual(['caught up', 'current', 'caught up', 'block 2', 'caught up', 'current']);
  });

  it.each([
    ['a discarded turn ten times', new TurnDiscardedError('fault'), 10],
    ['any other failure once', new Error('fault'), 1],
  ])('tries %s', async (_name, error, attempts) => {
    const { backend, inTurn, heard } = await following();
    for (let each = 0; each < 11; each++) inTurn.mockRejectedValueOnce(error);
    await expect(backend.give(blockAt(2))).rejects.toBe(error);
    expect([inTurn.mock.calls.length, heard]).toEqual([attempts, []]);
  });

  it('reports its end, and ends with the node', async () => {
    const { follower, started, backend, heard } = await following();
    backend.fail(new Error('pruned'));
    await expect(started).rejects.toThrow('pruned');
    follower.stop();
    expect([heard, backend.stop.mock.calls.length]).toEqual([['end'], 1]);
  });

  it('does not begin if the node stops while it starts', async () => {
    const { follower, chain } = await following();
    const follow = vi.spyOn(chain, 'follow');
    void follower.start(fake({}));
    follower.stop();
    await drained();
    expect(follow).not.toHaveBeenCalled();
  });

  it('asks a backend that hangs for its tip once, and waits a second', async () => {
    const { follower, chain, clock } = await following();
    chain.tip.mockClear().mockReturnValue(new Promise(() => {}));
    const answers: unknown[] = [];
    for (const _ of [1, 2]) void follower.tip().then((tip) => answers.push(tip));
    clock.advance(1_000);
    await drained();
    expect([answers, chain.tip.mock.calls.length]).toEqual([[undefined, undefined], 1]);
  });
});
