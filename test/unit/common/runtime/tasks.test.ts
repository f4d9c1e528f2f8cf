import { describe, expect, it } from 'vitest';
import { backoff, sleep, Tasks } from '../../../../src/common/runtime/tasks.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

const DAY_MS = 24 * 60 * 60_000;

describe('tasks', () => {
  function setUp() {
    const clock = new VirtualClock(1_000);
    const delays: number[] = [];
    const ran: string[] = [];
    const watched = {
      now: () => clock.now(),
      setTimer(delayMs: number, callback: () => void) {
        delays.push(delayMs);
        return clock.setTimer(delayMs, callback);
      },
    };
    const tasks = new Tasks(watched);
    return { clock, tasks, delays, ran, note: (name: string) => () => void ran.push(name) };
  }

  it('run once, when their time has come, or at once where it is over', () => {
    const { clock, tasks, ran, note } = setUp();
    tasks.at('a', 1_500, note('a'));
    tasks.at('b', 10, note('b'));
    clock.advance(0);
    expect(ran).toEqual(['b']);
    clock.advance(499);
    expect(ran).toEqual(['b']);
    clock.advance(1_000);
    expect(ran).toEqual(['b', 'a']);
    expect(clock.pending).toBe(0);
  });

  it('wait for a year in steps that the system can take', () => {
    const { clock, tasks, delays, ran, note } = setUp();
    tasks.at('year', 1_000 + 365 * DAY_MS, note('year'));
    clock.advance(365 * DAY_MS - 1);
    expect(ran).toEqual([]);
    clock.advance(1);
    expect(ran).toEqual(['year']);
    // Node runs a timer of more than 2^31 - 1 ms at once.
    expect(Math.max(...delays)).toBeLessThan(2 ** 31);
  });

  it('have one time a name, and can be called off', () => {
    const { clock, tasks, delays, ran, note } = setUp();
    tasks.at('a', 2_000, note('first'));
    tasks.at('a', 2_000, note('same time'));
    expect(delays).toHaveLength(1);
    tasks.at('a', 3_000, note('later'));
    tasks.at('b', 3_000, note('b'));
    tasks.cancel('b');
    clock.advance(10_000);
    expect(ran).toEqual(['later']);
    tasks.at('c', 20_000, note('c'));
    tasks.clear();
    clock.advance(100_000);
    expect(ran).toEqual(['later']);
    expect(clock.pending).toBe(0);
  });

  it('replace a delayed work of the same name, and keep those without a name apart', () => {
    const { clock, tasks, ran, note } = setUp();
    tasks.after(10, note('replaced'), 'a');
    tasks.after(20, note('named'), 'a');
    tasks.after(10, note('kept'));
    tasks.after(10, note('cancelled'))();
    expect(tasks.timeOf('a')).toBe(1_020);
    clock.advance(20);
    expect(ran).toEqual(['kept', 'named']);
    expect(tasks.timeOf('a')).toBeUndefined();
  });

  it('repeat without overlap, and not after a stop during a run', async () => {
    const { clock, tasks } = setUp();
    const starts: number[] = [];
    tasks.repeat(10, () => {
      starts.push(clock.now());
      return sleep(clock, 25);
    });
    await clock.run({ untilMs: 1_090 });
    tasks.stop();
    await clock.run({ maxTimers: 1 });
    expect(starts).toEqual([1_010, 1_045, 1_080]);
  });

  it('stop with their children, end each sleep, and take no new work', async () => {
    const { clock, tasks, note } = setUp();
    const child = tasks.child();
    tasks.after(10, note('parent'), 'a');
    child.after(10, note('child'), 'a');
    const sleeps = [tasks.sleep(10), sleep(clock, 10, child.signal)];
    expect(clock.pending).toBe(4);
    tasks.stop('why');
    tasks.repeat(10, note('late'));
    await Promise.all([...sleeps, tasks.sleep(10), sleep(clock, 10, tasks.signal)]);
    expect([clock.pending, child.signal.reason, tasks.child().isStopped]).toEqual([0, 'why', true]);
  });
});

it('a backoff doubles up to its limit, however many failures there were', () => {
  expect([0, 1, 2, 3, 5_000].map((failures) => backoff(10, 50, failures))).toEqual([10, 20, 40, 50, 50]);
  expect(backoff(20, 50)).toBe(40);
});
