import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Logger } from '../../../src/common/logging.ts';
import { during } from '../../../src/common/runtime/activity.ts';
import { Dispatcher } from '../../../src/common/runtime/dispatcher.ts';
import { inSlices, STEPS_PER_SLICE } from '../../../src/common/runtime/slices.ts';
import { Tasks } from '../../../src/common/runtime/tasks.ts';
import { PauseWatch, TICK_MS } from '../../../src/daemon/pause-watch.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { fake } from '../../harness/fakes.ts';

const times = { nowMs: 0, idleMs: 0, cpuMs: 0 };
let lines: string[];
let watch: PauseWatch;

const work = (ms: number): void => void ((times.nowMs += ms), (times.cpuMs += ms));
const idle = (ms: number): void => void ((times.nowMs += ms), (times.idleMs += ms));

async function logged(): Promise<string[]> {
  await new Promise((resolve) => setImmediate(resolve));
  vi.advanceTimersByTime(2 * TICK_MS);
  return lines.splice(0);
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  // Real garbage collections lie before this time.
  Object.assign(times, { nowMs: 1e12, idleMs: 0, cpuMs: 0 });
  lines = [];
  const log = (level: string) => (fields: { numSkipped?: number }, text: string) =>
    lines.push(`${level} ${text}${fields.numSkipped ? ` +${fields.numSkipped}` : ''}`);
  const logger: Logger = fake({ warn: log('warn'), info: log('info') });
  watch = new PauseWatch(logger, { now: () => times.nowMs, idleMs: () => times.idleMs, cpuMs: () => times.cpuMs });
  watch.start();
  onTestFinished(() => void (watch.stop(), vi.useRealTimers()));
});

test('a turn is counted for the activities that queued its work, and short ones are left out', async () => {
  const database = { reading: <T>(run: () => T) => run(), transaction: <T>(run: () => T) => (work(200), run()) };
  const dispatcher = new Dispatcher({ database, schedule: setImmediate });
  const idler = { handle() {}, persist() {}, reset() {} };
  dispatcher.start({ channels: idler, payments: idler, onDiscarded() {}, onReleaseFailed() {} });
  for (const ms of [300, 400]) during('peer message stfu', () => dispatcher.run(() => work(ms)));
  during('a block', () => dispatcher.run(() => work(10)));
  expect(await logged()).toEqual([
    'warn the event loop paused for 910 ms: peer message stfu (700 ms), the commit and effects of a turn (200 ms)',
  ]);
});

test('a call is named after an await and in a later slice, but not for the next callback', async () => {
  function* steps() {
    for (let step = 0; step < STEPS_PER_SLICE; step++) yield;
    work(400);
  }
  await during('API call graph', async () => {
    await Promise.resolve();
    work(200);
    await inSlices(steps(), setImmediate);
  });
  await new Promise((resolve) => setImmediate(resolve));
  work(900);
  expect(await logged()).toEqual(['warn the event loop paused for 1500 ms: API call graph (600 ms)']);
});

test('promise jobs that follow two activities are blamed on neither', async () => {
  const first = during('API call one', () => Promise.resolve().then(() => work(900)));
  during('API call two', () => {});
  await first;
  expect(await logged()).toEqual(['warn the event loop paused for 900 ms: no measured activity took a tenth of it']);
});

test("a timer is named by its job's source", async () => {
  const clock = new VirtualClock();
  new Tasks(clock).repeat(5, () => work(600));
  clock.advance(5);
  expect(await logged()).toEqual(['warn the event loop paused for 600 ms: timer () => work(600) (600 ms)']);
});

test('a suspension is no pause while the node is idle, and has no cause while it works', async () => {
  idle(3_600_000);
  expect(await logged()).toEqual([]);
  during('a block', () => void (work(20), (times.nowMs += 5_000)));
  expect(await logged()).toEqual([
    'info the event loop paused for 5020 ms: the process was suspended, or waited for the disk or for a CPU',
  ]);
  expect(await watch.metrics()).toContain('runnel_event_loop_pause_seconds_count{state="working"} 0');
  expect(await watch.metrics()).toContain('runnel_event_loop_pause_seconds_sum{state="waiting"} 5.02');
});

test('on a machine that is short of CPU time, an activity is named with the time that it certainly worked', async () => {
  during('a block', () => void (work(700), (times.nowMs += 2_000)));
  expect((await logged())[0]).toMatch(/^info .* or for a CPU; a block worked for at least 700 ms of the pause$/);
});

test('every long pause is counted, and one a minute is logged', async () => {
  const all: string[] = [];
  for (const restMs of [0, 0, 0, 60_000]) {
    idle(restMs);
    during('gossip', () => work(500));
    all.push(...(await logged()));
  }
  const line = 'warn the event loop paused for 500 ms: gossip (500 ms)';
  expect(all).toEqual([line, `${line} +2`]);
  expect(await watch.metrics()).toContain('runnel_event_loop_pause_seconds_count{state="working"} 4');
});
