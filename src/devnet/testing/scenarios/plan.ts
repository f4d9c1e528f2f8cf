/** Turns a scenario and a seed into a list of plain steps, before anything runs. */
import { fieldProblems } from '../../../common/input/field-problems.ts';
import { camelCase } from '../../../common/input/field-values.ts';
import { checked, topologyOf, type Topology } from '../../topology/topology.ts';
import { MeshError } from '../mesh-error.ts';
import { Seeded } from '../seeded.ts';
import { givenSteps, scenarioFields, type Scenario } from './scenario.ts';
import type { Dice, Fields, Pair, Step, StepKind } from './step.ts';
import { stepKinds } from './steps/kinds.ts';
import { amountRange, NODE_FIELDS, spelledFields } from './written-step.ts';

export interface Plan {
  readonly seed: number;
  readonly topology: Topology;
  readonly maxDelayMs: number;
  readonly steps: readonly Step[];
}

/** A step is drawn this often at most, until it fits the nodes that the scenario names for it. */
const MAX_DRAWS = 200;

const refusal = (message: string): MeshError => new MeshError('invalid_scenario', message);

export function kindOf({ stepKinds: own }: Pick<Scenario, 'stepKinds'>, name: string): StepKind {
  const kinds = { ...stepKinds, ...own };
  const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined;
  if (kind === undefined) throw refusal(`no such step: expected one of ${Object.keys(kinds).join(', ')}`);
  return kind;
}

export function planOf(scenario: Scenario, seed: number): Plan {
  const random = new Seeded(`scenario ${seed}`);
  const topology = topologyFor(scenario, random);
  if (scenario.world !== undefined) return { seed, topology, maxDelayMs: 0, steps: scenario.world.stepsOf(seed) };
  const steps: Step[] = [];
  const dice = { ...diceOf(topology, random), earlier: steps };
  const add = (kind: string, given: Fields): void => {
    const step = drawStep(scenario, dice, kind, given);
    steps.push(step);
    if (step.kind === 'open') dice.pairs.push([String(step.fields['from']), String(step.fields['to'])]);
  };
  const first = typeof scenario.steps === 'function' ? checked(givenSteps, scenario.steps(dice)) : scenario.steps;
  for (const { kind, given } of first) add(kind, given);
  const choices = [...Object.entries(scenario.workload), ...Object.entries(scenario.faults)].map(
    ([kind, { weight, atMost = Infinity, ...given }]) => ({ kind, weight, left: atMost, given }),
  );
  for (let count = random.between(...scenario.length); count > 0; count--) {
    const open = choices.filter(({ left, weight }) => left > 0 && weight > 0);
    let roll = random.between(
      1,
      open.reduce((total, { weight }) => total + weight, 0),
    );
    const chosen = open.find(({ weight }) => (roll -= weight) <= 0);
    if (chosen === undefined) break;
    chosen.left -= 1;
    add(chosen.kind, chosen.given);
  }
  return { seed, topology, maxDelayMs: random.pick([scenario.maxDelayMs].flat()), steps };
}

const topologyFor = ({ topology }: Scenario, random: Seeded): Topology =>
  typeof topology === 'function' ? topologyOf(topology(random)) : topology;

const diceOf = ({ nodes, channels }: Topology, random: Seeded) => ({
  random,
  nodes: nodes.map(({ name }) => name),
  pairs: channels.map(({ from, to }): Pair => [from, to]),
  earlier: [],
});

/** Returns the values of a field that is written as `{ oneOf: [1, 6] }`. */
function optionsOf(value: unknown): readonly unknown[] | undefined {
  const options = (value as { readonly oneOf?: unknown } | null | undefined)?.oneOf;
  return Array.isArray(options) && options.length > 0 ? options : undefined;
}

function drawStep(scenario: Scenario, dice: Dice, spelling: string, { pauseMs, ...written }: Fields): Step {
  const name = Object.hasOwn(scenario.stepKinds, spelling) ? spelling : camelCase(spelling);
  const [kind, isOwn] = [kindOf(scenario, name), Object.hasOwn(scenario.stepKinds, name)];
  const picked = Object.fromEntries(
    Object.entries(written).map(([key, value]) => {
      const range = isOwn ? undefined : amountRange(key, value);
      if (range !== undefined) return [key, dice.random.between(Number(range[0]), Number(range[1]))];
      const options = optionsOf(value);
      return [key, options === undefined ? value : dice.random.pick(options)];
    }),
  );
  const given = isOwn ? picked : spelledFields(kind, picked);
  const named = NODE_FIELDS.filter((key) => typeof given[key] === 'string');
  const draw = (): Fields => (kind.draw?.(dice) ?? {}) as Fields;
  let drawn = draw();
  for (let left = MAX_DRAWS; left > 0 && named.some((key) => drawn[key] !== given[key]); left--) drawn = draw();
  const fields = checkedFields(kind, { ...drawn, ...given });
  // An address, as the faucet takes, is longer than any name.
  const names = NODE_FIELDS.flatMap((key) => [fields[key] ?? []].flat(2)).filter((each) => String(each).length <= 32);
  const stranger = names.find((each) => !dice.nodes.includes(String(each)));
  if (stranger !== undefined && !isOwn)
    throw refusal(`the topology has no node ${String(stranger)}: it has ${dice.nodes.join(', ')}`);
  // Steps mostly follow closely, and sometimes leave time for everything to calm down.
  const { random } = dice;
  const usualMs = random.chance(85) ? random.between(0, 300) : random.between(1_000, 20_000);
  return { kind: name, fields, pauseMs: typeof pauseMs === 'number' ? pauseMs : usualMs };
}

function checkedFields({ schema }: StepKind, fields: Fields): Fields {
  const result = schema?.safeParse(fields);
  if (result === undefined || result.success) return result?.data ?? fields;
  throw refusal(
    fieldProblems(result.error)
      .map(({ text }) => text)
      .join('; '),
  );
}

/** Checks a scenario, and each of its steps by drawing it once, so that no late seed meets a mistake in the file. */
export const scenarioSchema = scenarioFields.transform((scenario, context) => {
  const dice = diceOf(topologyFor(scenario, new Seeded('scenario 1')), new Seeded('check'));
  const attempt = (path: (string | number)[], kind: string, given: Fields): void => {
    const isOwn = Object.hasOwn(scenario.stepKinds, kind);
    try {
      drawStep(scenario, dice, kind, given);
      for (const [key, value] of Object.entries(given))
        for (const option of optionsOf(value) ?? (isOwn ? [] : amountRange(key, value)) ?? [])
          drawStep(scenario, dice, kind, { ...given, [key]: option });
    } catch (error) {
      if (!(error instanceof MeshError)) throw error;
      context.addIssue({ code: 'custom', path: [...path, kind], message: error.message });
    }
  };
  const first = typeof scenario.steps === 'function' ? [] : scenario.steps;
  for (const [index, { kind, given }] of first.entries()) attempt(['steps', index], kind, given);
  for (const list of ['workload', 'faults'] as const)
    for (const [kind, { weight: _, atMost: __, ...given }] of Object.entries(scenario[list]))
      attempt([list], kind, given);
  return scenario;
});
