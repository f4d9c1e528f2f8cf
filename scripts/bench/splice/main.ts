/** Reads the arguments of `scripts/benchmark splice`, whose help explains the measures. */
import { findOther } from '../payments/nodes/others.ts';
import { runnelIn } from '../payments/nodes/runnel.ts';
import { OWN_CHECKOUT } from '../payments/options.ts';
import { FULL, QUICK } from '../payments/turns.ts';
import { refuseArgument } from '../shared/arguments.ts';
import { measureFailures } from './failures.ts';
import { measurePause } from './pause.ts';
import { measureRate } from './rate.ts';
import type { Finding } from './splices.ts';

// A signal alone would skip the handlers of 'exit', which remove the nodes' folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const args = process.argv.slice(2);
const isQuick = args.includes('--quick');
const pace = isQuick ? QUICK : FULL;
const runnel =
  (await runnelIn(OWN_CHECKOUT, 'Runnel')) ?? refuseArgument('a checkout that has been built', OWN_CHECKOUT);

const rows = new Map<string, () => Promise<Finding>>([
  ['failures', () => measureFailures(runnel, isQuick ? 1_000 : 10_000)],
  [
    'pause',
    () => {
      const cln = findOther('cln');
      if (cln === undefined)
        console.log('Core Lightning is left out: it needs a bitcoind, and its program in RUNNEL_LIGHTNINGD');
      return measurePause(cln === undefined ? [runnel] : [runnel, cln], { ...pace, rounds: isQuick ? 1 : 5 });
    },
  ],
  ['rate', () => measureRate(runnel, pace)],
]);

const names = args.filter((argument) => argument !== '--quick');
const chosen = names.map((name) => rows.get(name) ?? refuseArgument(`some of ${[...rows.keys()].join(', ')}`, name));
for (const measure of chosen.length > 0 ? chosen : rows.values()) {
  const { text, failures } = await measure();
  console.log(`${text}\n`);
  for (const reason of new Set(failures)) process.stderr.write(`Runnel failed: ${reason}\n`);
  if (failures.length > 0) process.exitCode = 1;
}
