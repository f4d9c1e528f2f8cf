/** Reads the arguments of `scripts/benchmark payments`, whose help explains them. */
import { writeFileSync } from 'node:fs';
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { compare, LDK } from './compare.ts';
import { history, soak } from './long-runs.ts';
import { readOptions } from './options.ts';
import { plotSvg } from './plot.ts';
import { measureStored } from './stored/stored.ts';
import { summary } from './summary.ts';

// A signal alone would skip the handlers of 'exit', which remove the nodes' folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const args = process.argv.slice(2);
const [mode, size, more] = args;
if (mode === 'history' || mode === 'soak') {
  if (more !== undefined) refuseArgument(`only one number after ${mode}`, more);
  if (mode === 'history') await history(countArgument(size, 250_000, 'a number of payments'));
  else await soak(countArgument(size, 60, 'a number of minutes'));
} else {
  const { chosen, stored, field, pace, plotPath } = await readOptions(args);
  const results = await compare(chosen, field, pace);
  const runnels = [field.own, ...field.others].filter(({ isRunnel }) => isRunnel);
  const figures = await measureStored(stored, runnels, pace);
  const titles = [...[field.own, ...field.others].map(({ title }) => title), ...(field.hasLdk ? [LDK] : [])];
  console.log(`\n${summary(results, figures, titles)}`);
  // The plot compares implementations that keep their data on disk.
  const plotted = [field.own, ...field.others.filter(({ isRunnel }) => !isRunnel)].map(({ title }) => title);
  if (plotPath !== undefined) writeFileSync(plotPath, plotSvg(results, plotted));
}
