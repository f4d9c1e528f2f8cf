import type { ScenarioInput } from '../scenarios/scenario.ts';
import { NEIGHBOURS, VICTIM } from './layouts.ts';
import { playLife, stepsOfLife } from './life.ts';

export const hostileScenario: ScenarioInput = {
  description: 'A node with default settings must lose nothing among dishonest peers, fee spikes and a poor wallet',
  topology: { channels: NEIGHBOURS.map((name) => [name, VICTIM] as const) },
  world: { stepsOf: stepsOfLife, play: playLife },
};
