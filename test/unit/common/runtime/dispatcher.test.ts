import { describe, expect, it } from 'vitest';
import { RunnelError } from '../../../../protocols/errors.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { CHANNELS_PER_TURN, Dispatcher, TurnDiscardedError } from '../../../../src/common/runtime/dispatcher.ts';
import type { TurnEvent, Turn } from '../../../../src/common/runtime/turn.ts';
import { UndoneWriteError } from '../../../../src/common/storage/errors.ts';

const event = (channelIndex: number): TurnEvent => ({ to: 'channel', channelIndex, event: { type: 'connected' } });

/** A dispatcher whose turns run when the test says so, over participants that note what they see. */
function setUp(onChannel: (channelIndex: number, turn: Turn) => void = () => {}) {
  const log: string[] = [];
  const database = openDatabase({ path: ':memory:' });
  database.migrate('test', [{ name: 'rows', sql: 'CREATE TABLE rows (id INTEGER PRIMARY KEY) STRICT;' }]);
  let handled: number[] = [];
  let run = (): void => {};
  const dispatcher = new Dispatcher({ database, schedule: (drain) => void (run = drain) });
  dispatcher.start({
    channels: {
      handle({ channelIndex }, turn) {
        handled.push(channelIndex);
        log.push(`handle ${channelIndex}`);
        turn.afterCommit(() => log.push(`release ${channelIndex}`));
        onChannel(channelIndex, turn);
      },
      persist() {
        for (const id of handled) database.run('INSERT INTO rows (id) VALUES (?)', id);
        log.push('persist');
      },
      committed() {
        handled = [];
        log.push('committed');
      },
      reset() {
        handled = [];
        log.push('reset');
      },
    },
    payments: { handle() {}, persist() {}, reset() {} },
    onDiscarded: () => log.push('discarded'),
    onReleaseFailed: (error) => log.push(`failed: ${(error as Error).message}`),
  });
  const rows = (): number[] => database.all<{ id: number }>('SELECT id FROM rows ORDER BY id').map(({ id }) => id);
  return { dispatcher, log, rows, turn: () => run() };
}

describe('a turn', () => {
  it('takes all that waits, writes once, and only then lets anything leave', () => {
    const { dispatcher, log, rows, turn } = setUp();
    dispatcher.submit(event(1));
    dispatcher.submit(event(2));
    expect(log).toEqual([]);
    turn();
    expect(log).toEqual(['handle 1', 'handle 2', 'persist', 'committed', 'release 1', 'release 2']);
    expect(rows()).toEqual([1, 2]);
  });

  it('handles the events that it raises in the same turn', () => {
    const { dispatcher, rows, turn, log } = setUp((channelIndex, now) => {
      if (channelIndex < 3) now.dispatch(event(channelIndex + 1));
    });
    dispatcher.submit(event(1));
    turn();
    expect(rows()).toEqual([1, 2, 3]);
    expect(log.filter((line) => line === 'persist')).toHaveLength(1);
  });

  it('is discarded whole when an actor throws: nothing is written, nothing leaves, who asked is told', async () => {
    const { dispatcher, log, rows, turn } = setUp((channelIndex) => {
      if (channelIndex === 2) throw new Error('a machine threw');
    });
    const asked = dispatcher.inTurn(() => 'done');
    dispatcher.submit(event(1));
    dispatcher.submit(event(2));
    turn();
    await expect(asked).rejects.toBeInstanceOf(TurnDiscardedError);
    expect(rows()).toEqual([]);
    expect(log).toEqual(['handle 1', 'handle 2', 'reset', 'discarded']);
  });

  it('that is discarded takes nothing from others: what they heard comes again, in its order, and what came later after it', async () => {
    const heard: number[] = [];
    let faults = 0;
    const { dispatcher, log, rows, turn } = setUp((channelIndex) => {
      heard.push(channelIndex);
      if (channelIndex === 2 && faults++ < 1) throw new Error('a machine threw, and is frozen from now on');
    });
    const asked = dispatcher.inTurn((now) => now.dispatch(event(9)));
    for (const index of [1, 2, 3]) dispatcher.submit(event(index));
    turn();
    await expect(asked).rejects.toBeInstanceOf(TurnDiscardedError);
    dispatcher.submit(event(4));
    heard.length = 0;
    turn();
    expect(heard).toEqual([1, 2, 3, 4]);
    expect(rows()).toEqual([1, 2, 3, 4]);
    expect(log.filter((line) => line === 'persist')).toHaveLength(4);
  });

  it('is retried only a limited number of times', () => {
    const { dispatcher, log, rows, turn } = setUp((channelIndex) => {
      if (channelIndex === 2) throw new Error('a machine threw');
    });
    for (const index of [1, 2, 3]) dispatcher.submit(event(index));
    for (let i = 0; i < 5; i++) turn();
    expect(rows()).toEqual([1, 3]);
    expect(log.filter((line) => line === 'discarded')).toHaveLength(2);
  });

  it('is discarded whole when the write fails', () => {
    const { dispatcher, log, rows, turn } = setUp();
    dispatcher.submit(event(1));
    turn();
    log.length = 0;
    // The same id again breaks the primary key.
    dispatcher.submit(event(2));
    dispatcher.submit(event(1));
    turn();
    expect(rows()).toEqual([1]);
    expect(log).not.toContain('release 2');
    expect(log.slice(-2)).toEqual(['reset', 'discarded']);
  });

  it('answers a request with its result once it is on disk, and with its refusal', async () => {
    const { dispatcher, rows, turn } = setUp();
    const given = dispatcher.inTurn((now) => {
      now.dispatch(event(7));
      return 'result';
    });
    const refused = dispatcher.inTurn(() => {
      throw new RunnelError('refused', 'not now');
    });
    turn();
    await expect(given).resolves.toBe('result');
    await expect(refused).rejects.toMatchObject({ code: 'refused' });
    expect(rows()).toEqual([7]);
  });

  it('lets everything else leave when one thing fails to', () => {
    const { dispatcher, log, turn } = setUp((channelIndex, now) => {
      if (channelIndex !== 1) return;
      now.afterCommit(() => {
        throw new Error('broken');
      });
    });
    dispatcher.submit(event(1));
    dispatcher.submit(event(2));
    turn();
    expect(log.slice(-3)).toEqual(['release 1', 'failed: broken', 'release 2']);
  });

  it.each([
    [1, 'sent'],
    [2, 'failed: a write was undone, since its row was damaged: try again'],
  ])('repeats an effect once if its write has met a damaged row, which happens %i times', (times, last) => {
    let left = times;
    const send = (): void => {
      if (left-- > 0) throw new UndoneWriteError();
      log.push('sent');
    };
    const { dispatcher, log, turn } = setUp((_, { afterCommit }) => afterCommit(send));
    dispatcher.submit(event(1));
    turn();
    expect(log.slice(-2)).toEqual(['release 1', last]);
  });

  it('bounds how many events share a commit', () => {
    const { dispatcher, log, turn } = setUp();
    for (let i = 0; i < 600; i++) dispatcher.run(() => {});
    for (let i = 0; i < 10; i++) turn();
    expect(log.filter((line) => line === 'persist')).toHaveLength(3);
  });

  it('is refused after the dispatcher has stopped', async () => {
    const { dispatcher, rows, turn } = setUp();
    const waiting = dispatcher.inTurn(() => 1);
    dispatcher.stop();
    turn();
    await expect(waiting).rejects.toThrow('stopping');
    await expect(dispatcher.inTurn(() => 2)).rejects.toThrow('stopping');
    expect(rows()).toEqual([]);
  });
});

