/** This program runs inside the namespaces that `rehearse` makes. It plays the story, and prints its steps and its report. */
import { networkInterfaces } from 'node:os';
import type { Line, Setting } from './plan.ts';
import { StandIn } from './stand-in.ts';
import { Story } from './story.ts';

const LOG_LINES = 25;

// Nodes with mainnet's defaults would dial real hosts.
if (Object.keys(networkInterfaces()).join() !== 'lo')
  throw new Error('a dry run must have no network access: start it with ./scripts/benchmark first-day');
// The standard input closes when the process that started this one ends.
process.stdin.on('end', () => process.exit(1)).resume();

const print = (line: Line, done?: () => void): void => void process.stdout.write(`${JSON.stringify(line)}\n`, done);
const setting = JSON.parse(process.argv[2] ?? '') as Setting;

print({ step: 'the stand-in makes its chain, its graph and its channels' });
const world = new StandIn(setting);
try {
  await world.start();
  const report = await new Story(world, setting, (step) => print({ step })).play();
  print({ report }, () => process.exit(0));
} catch (error) {
  const logs = [world.laptop, ...world.routers.map(({ daemon }) => daemon)].map(
    ({ name, log }) => `The end of the log of ${name}:\n${log.split('\n').slice(-LOG_LINES).join('\n')}`,
  );
  process.stderr.write([error instanceof Error ? error.stack : error, ...logs].join('\n'), () => process.exit(1));
}
