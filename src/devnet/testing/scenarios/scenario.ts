/** Defines a scenario: a topology, what happens to it, and what must hold in the end. */
import { z } from 'zod';
import { integer } from '../../../api/fields.ts';
import { parseMilliseconds } from '../../../common/input/durations.ts';
import { asWritten, fields, nodeName, shortOrLong, withAnchors } from '../../topology/fields.ts';
import { topologySchema, type TopologyInput } from '../../topology/topology.ts';
import type { Seeded } from '../seeded.ts';
import type { TestMesh } from '../test-mesh.ts';
import type { Playable, Space } from './guided.ts';
import type { Outcome, PlayOptions } from './play.ts';
import type { Dice, Fields, Step, StepKind } from './step.ts';
import { shortFields } from './written-step.ts';

const MAX_STEPS = 10_000;
const MAX_PAUSE_MS = 3_600_000;

/** A check looks at the settled mesh. It throws, or returns a line for each thing that is wrong. */
export type Check = (mesh: TestMesh) => Promise<readonly string[] | void> | readonly string[] | void;

/** A scenario with a world of its own draws, plays and judges its seeds by itself, without a test mesh. */
export interface World<Sequence extends Playable = Playable> {
  stepsOf(seed: number): readonly Step[];
  play(seed: number, options: PlayOptions): Promise<Outcome>;
  /** All seeds play the same. */
  readonly isOneRun?: boolean;
  /** With this, `--search` can steer the world. */
  readonly space?: Space<Sequence>;
}

const isFunction = (input: unknown): boolean => typeof input === 'function';
const code = <Type>() => z.custom<Type>(isFunction, { error: 'expected a function, which only a module can give' });
const pauseMs = integer(0, MAX_PAUSE_MS).optional();
const delayMs = z.preprocess(
  (given: number | string) => (typeof given === 'string' ? parseMilliseconds(given) : given),
  integer(1, 10_000),
);

/** A whole number, which may be in quotes. `fields` reads these by itself, but not within a list or a choice of forms. */
const whole = (max: number) =>
  z.preprocess(
    (given: number | string) => (typeof given === 'string' && /^\s*[0-9]+\s*$/.test(given) ? Number(given) : given),
    integer(0, max),
  );

/** A number stands for itself, and `[least, most]` for one that the seed draws. */
const range = (most: number) =>
  shortOrLong(
    (input) => !Array.isArray(input),
    whole(most).transform((only): [number, number] => [only, only]),
    z
      .tuple([whole(most), whole(most)], { error: 'expected a number, or [min, max]' })
      .refine(([least, greatest]) => least <= greatest, { error: 'expected the smaller number first' }),
  );

type WrittenStep = string | Readonly<Record<string, Fields | string | number | null>>;

/** Writes out the short forms `heal` and `kill: bob`. */
function longStep(input: WrittenStep, context: z.RefinementCtx): unknown {
  if (typeof input === 'string') return { [input]: {} };
  if (typeof input !== 'object' || input === null || Array.isArray(input)) return input;
  const entries = Object.entries(input).map(([kind, given]) => {
    const long = typeof given === 'object' ? given : shortFields(kind, given);
    if (typeof long === 'string') context.addIssue({ code: 'custom', path: [kind], message: long });
    return [kind, long];
  });
  return Object.fromEntries(entries);
}

const stepFields = asWritten(z.looseObject({ pauseMs }, { error: 'expected fields between { and }' }));

/** A step is written as `heal`, `kill: bob` or `pay: { from: alice }`. The seed draws the fields that are left out. */
const givenStep = z
  .preprocess(
    longStep,
    z.record(z.string(), stepFields.nullable(), { error: 'expected a step, such as pay: { from: alice, to: bob }' }),
  )
  .refine((step) => Object.keys(step).length === 1, { error: 'expected one kind of step, with its fields inside it' })
  .transform((step) => {
    const [kind = '', given] = Object.entries(step)[0] ?? [];
    return { kind, given: given ?? {} };
  });
export const givenSteps = z.array(givenStep, { error: 'expected a list of steps' }).max(MAX_STEPS);

const weight = whole(1_000_000);
const choice = shortOrLong(
  (input) => typeof input !== 'object',
  weight.transform((often) => ({ weight: often, atMost: undefined, pauseMs: undefined })),
  asWritten(z.looseObject({ weight, atMost: integer(0, MAX_STEPS).optional(), pauseMs })),
);
const choices = z
  .record(z.string(), choice, { error: 'expected a weight for each kind of step, such as pay: 10' })
  .default({});

export const scenarioFields = withAnchors(
  fields('a scenario', {
    description: z.string().optional(),
    topology: shortOrLong(isFunction, code<(random: Seeded) => TopologyInput>(), topologySchema),
    /** In one process, these nodes leave their keys to validating signers. */
    signers: z.array(nodeName).default([]),
    /** These steps come first, in their order. */
    steps: shortOrLong(isFunction, code<(dice: Dice) => z.input<typeof givenSteps>>(), givenSteps).default([]),
    /** The seed draws `length` more steps from these two, by their weights. */
    workload: choices,
    faults: choices,
    length: range(MAX_STEPS).default([15, 60]),
    /** The longest time that a message takes on a link without a shape. The seed picks one of a list. */
    maxDelayMs: z
      .union([delayMs, z.array(delayMs).min(1)], {
        error: 'expected 1 to 10000 milliseconds, or a list of such numbers',
      })
      .default(20),
    /** Nodes take a transaction for irrevocable at this depth. Less than their own 100 makes closes quicker. */
    finalityBlocks: integer(3, 100).default(100),
    expect: fields('what must hold', {
      /** No channel is closed by force, and no node raises an alarm. */
      calm: z.boolean().default(false),
      /** The nodes that run end their forced closes before those start again that are down after the last step. */
      closesAlone: z.boolean().default(false),
      /** At least this share of the payments succeeds. */
      paidPercent: integer(0, 100).default(0),
      /** The journals of every so many seeds are audited, which costs more than the run. 0 audits none. */
      auditEvery: integer(0, 1_000_000).default(10),
    }).prefault({}),
    stepKinds: z
      .record(
        z.string(),
        z.custom<StepKind>((kind) => isFunction((kind as Partial<StepKind> | null)?.run), {
          error: 'expected an object with the function run, which only a module can give',
        }),
      )
      .default({}),
    world: z
      .custom<World>((world) => isFunction((world as Partial<World> | null)?.play), {
        error: 'expected an object with the function play, which only a module can give',
      })
      .optional(),
    checks: z.record(z.string(), code<Check>()).default({}),
  }),
);

export type ScenarioInput = z.input<typeof scenarioFields>;
export type Scenario = z.output<typeof scenarioFields>;
