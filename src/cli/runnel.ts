#!/usr/bin/env node
/** `runnel` is the command line of a running node. Every verb is a method of its API; see `runnel --help`. */
import { askSecret } from './ask-secret.ts';
import { ask } from './ask.ts';
import { runCommandLine } from './main.ts';

// The reader of the output may end early (`runnel graph | head`). This is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit();
});

process.exitCode = await runCommandLine(process.argv.slice(2), {
  environment: process.env,
  out: (output) => process.stdout.write(output),
  isOutputShown: process.stdout.isTTY,
  err: (text) => process.stderr.write(text),
  ...(process.stderr.isTTY && { terminal: process.stderr }),
  ...(process.stdin.isTTY && {
    ...(process.stderr.isTTY && { ask: (question) => ask(question, { input: process.stdin, output: process.stderr }) }),
    askSecret: (question) => askSecret(question, { input: process.stdin, output: process.stderr }),
  }),
});
