/** Usage: node scripts/setup/main.mjs <step>… Brings these steps of `prepare.mjs` up to date. */
import { say, SetupError } from './commands.mjs';
import { prepare } from './prepare.mjs';

try {
  await prepare(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  say(error.message);
  process.exitCode = 1;
}
