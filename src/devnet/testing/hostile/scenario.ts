import type { ScenarioInput } from '../scenarios/scenario.ts';
import { NEIGHBOURS, VICTIM } from './layouts.ts';
import { playLife, stepsOfLife } from './life.ts';
import { lifeOf, type LifePlan } from './moves.ts';
import { wholeLifeOf } from './owners/moves.ts';
import { splicingLifeOf } from './splice-moves.ts';

const scenarioOf = (description: string, planOf: (seed: number) => LifePlan): ScenarioInput => ({
  description,
  topology: { channels: NEIGHBOURS.map((name) => [name, VICTIM] as const) },
  world: { stepsOf: (seed) => stepsOfLife(planOf(seed)), play: (seed, options) => playLife(planOf(seed), options) },
});

export const hostileScenarios: Readonly<Record<string, ScenarioInput>> = {
  hostile: scenarioOf(
    'Honest nodes with any features on must lose nothing among dishonest peers, buyers, providers and apps',
    wholeLifeOf,
  ),
  'hostile-channels': scenarioOf(
    'Only the channels of that world: one node with default settings among dishonest peers, in fee spikes and poor',
    lifeOf,
  ),
  'hostile-splices': scenarioOf(
    'The same, with splices that peers stall, withhold and double-spend, amid reorgs and kills',
    splicingLifeOf,
  ),
};
