import { describe, expect, it } from 'vitest';
import { Dispatcher } from '../../../../src/common/runtime/dispatcher.ts';
import { ActorFaultError } from '../../../../src/common/runtime/turn.ts';
import { fake, type Fake } from '../../../harness/fakes.ts';

/** `turns` has the names of each turn's work, and `resets` whether each discarded turn was to be repeated. */
function queue() {
  const [scheduled, turns, resets] = [[] as (() => void)[], [] as string[][], [] as boolean[]];
  const dispatcher = new Dispatcher({
    database: {
      reading(work) {
        turns.push([]);
        return work();
      },
      transaction: (work) => work(),
    },
    schedule: (run) => void scheduled.push(run),
  });
  const idle = { handle() {}, persist() {}, reset() {} };
  const channels = { ...idle, reset: (isRepeated: boolean) => resets.push(isRepeated) };
  dispatcher.start(fake({ channels, payments: idle, onDiscarded() {}, onReleaseFailed() {} }));
  const named = (name: string, error?: Error) => () => {
    turns.at(-1)!.push(name);
    if (error !== undefined) throw error;
  };
  const ask = (name: string, how: object = {}, error?: Error) =>
    dispatcher.inTurn(named(name, error), how).then(
      () => 'done',
      ({ code }: Fake) => code,
    );
  const run = (count: number, name = 'message', error?: Error) => {
    for (let left = count; left > 0; left--) dispatcher.run(named(name, error));
  };
  const drain = () => {
    while (scheduled.length > 0) scheduled.shift()!();
  };
  return { dispatcher, scheduled, turns, resets, ask, run, drain };
}
const fault = new ActorFaultError('channel_fault', 'a fault');

describe("the dispatcher's queue", () => {
  it('gives a turn 256 events and 16 requests that may wait, and lets other tasks run after a full turn', () => {
    const { run, ask, scheduled, turns, drain } = queue();
    expect(scheduled).toEqual([]);
    run(257);
    for (let left = 17; left > 0; left--) void ask('pay', { mayWait: true });
    expect(scheduled).toHaveLength(1);
    scheduled.shift()!();
    expect(turns).toHaveLength(1);
    drain();
    expect(turns.map(({ length }) => length)).toEqual([256, 17, 1]);
  });

  it.each([
    [255, 255],
    [256, 0],
  ])('puts a block that comes after %i messages at place %i, and the next block behind it', (count, place) => {
    const { run, ask, turns, drain } = queue();
    run(count);
    for (const name of ['first', 'second']) void ask(name, { isUrgent: true });
    drain();
    expect(turns.flat().slice(place, place + 2)).toEqual(['first', 'second']);
  });

  it('lets no block pass an event that is repeated', () => {
    const { run, ask, turns, drain, scheduled } = queue();
    run(1, 'faulty', fault);
    scheduled.shift()!();
    run(256);
    void ask('block', { isUrgent: true });
    drain();
    expect(turns.flat().slice(0, 3)).toEqual(['faulty', 'faulty', 'block']);
  });

  it.each([
    [fault, ['done', 'turn_discarded'], [true, false]],
    [new Error('no disk'), ['turn_discarded', 'turn_discarded'], [false, false]],
  ])("repeats a request that may wait only after an actor's fault (%s)", async (error, outcomes, expected) => {
    const { run, ask, resets, drain } = queue();
    const asked = [ask('pay', { mayWait: true }), ask('close')];
    run(1, 'faulty', error);
    drain();
    expect([await Promise.all(asked), resets]).toEqual([outcomes, expected]);
  });

  it('runs the repeated events one by one, without waiting for other tasks', () => {
    const { run, scheduled, turns } = queue();
    run(1, 'faulty', fault);
    run(2);
    for (let left = 3; left > 0; left--) scheduled.shift()!();
    expect([turns, scheduled]).toEqual([[['faulty'], ['faulty'], ['message'], ['message']], []]);
  });

  it('refuses what is queued when it stops', async () => {
    const { dispatcher, ask, turns, drain } = queue();
    const asked = ask('pay');
    dispatcher.stop();
    drain();
    expect([await asked, turns]).toEqual(['turn_discarded', []]);
  });
});
