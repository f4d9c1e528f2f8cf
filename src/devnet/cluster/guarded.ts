/** Ties a program that knows nothing of the cluster, such as bitcoind, to this process. */
import { spawn } from 'node:child_process';

/** The program has this long to end. It is less than the time after which this process itself is killed. */
const DEADLINE_MS = 9_000;

/** Runs the program, and ends it in order when this process is told to end. This process ends when the program has. */
export function runGuarded(program: string, args: readonly string[], env = process.env): void {
  const child = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit'], env });
  child.once('error', (error) => {
    console.error(`${program} could not be started: ${error.message}`);
    process.exit(1);
  });
  child.once('exit', (status, signal) => {
    // Java obeys SIGTERM with a status of failure, and Core Lightning has no handler for it.
    if (child.killed && (signal === null || signal === 'SIGTERM')) process.exit(0);
    if (signal !== null) console.error(`${program} was ended by ${signal}`);
    process.exit(status ?? 1);
  });
  process.once('exit', () => child.kill('SIGKILL'));
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => {
      child.kill('SIGTERM');
      setTimeout(() => child.kill('SIGKILL'), DEADLINE_MS).unref();
    });
  }
}
