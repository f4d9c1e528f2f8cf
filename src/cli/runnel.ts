#!/usr/bin/env node
/** `runnel` is the command line of a running node. Every verb is a method of its API; see `runnel --help`. */
import { pathToFileURL } from 'node:url';
import { programPath } from '../devnet/cluster/programs.ts';

// The process that holds a signer's seed must not load the command line and its packages. That program never returns.
const args = process.argv.slice(2);
const words = args.filter((word, index) => !/^--datadir(=|$)/.test(word) && args[index - 1] !== '--datadir');
if (words.join(' ') === 'signer run') await import(pathToFileURL(programPath('signer')).href);

const [{ askSecret }, { ask }, { runCommandLine }] = [
  await import('./ask-secret.ts'),
  await import('./ask.ts'),
  await import('./main.ts'),
];

// The reader of the output may end early (`runnel graph | head`). This is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit();
});

process.exitCode = await runCommandLine(args, {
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
