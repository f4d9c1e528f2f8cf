/** Usage: node scripts/setup/main.mjs <step>… Brings these steps of `prepare.mjs` up to date. */
import { say, SetupError } from './commands.mjs';
import { prepare } from './prepare.mjs';

// Before npm 11, `npm ci --ignore-scripts` still runs the script `prepare`, since the checkout is linked as a package. The
// build would then wait for ever for the lock that the installation holds.
const isUnasked = process.env.npm_command === 'ci' && process.env.npm_config_ignore_scripts === 'true';

try {
  if (!isUnasked) await prepare(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  say(error.message);
  process.exitCode = 1;
}
