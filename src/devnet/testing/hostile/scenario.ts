import type { ScenarioInput } from '../scenarios/scenario.ts';
import { NEIGHBOURS, VICTIM } from './layouts.ts';
import { playLife, stepsOfLife } from './life.ts';
import { lifeOf, type LifePlan } from './moves.ts';
import { wholeLifeOf } from './owners/moves.ts';
import { sellingLifeOf } from './owners/sale-moves.ts';
import { splicingLifeOf } from './splice-moves.ts';

const scenarioOf = (description: string, planOf: (seed: number) => LifePlan): ScenarioInput => ({
  description,
  topology: { channels: NEIGHBOURS.map((name) => [name, VICTIM] as const) },
  world: { stepsOf: (seed) => stepsOfLife(planOf(seed)), play: (seed, options) => playLife(planOf(seed), options) },
});

export const hostileScenarios: Readonly<Record<string, ScenarioInput>> = {
  hostile: scenarioOf(
    'Honest nodes with any features on lose no more than they show as at risk, whoever cheats',
    wholeLifeOf,
  ),
  'hostile-sales': scenarioOf(
    'The same, with sales of the least and the most that the nodes say they can receive',
    sellingLifeOf,
  ),
  'hostile-channels': scenarioOf(
    'One node without features among dishonest peers, with fee spikes and a poor wallet',
    lifeOf,
  ),
  'hostile-splices': scenarioOf(
    'The same, with splices that peers stall, withhold and double-spend, amid reorgs and kills',
    splicingLifeOf,
  ),
};
