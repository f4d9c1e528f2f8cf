/**
 * Usage: node scripts/setup/main.mjs [--keep-build] [--note <file>] <step>…
 * Brings these steps of `steps.mjs` up to date.
 */
import { parseArgs } from 'node:util';
import { say, SetupError } from './commands.mjs';
import { prepare, writeNote } from './prepare.mjs';
import { keepBuild } from './steps.mjs';

// Before npm 11, `npm ci --ignore-scripts` still runs the script `prepare`, since the checkout is linked as a package. The
// build would then wait for ever for the lock that the installation holds.
const isUnasked = process.env.RUNNEL_INSTALLING !== undefined;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { 'keep-build': { type: 'boolean' }, note: { type: 'string' } },
});
if (values['keep-build']) keepBuild();

try {
  if (!isUnasked) {
    await prepare(positionals);
    if (values.note !== undefined) writeNote(values.note, positionals);
  }
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  say(error.message);
  process.exitCode = 1;
}
