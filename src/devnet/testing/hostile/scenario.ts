import type { ScenarioInput, World } from '../scenarios/scenario.ts';
import { NEIGHBOURS, VICTIM } from './layouts.ts';
import { playLife, stepsOfLife } from './life.ts';
import { FEATURES, type Feature } from './owners/members.ts';
import { sequenceOf, sequenceSchema, variationOf, type Sequence } from './sequence.ts';

function scenarioOf(
  description: string,
  planOf: (seed: number) => Sequence,
  features: readonly Feature[],
  isOneRun = false,
): ScenarioInput {
  const world: World<Sequence> = {
    isOneRun,
    stepsOf: (seed) => stepsOfLife(planOf(seed)),
    play: async (seed, options) => ({ ...(await playLife(planOf(seed), options)), seed }),
    space: {
      schema: sequenceSchema,
      draw: planOf,
      play: playLife,
      hasOneStart: isOneRun,
      vary: (sequence, other, guidance, random) => variationOf(sequence, other, guidance, features, random),
    },
  };
  return {
    description,
    topology: { channels: NEIGHBOURS.map((name) => [name, VICTIM] as const) },
    world: world as World,
  };
}

const drawn = (description: string, others: readonly Feature[], ...fixed: Feature[]): ScenarioInput =>
  scenarioOf(description, (seed) => sequenceOf(seed, others, fixed), [...others, ...fixed]);

/** Every seed of this scenario plays the same sequence. */
export const scenarioOfSequence = (sequence: Sequence): ScenarioInput =>
  scenarioOf('One sequence', () => sequence, FEATURES, true);

export const hostileScenarios: Readonly<Record<string, ScenarioInput>> = {
  hostile: drawn('Honest nodes with any features on lose no more than they show as at risk, whoever cheats', FEATURES),
  'hostile-all': drawn(
    'The same, with all features on in every run',
    [],
    ...FEATURES.filter((each) => each !== 'old database'),
  ),
  'hostile-sales': drawn(
    'The same, with the smallest and largest sales that the nodes say they can receive',
    FEATURES,
    'sales',
  ),
  'hostile-channels': drawn('One node without features among dishonest peers, with fee spikes and few on-chain funds', [
    'crowd',
    'old database',
  ]),
  'hostile-faults': drawn(
    'The same, while the disk flips bits, bitcoind lags or rejects broadcasts, and a bug freezes a channel',
    ['crowd'],
    'faults',
  ),
  'hostile-hooks': scenarioOf(
    'The same, with a hook that hangs, crashes, answers twice and settles at the last moment',
    (seed) => sequenceOf(seed, FEATURES, [], true),
    FEATURES,
  ),
  'hostile-splices': drawn(
    'The same, with splices that peers stall, withhold and double-spend, amid reorgs and kills',
    [],
    'splices',
  ),
};