it('takes a burst of requests in several turns and in order, and lets other events pass', () => {
  const { dispatcher, log, rows, turn } = setUp();
  const ids = Array.from({ length: 100 }, (_, id) => id);
  for (const id of ids) void dispatcher.inTurn((now) => now.dispatch(event(id)), { mayWait: true });
  dispatcher.submit(event(-1));
  turn();
  expect(log).toContain('release -1');
  expect(log).not.toContain('handle 50');
  for (let more = 0; more < ids.length; more++) turn();
  expect(rows()).toEqual([-1, ...ids]);
  expect(log.filter((line) => /^release \d/.test(line))).toEqual(ids.map((id) => `release ${id}`));
});

describe('events for more channels than one turn takes', () => {
  const ids = Array.from({ length: 2 * CHANNELS_PER_TURN + 1 }, (_, id) => id);

  it('keep their order, and leave the event loop time between the turns', () => {
    const { dispatcher, log, rows, turn } = setUp();
    for (const id of ids) dispatcher.submit(event(id));
    const written = [1, 2, 3].map(() => (turn(), rows().length));
    expect(written).toEqual([CHANNELS_PER_TURN, 2 * CHANNELS_PER_TURN, ids.length]);
    expect(log.filter((line) => line.startsWith('handle'))).toEqual(ids.map((id) => `handle ${id}`));
  });

  it('are not failed by a turn that was discarded before it reached them', async () => {
    const { dispatcher, rows, turn } = setUp();
    const calls = ids.map((id) =>
      dispatcher.inTurn((now) => (id === 0 ? [0, 1] : [id]).map((to) => now.dispatch(event(to)))),
    );
    const outcomes = Promise.allSettled(calls);
    for (const _ of [1, 2, 3]) turn();
    // The first turn writes channel 1 twice.
    expect((await outcomes).findIndex(({ status }) => status === 'fulfilled')).toBe(CHANNELS_PER_TURN);
    expect(rows()).toEqual(ids.slice(CHANNELS_PER_TURN));
  });
});

describe('urgent work', () => {
  /** Queues other work before urgent work, and returns the places at which the urgent work ran. */
  function places(...queue: (number | 'submit' | 'urgent')[]): number[] {
    const order: string[] = [];
    const { dispatcher, turn } = setUp(() => void order.push('submit'));
    for (const each of queue) {
      if (each === 'submit') dispatcher.submit(event(1));
      else if (each === 'urgent') void dispatcher.inTurn(() => order.push('urgent'), { isUrgent: true });
      else for (let i = 0; i < each; i++) dispatcher.run(() => void order.push('other'));
    }
    for (let i = 0; i < 10; i++) turn();
    return order.flatMap((name, place) => (name === 'urgent' ? [place] : []));
  }

  it('goes first if it would miss the next turn', () => {
    expect(places(1_000, 'urgent', 10, 'urgent')).toEqual([0, 1]);
  });

  it('keeps its place within the next turn', () => {
    expect(places(255, 'urgent')).toEqual([255]);
  });

  it('does not pass what the node itself tells a channel', () => {
    expect(places(5, 'submit', 1_000, 'urgent')).toEqual([6]);
  });
});
