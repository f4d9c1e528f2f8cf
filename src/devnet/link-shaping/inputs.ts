/** Declares the inputs of the commands for links. Test meshes, control API, command line and files share them. */
import { z } from 'zod';
import { integer } from '../../api/fields.ts';
import { anyName as nodeName } from '../../common/input/names.ts';
import { MAX_DELAY_MS, MAX_KBPS, profileNames } from './shape.ts';

const share = 'expected a share from 0 to 1, such as 0.01 for one packet in a hundred';

export const shapeSchema = z.strictObject({
  latencyMs: integer(0, MAX_DELAY_MS),
  jitterMs: integer(0, MAX_DELAY_MS),
  stall: z.number({ error: share }).min(0, { error: share }).max(1, { error: share }),
  stallMs: integer(0, MAX_DELAY_MS),
  kbps: integer(0, MAX_KBPS),
});

export const profileSchema = z.enum(profileNames, { error: `expected one of the profiles ${profileNames.join(', ')}` });

/** The input of `linkAll`: a profile, and the figures that differ from it. */
export const shapeInput = shapeSchema.partial().extend({ profile: profileSchema.optional() });

/** A test or a file may give the name of a profile alone. */
export const shapeOrProfile = z.preprocess(
  (given) => (typeof given === 'string' ? { profile: given } : given),
  shapeInput,
);

const ends = { a: nodeName, b: nodeName };
const areTwo = ({ a, b }: { readonly a: string; readonly b: string }): boolean => a !== b;
const sameTwice = { error: 'expected two nodes, got the same twice', path: ['b'] };

export const linkInput = shapeInput.extend(ends).refine(areTwo, sameTwice);
export const cutInput = z.strictObject({ ...ends, oneWay: z.boolean().optional() }).refine(areTwo, sameTwice);
export const mendInput = z.strictObject(ends).refine(areTwo, sameTwice);

const group = z
  .array(nodeName, { error: 'expected a list of names, such as ["alice", "bob"]' })
  .min(1, { error: 'expected at least one node in each group' })
  .max(1_000);

export const partitionInput = z.strictObject({
  groups: z
    .array(group, { error: 'expected lists of names, such as [["alice", "bob"], ["carol"]]' })
    .min(1, { error: 'expected at least one group of nodes' })
    .max(1_000)
    .superRefine((groups, context) => {
      const seen = new Set<string>();
      const twice = groups.flat().find((name) => seen.size === seen.add(name).size);
      if (twice !== undefined) context.addIssue(`expected each node in one group, got ${twice} twice`);
    }),
});

/** A link as the meshes show it. A field is left out where it has nothing to say. */
export const linkSchema = z.object({
  ...ends,
  isCut: z.boolean(),
  /** The ends whose bytes a one-way cut holds back. */
  muted: z.array(nodeName).optional(),
  shape: shapeSchema.optional(),
});
export type LinkView = z.output<typeof linkSchema>;
