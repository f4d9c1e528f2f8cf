/** Declares what a step of a scenario is: plain data that a seed draws before the run, and code that acts on it. */
import type { z } from 'zod';
import type { Input, Output } from '../../../features/all/contract.ts';
import type { Seeded } from '../seeded.ts';
import type { MeshNode } from '../simulated/node.ts';
import type { TestMesh } from '../test-mesh.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface Step {
  /** The name of the step's kind. */
  readonly kind: string;
  readonly fields: Fields;
  /** The next step begins this much later, whether this one has ended or not. */
  readonly pauseMs: number;
}

export type Pair = readonly [a: string, b: string];

/** A step is drawn from these alone. It never sees the mesh, so it stays the same when others are left out. */
export interface Dice {
  readonly random: Seeded;
  readonly nodes: readonly string[];
  /** The ends of the topology's channels, and of those that earlier steps open. */
  readonly pairs: readonly Pair[];
  readonly earlier: readonly Step[];
}

/** The methods of a node's API that steps use. */
export type StepApi = { [Name in StepMethod]: (input: Input<Name>) => Promise<Output<Name>> };

type StepMethod =
  | 'invoice'
  | 'holdinvoice'
  | 'settleinvoice'
  | 'cancelinvoice'
  | 'invoices'
  | 'pay'
  | 'keysend'
  | 'probe'
  | 'route'
  | 'sendroute'
  | 'rebalance'
  | 'label'
  | 'payments'
  | 'channels'
  | 'connect'
  | 'open'
  | 'close'
  | 'pending'
  | 'bumpfee'
  | 'setpolicy';

/** Steps act on a stage: a mesh in this process, or one of processes. */
export interface Stage {
  readonly mesh: TestMesh;
  /** Returns a node's API. In one process it answers at once, so that the next step can meet its work half done. */
  api(node: string): StepApi;
  /** Starts a node unless it runs. */
  start(node: string): Promise<void>;
  /** Connects a node with a peer. */
  connect(node: string, peer: string): Promise<void>;
  /** Returns a node's insides. Only kinds with `needsOneProcess` may ask. */
  simulated(node: string): MeshNode;
}

export interface StepKind<Schema extends z.ZodType<object> = z.ZodType<Fields>> {
  /** Checks the fields of a step. Without it, all fields are taken. */
  readonly schema?: Schema;
  /** Draws the fields that the scenario leaves out. */
  draw?(dice: Dice): z.input<Schema>;
  /** A rejection with `ApiError` is a refusal, which goes into the story. Any other error fails the seed. */
  run(stage: Stage, fields: z.output<Schema>): unknown;
  /** Real processes cannot do this step. */
  readonly needsOneProcess?: boolean;
  /** On processes too, the next step does not wait for this one. */
  readonly isUnattended?: boolean;
}

/** Checks a kind's functions against its schema, and returns it as the tables hold it. */
export const stepKind = <Schema extends z.ZodType<object>>(kind: StepKind<Schema> & { schema: Schema }): StepKind =>
  kind as unknown as StepKind;

export const anyNode = ({ random, nodes }: Dice): { node: string } => ({ node: random.pick(nodes) });

export function anyTwo({ random, nodes }: Dice): { from: string; to: string } {
  const [from = '', to = from] = random.shuffled(nodes);
  return { from, to };
}

/** Draws the ends of a channel, in either order. */
export function anyPeers(dice: Dice): { a: string; b: string } {
  const { random, pairs } = dice;
  const [a = '', b = a] = random.shuffled(pairs.length === 0 ? dice.nodes : random.pick(pairs));
  return { a, b };
}

/** Draws the fields of an earlier step of this kind, for the step that undoes it. */
export function anyEarlier({ random, earlier }: Dice, kind: string): Fields | undefined {
  const steps = earlier.filter((step) => step.kind === kind);
  return steps.length === 0 ? undefined : random.pick(steps.slice(-2)).fields;
}

/** Returns the nodes that these steps tell to keep HTLCs. */
export const holdersOf = (steps: readonly Step[]): string[] => [
  ...new Set(steps.filter(({ kind }) => kind === 'hold').map(({ fields }) => String(fields['node']))),
];

export function stepText({ kind, fields }: Step): string {
  const text = (value: unknown): string =>
    typeof value === 'object' ? JSON.stringify(value, plainAmounts) : String(value);
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return [kind, ...given.map(([key, value]) => `${key}=${text(value)}`)].join(' ');
}

export const plainAmounts = (_key: string, value: unknown): unknown =>
  typeof value === 'bigint' ? String(value) : value;
