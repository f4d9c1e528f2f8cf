/**
 * Ends a process of the cluster together with the cluster's own process. Every process of a cluster loads this file
 * first (`node --import`). Its standard input is a pipe from the cluster that never carries data. The pipe closes when
 * the cluster's process ends, however that happens.
 */
import { isMainThread } from 'node:worker_threads';

const DEADLINE_MS = 10_000;

function endNow(): void {
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), DEADLINE_MS).unref();
  process.kill(process.pid, 'SIGTERM');
}

if (isMainThread) {
  process.stdin.once('end', endNow).once('error', endNow).resume();
  if ('unref' in process.stdin) process.stdin.unref();
}
