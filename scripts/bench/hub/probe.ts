/** Loaded into the hub's daemon. It answers each line on a socket in the data folder with a `Reading`. */
import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';

export interface Reading {
  /** The time since the process started. */
  readonly wallMs: number;
  /** The CPU time of all threads since the process started. */
  readonly cpuMs: number;
  /** The longest pause of the event loop since the last `reset` line. */
  readonly pauseMs: number;
}

const RESOLUTION_MS = 10;

if (isMainThread) {
  delete process.env.NODE_OPTIONS;
  const delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  /** The histogram records nothing before its first tick. */
  const firstTick = (): Promise<void> => sleep(2 * RESOLUTION_MS);
  delays.enable();
  const path = join(process.env.HOME ?? '', 'probe');
  rmSync(path, { force: true });
  createServer((socket) => {
    const answer = (): void => {
      const { user, system } = process.cpuUsage();
      const reading: Reading = { wallMs: performance.now(), cpuMs: (user + system) / 1_000, pauseMs: delays.max / 1e6 };
      socket.write(JSON.stringify(reading));
    };
    socket.on('data', (line) => {
      if (!line.includes('reset')) return answer();
      delays.reset();
      void firstTick().then(answer);
    });
  }).listen(path);
  await firstTick();
}
