/** This process plays the seeds that `search` sends it, one at a time. Its arguments name the scenario and the backend. */
import type { ChainBackend } from '../../cluster/choices.ts';
import type { Playable } from './guided.ts';
import { loadScenario } from './load.ts';
import { localPlayer } from './search.ts';

const loading = loadScenario(process.argv[2] ?? '');
const chainBackend = process.argv[3] as ChainBackend;

process.on('disconnect', () => process.exit());
process.on('message', (what: number | Playable) => {
  void loading.then(async (scenario) => process.send?.(await localPlayer(scenario, { chainBackend }).play(what)));
});
