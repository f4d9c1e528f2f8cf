/** Names the ways in which a node's API can fail an app, and draws them by seed. */
import { z } from 'zod';
import { RunnelError } from '../../../../protocols/errors.ts';
import { fields, nodeName } from '../../topology/fields.ts';
import { Seeded } from '../seeded.ts';

const CALL_FAULTS = ['lostRequest', 'lostAnswer', 'restart', 'stuckPayment'] as const;
const EVENT_FAULTS = ['repeatedEvent', 'lateEvent', 'brokenStream'] as const;
const FAULTS = [...CALL_FAULTS, ...EVENT_FAULTS];
export type Fault = (typeof FAULTS)[number];

/** One kind of call fails at most this often in a row, so that an app which tries three times gets through. */
const MAX_FAULTS_IN_A_ROW = 2;

export interface UnreliableOptions {
  /** The same seed gives the same faults. */
  readonly seed: string;
  /** Only these nodes fail. By default all do. */
  readonly nodes?: readonly string[];
  /** Only these faults happen. By default all do. */
  readonly faults?: readonly Fault[];
  /** This many of 100 calls and events meet a fault. The default is 25. */
  readonly percent?: number;
}

/** A seed alone stands for the options with this seed. */
export type Unreliable = string | UnreliableOptions;

const optionsSchema = fields('this option', {
  seed: z.string({ error: 'expected a text' }).min(1, { error: 'expected a text that is not empty' }),
  nodes: z.array(nodeName).optional(),
  faults: z.array(z.enum(FAULTS)).default(FAULTS),
  percent: z.number().min(0).max(100).default(25),
});
export type FaultPlan = z.output<typeof optionsSchema>;

/** Fills in the defaults. Throws `RunnelError` (`invalid_unreliable`) for options that are wrong. */
export function planOf(unreliable: Unreliable): FaultPlan {
  const { data, error } = optionsSchema.safeParse(typeof unreliable === 'object' ? unreliable : { seed: unreliable });
  if (data !== undefined) return data;
  const problems = error.issues.map(({ path, message }) => `${['unreliable', ...path].join('.')}: ${message}`);
  throw new RunnelError('invalid_unreliable', problems.join('; '));
}

/**
 * Draws the faults of one node. Each kind of call or event has a generator of its own, so that the third `pay` meets
 * the same fault however many other calls came before it.
 */
export class FaultDice {
  readonly #plan: FaultPlan;
  readonly #root: Seeded;
  readonly #kinds = new Map<string, { readonly random: Seeded; inARow: number }>();

  constructor(plan: FaultPlan, purpose: string) {
    this.#plan = plan;
    this.#root = new Seeded(plan.seed).fork(purpose);
  }

  /** Returns one of the faults that are possible for the next call or event of this kind, or undefined for none. */
  draw(kind: string, possible: readonly Fault[]): Fault | undefined {
    const state = this.#kinds.get(kind) ?? { random: this.#root.fork(kind), inARow: 0 };
    this.#kinds.set(kind, state);
    const allowed = possible.filter((fault) => this.#plan.faults.includes(fault));
    const isDue = allowed.length > 0 && state.random.chance(this.#plan.percent);
    const fault = isDue && state.inARow < MAX_FAULTS_IN_A_ROW ? state.random.pick(allowed) : undefined;
    state.inARow = fault === undefined ? 0 : state.inARow + 1;
    return fault;
  }
}
