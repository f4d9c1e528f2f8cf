import type * as timers from './timers.ts';

const waiting: (() => void)[] = [];
const { port1, port2 } = new MessageChannel();
port1.addEventListener('message', () => waiting.shift()?.());
port1.start();

/** Calls back in a task of its own. `setTimeout` would wait 4 ms each time, and a mesh takes thousands of such steps. */
export function setImmediate(callback: () => void): void {
  waiting.push(callback);
  port2.postMessage(undefined);
}

export const repeat: typeof timers.repeat = (intervalMs, callback) => {
  const timer = setInterval(callback, intervalMs);
  return () => clearInterval(timer);
};

export { foregroundClock as unfakedClock } from '../../common/runtime/clock.ts';
