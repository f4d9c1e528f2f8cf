/** This process plays the seeds that `search` sends it, one at a time. Its arguments name the scenario and the backend. */
import type { ChainBackend } from '../../cluster/choices.ts';
import { loadScenario } from './load.ts';
import { planOf } from './plan.ts';
import { play } from './play.ts';

const loading = loadScenario(process.argv[2] ?? '');
const chainBackend = process.argv[3] as ChainBackend;

process.on('disconnect', () => process.exit());
process.on('message', (seed: number) => {
  void loading.then(async (scenario) => process.send?.(await play(scenario, planOf(scenario, seed), { chainBackend })));
});
