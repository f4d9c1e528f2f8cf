/** Measures a laptop's first day on a stand-in for mainnet. `help.txt` has the usage. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { table } from '../shared/figures.ts';
import { BACK_AFTER_TWO_WEEKS, type Plan, type Report } from './plan.ts';
import { obstacle, rehearse } from './rehearse.ts';

const { values } = parseArgs({
  options: {
    baseline: { type: 'string' },
    channels: { type: 'string' },
    headers: { type: 'string' },
    ldk: { type: 'boolean', default: false },
  },
});
const checkout = resolve('.');
const baseline = values.baseline === undefined ? undefined : resolve(values.baseline);
if (baseline !== undefined && !existsSync(join(baseline, 'dist/programs/runneld.js')))
  refuseArgument('a checkout that has been built', baseline);
const sizes = {
  numChannels: countArgument(values.channels, 50_808, 'the number of channels'),
  numHeaders: countArgument(values.headers, 73_000, 'the number of headers'),
  hasFullBlocks: true,
};
if (sizes.numHeaders < 1_000) refuseArgument('at least 1000 headers', String(sizes.numHeaders));
const problem = obstacle();
if (problem !== undefined) {
  process.stderr.write(`This benchmark ${problem}\n`);
  process.exit(2);
}

const say = (text: string): void => void process.stdout.write(`${text}\n`);
const baselineWaits = Promise.withResolvers<void>();

/** A rehearsal that fails must not cost the figures of the others. */
async function play(name: string, plan: Plan): Promise<Report | undefined> {
  const tell = (text: string): void => say(`${process.uptime().toFixed(0).padStart(5)} s  ${name}: ${text}`);
  try {
    return await rehearse(checkout, plan, (step) => {
      tell(step);
      if (step === BACK_AFTER_TWO_WEEKS) baselineWaits.resolve();
    });
  } catch (error) {
    tell(String(error));
    process.exitCode = 1;
    return undefined;
  }
}

const playBaseline = async (part: NonNullable<Plan['baseline']>, name: string): Promise<Report | undefined> =>
  baseline === undefined ? undefined : play(name, { program: baseline, hasLdk: false, baseline: part, ...sizes });

// The quick first sync of this rehearsal keeps both cores busy, so the others begin after it.
const returning = playBaseline('twoWeeks', 'baseline, two weeks');
await Promise.race([baselineWaits.promise, returning]);
const [ours, first, returned] = await Promise.all([
  play('this checkout', { program: checkout, hasLdk: values.ldk, ...sizes }),
  playBaseline('firstSync', 'baseline, first sync'),
  returning,
]);
const theirs = { firstSync: first?.firstSync, twoWeeks: returned?.twoWeeks };

type Figures = { readonly [Key in 'firstSync' | 'twoWeeks']?: Report[Key] | undefined };
const shown = (value: number | undefined, unit: number, digits: number): string =>
  value === undefined || !Number.isFinite(value / unit) ? '–' : (value / unit).toFixed(digits);
function row(title: string, unit: number, of: (figures: Figures) => number | undefined): string[] {
  const [now, before] = [ours && of(ours), of(theirs)];
  return [title, shown(before, unit, 1), shown(now, unit, 1), shown(now, before ?? Number.NaN, 3)];
}

say(
  `\n${table([
    [`${sizes.numChannels} channels, ${sizes.numHeaders} headers`, 'baseline', 'this checkout', 'ratio'],
    row('seconds until it has the chain', 1e3, ({ firstSync }) => firstSync?.chainMs),
    row('seconds from then until the graph is whole', 1e3, ({ firstSync }) => firstSync?.graphMs),
    row('CPU seconds for the graph', 1e3, ({ firstSync }) => firstSync?.graphCpuMs),
    row('channels that lack an update then', 1, ({ firstSync }) => firstSync?.numOutdated),
    row('MB of gossip', 1e6, ({ firstSync }) => firstSync?.gossipBytes),
    row('MB of headers', 1e6, ({ firstSync }) => firstSync?.headerBytes),
    row('after two weeks: seconds until it has the chain', 1e3, ({ twoWeeks }) => twoWeeks?.chainMs),
    row('after two weeks: seconds until a payment succeeds', 1e3, ({ twoWeeks }) => twoWeeks?.paidMs),
  ])}\n`,
);
for (const [name, { firstSync, twoWeeks }] of Object.entries<Figures>({
  baseline: theirs,
  'this checkout': ours ?? {},
})) {
  if (firstSync === undefined || twoWeeks === undefined) continue;
  const share = twoWeeks.paidMs / (firstSync.chainMs + firstSync.graphMs);
  say(`${name}: the payment after two weeks took ${share.toFixed(3)} of its own first sync of chain and graph`);
}
if (ours?.end !== undefined) say(`this checkout: at the end, ${ours.end.numOutdated} channels lacked an update`);
for (const [name, { failures }] of Object.entries(ours?.payments ?? {}))
  for (const failure of failures) say(`this checkout: the payment "${name}" had to be repeated: ${failure}`);
