/** Reads the arguments of `scripts/benchmark failover`, whose help explains them. */
import { parseArgs } from 'node:util';
import { countArgument } from '../shared/arguments.ts';
import { soak } from './soak.ts';

// A signal alone would skip the handlers of 'exit', which remove the nodes' folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const { values } = parseArgs({ options: { soak: { type: 'string' }, seed: { type: 'string', default: '1' } } });
await soak(countArgument(values.soak, 1_000, 'a number of faults'), values.seed);
