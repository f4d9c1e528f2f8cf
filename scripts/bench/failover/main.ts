/** Reads the arguments of `scripts/benchmark failover`, whose help explains them. */
import { findPostgres, NoPostgresError } from '../../../src/devnet/postgres/programs.ts';
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { measureRates } from './rate.ts';
import { measureResuming } from './resume.ts';
import { soak } from './soak.ts';

// A signal alone would skip the handlers of 'exit', which remove the nodes' folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

if (findPostgres() === undefined) {
  console.error(new NoPostgresError().message);
  process.exit(1);
}

const rows = new Map([
  ['rate', measureRates],
  ['resume', measureResuming],
]);
const args = process.argv.slice(2);
if (args[0] === '--soak') {
  const [, count, flag = '--seed', seed = '1', more] = args;
  if (flag !== '--seed' || more !== undefined) refuseArgument('only --seed <text> after --soak <faults>', more ?? flag);
  await soak(countArgument(count, 1_000, 'a number of faults'), seed);
} else {
  const chosen = args.map((arg) => rows.get(arg) ?? refuseArgument('rate, resume, or --soak <faults> first', arg));
  for (const measure of chosen.length === 0 ? rows.values() : chosen) await measure();
}
