import { fork } from 'node:child_process';
import { once } from 'node:events';
import type { Load, Outcome, Until } from '../load.ts';

type RunLdk = (load: Load, until: Until) => Promise<Outcome>;

/** Runs a fresh line of LDK nodes in one process of their own, so that their garbage is not the client's. */
export async function withLdk<Result>(hops: number, use: (run: RunLdk) => Promise<Result>): Promise<Result> {
  const child = fork(new URL('./program.js', import.meta.url), [String(hops)], {
    serialization: 'advanced',
    // The library prints a greeting on standard output.
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const exit = once(child, 'exit');
  const answer = async (): Promise<unknown> => {
    const ended = exit.then(() => Promise.reject(new Error("LDK's process ended")));
    return (await Promise.race([once(child, 'message'), ended]))[0];
  };
  try {
    await answer();
    return await use((load, until) => {
      child.send({ load, until });
      return answer() as Promise<Outcome>;
    });
  } finally {
    child.kill();
    await exit;
  }
}
