/** This process plays the seeds that `search` sends it, one at a time. Its argument names the scenario. */
import { loadScenario } from './load.ts';
import { planOf } from './plan.ts';
import { play } from './play.ts';

const loading = loadScenario(process.argv[2] ?? '');

process.on('disconnect', () => process.exit());
process.on('message', (seed: number) => {
  void loading.then(async (scenario) => process.send?.(await play(scenario, planOf(scenario, seed))));
});
