#!/usr/bin/env node
/** `runnel` is the command line of a running node. Every verb is a method of its API; see `runnel --help`. */

// An `import` of a module of Node.js would load all its parts.
const { fileURLToPath, pathToFileURL } = process.getBuiltinModule('node:url');

// The process that holds a signer's seed must not load the command line and its packages. That program never returns.
const args = process.argv.slice(2);
const words = args.filter((word, index) => !/^--datadir(=|$)/.test(word) && args[index - 1] !== '--datadir');
if (words.join(' ') === 'signer run') {
  const { programPath } = await import('../devnet/cluster/programs.ts');
  await import(pathToFileURL(programPath('signer')).href);
}

// The cache holds code, so it lies beside the program: whoever can write there could change the program too. Node.js's
// default is a folder in /tmp. For a user who may not write there, the cache stays off.
const { enableCompileCache } = process.getBuiltinModule('node:module');
enableCompileCache(fileURLToPath(new URL('../../.compile-cache', import.meta.url)));

const { runCommandLine } = await import('./main.ts');
// The first use of `process.stdin` or `process.stderr` makes a stream, which most commands never need.
const { isatty } = process.getBuiltinModule('node:tty');
const streams = () => ({ input: process.stdin, output: process.stderr });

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
  ...(isatty(2) && { terminal: process.stderr }),
  ...(isatty(0) && {
    ...(isatty(2) && { ask: async (question) => (await import('./ask.ts')).ask(question, streams()) }),
    askSecret: async (question) => (await import('./ask-secret.ts')).askSecret(question, streams()),
  }),
});
