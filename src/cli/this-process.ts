/** Runs a command line with the streams of this process. */
import { isatty } from 'node:tty';
import type { ExitStatus } from './exit.ts';
import { runCommandLine } from './main.ts';

/** The first use of `process.stdin` or `process.stderr` makes a stream, which most commands never need. */
const streams = () => ({ input: process.stdin, output: process.stderr });

export function runInProcess(args: readonly string[]): Promise<ExitStatus> {
  // The reader of the output may end early (`runnel graph | head`). This is not an error.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit();
  });
  return runCommandLine(args, {
    environment: process.env,
    out: (output) => process.stdout.write(output),
    isOutputShown: process.stdout.isTTY,
    err: (text) => process.stderr.write(text),
    ...(isatty(2) && { terminal: process.stderr }),
    ...(isatty(0) && {
      ...(isatty(2) && { ask: async (question) => (await import('./ask.ts')).ask(question, streams()) }),
      askSecret: async (question) => (await import('./ask-secret.ts')).askSecret(question, streams()),
    }),
  });
}
