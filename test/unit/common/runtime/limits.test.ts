import { describe, expect, it, vi } from 'vitest';
import { BoundedMap } from '../../../../src/common/runtime/bounded-map.ts';
import { answerWithin } from '../../../../src/common/runtime/patience.ts';
import { RateLimiter } from '../../../../src/common/runtime/rate-limiter.ts';
import { SleepWatch } from '../../../../src/common/runtime/sleep-watch.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { SettableClock } from '../../../harness/settable-clock.ts';

it('a bounded map drops the entry that was set longest ago', () => {
  const map = new BoundedMap<string, number>(2);
  for (const key of ['a', 'b', 'a', 'c']) map.set(key, 1);
  expect([...map.keys()]).toEqual(['a', 'c']);
  map.clear();
  expect(map.size).toBe(0);
});

it('a token bucket fills at its rate up to its burst, and loses nothing if the clock is set back', () => {
  const clock = new SettableClock();
  const limiter = new RateLimiter(clock, { burst: 4, perSecond: 2 }, 10);
  const drain = () => [1, 2, 3, 4, 5, 6].filter(() => limiter.take('peer')).length;
  const after = (ms: number) => ((clock.aheadMs += ms), drain());
  expect([after(0), after(1_500), after(60_000)]).toEqual([4, 3, 4]);
  limiter.giveBack('peer', 2);
  limiter.giveBack('unknown', 2);
  expect(after(-60_000)).toBe(2);
  limiter.giveBack('peer', 9);
  expect(drain()).toBe(4);
});

it('an answer that comes in time leaves no timer', async () => {
  const clock = new VirtualClock();
  expect([await answerWithin(clock, 1_000, Promise.resolve(7)), clock.pending]).toEqual([7, 0]);
});

describe('the watch for sleeps', () => {
  function watching(lostAddress?: () => string | undefined) {
    const clock = new SettableClock();
    const reasons: string[] = [];
    const watch = new SleepWatch({ clock, lostAddress, onWake: (reason) => void reasons.push(reason) });
    watch.start();
    return { watch, clock, reasons };
  }

  it.each([
    [70_000, []],
    [70_001, ['this machine has slept, or its clock has jumped, for 70 s']],
    [-60_000, []],
    [-60_001, ['the clock was set back by 60 s']],
  ])('allows the clock a minute beside its interval: %i ms', (jumpMs, expected) => {
    const { watch, clock, reasons } = watching();
    clock.aheadMs = jumpMs;
    expect([watch.check(), watch.check(), reasons]).toEqual([expected.length > 0, false, expected]);
  });

  it('looks for a lost address every ten seconds, and reports it only without a sleep', () => {
    const lostAddress = vi.fn((): string | undefined => undefined);
    const { clock, reasons } = watching(lostAddress);
    lostAddress.mockReturnValue('192.0.2.1');
    clock.advance(10_000);
    clock.aheadMs = 100_000;
    clock.advance(10_000);
    expect(reasons).toEqual([expect.stringContaining('192.0.2.1'), expect.stringContaining('has slept')]);
  });

  it('notices nothing once it has stopped', () => {
    const { watch, clock } = watching();
    watch.stop();
    clock.aheadMs = 100_000;
    expect([watch.check(), clock.pending]).toEqual([false, 0]);
  });
});
