#!/usr/bin/env node
/** `runneld` is the daemon. See `runneld --help`. */
import { prepareV8 } from './v8-settings.ts';

prepareV8();
const [{ runDaemonProgram }, { parseFlags }] = await Promise.all([
  import('./daemon-program.ts'),
  import('./runneld-flags.ts'),
]);
process.exit(await runDaemonProgram(() => parseFlags(process.argv.slice(2))));
