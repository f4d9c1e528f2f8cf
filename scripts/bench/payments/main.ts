/** Reads the arguments of `scripts/benchmark payments`, whose help explains them. */
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { history, soak } from './long-runs.ts';
import { measureRows, rows } from './rows.ts';

// A signal alone would skip the handlers of 'exit', which remove the nodes' folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const args = process.argv.slice(2);
const [mode, size, more] = args;
if (mode === 'history' || mode === 'soak') {
  if (more !== undefined) refuseArgument(`only one number after ${mode}`, more);
  if (mode === 'history') await history(countArgument(size, 250_000, 'a number of payments'));
  else await soak(countArgument(size, 60, 'a number of minutes'));
} else {
  const expected = `history, soak, or some of the rows ${rows.map(({ name }) => name).join(', ')}`;
  const chosen = args.map((arg) => rows.find(({ name }) => name === arg) ?? refuseArgument(expected, arg));
  await measureRows(chosen.length === 0 ? rows : chosen);
}
