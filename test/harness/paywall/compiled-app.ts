import type { AppProcess } from '../../../scripts/bench/paywall/app-process.ts';

/** Starts an app of `scripts/bench` as users run theirs: in a process of its own, from compiled files, with threads. */
export async function startApp(program: string, args: readonly string[] = []): Promise<AppProcess> {
  const compiled = (await import(
    new URL('../../../dist/scripts/bench/paywall/app-process.js', import.meta.url).href
  )) as {
    AppProcess: typeof AppProcess;
  };
  return compiled.AppProcess.start(program, args);
}
