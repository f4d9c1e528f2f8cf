#!/usr/bin/env node
/** `runnel` is the command line of a running node. Every verb is a method of its API; see `runnel --help`. */
import { loadCommandLine } from './cached-script.ts';

// The process that holds a signer's seed must not load the command line and its packages. That program never returns.
const args = process.argv.slice(2);
const words = args.filter((word, index) => !/^--datadir(=|$)/.test(word) && args[index - 1] !== '--datadir');
if (words.join(' ') === 'signer run') await import(import.meta.resolve('./signer.js'));

// The command and these flags decide which functions run.
const command = words.find((word) => /^[a-z_]{1,20}$/.test(word)) ?? 'runnel';
const { runInProcess, saveCache } = loadCommandLine(
  [command, ...['--help', '--json'].filter((flag) => words.includes(flag))].join(''),
);
process.exitCode = await runInProcess(args);
// After a mistake, most functions of the command have not run.
if (process.exitCode === 0) saveCache();
