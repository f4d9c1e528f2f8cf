/** The distributions from which the seed draws what a graph does not show, and the values that a test sets instead. */
import { z } from 'zod';
import { MAX_MSAT } from '../../../protocols/units.ts';
import { amount, fields } from '../topology/fields.ts';

/**
 * How a channel's funds are split. `uniform`: each share of the capacity is equally likely. `probed`: a share x has the
 * density 128 (1/256 + 9 (x - 1/2)^8), so half of all channels have any share, and half nearly all or nothing. LDK's
 * developers found that this fits the results of probing mainnet best (rust-lightning's pull request 3495).
 */
const distributions = ['probed', 'uniform', 'even'] as const;

const between = (min: number, max: number, what: string): z.ZodNumber =>
  z
    .number({ error: `expected ${what} from ${min} to ${max}` })
    .min(min)
    .max(max);
const share = between(0, 1, 'a share');
const [latencyMs, heldSeconds] = [between(0, 60_000, 'milliseconds'), between(0, 14 * 86_400, 'seconds')];

/** The two times are medians. Each draw is log-uniform, from a fifth of the median to five times the median. */
export const modelSchema = fields('a model', {
  balances: z.enum(distributions, { error: `expected ${distributions.join(', ')}` }).default('probed'),
  offlineShare: share.default(0.02),
  latencyMs: latencyMs.default(50),
  heldShare: share.default(0.001),
  heldSeconds: heldSeconds.default(60),
});
export type Model = z.output<typeof modelSchema>;
export type ModelInput = z.input<typeof modelSchema>;

/** The exact values for one node or channel. Those of a channel come before those of the node that it leads to. */
export const conditionsSchema = fields('a set of conditions', {
  offline: z.boolean({ error: 'expected true or false' }).optional(),
  latencyMs: latencyMs.optional(),
  heldShare: share.optional(),
  heldSeconds: heldSeconds.optional(),
});
export type Conditions = z.output<typeof conditionsSchema>;

export const someMsat = amount('msat', 1n, MAX_MSAT).optional();
const someNodes = z.array(z.string(), { error: 'expected a list of node ids' }).max(1_000).readonly().optional();

/** Payers and payees are drawn in proportion to their capacity, and amounts are log-uniform. */
export const demandSchema = fields('the traffic', {
  payments: between(1, 1_000_000, 'a whole number').int(),
  minAmountMsat: someMsat,
  maxAmountMsat: someMsat,
  payers: someNodes,
  payees: someNodes,
}).refine(({ minAmountMsat = 0n, maxAmountMsat = MAX_MSAT }) => minAmountMsat <= maxAmountMsat, {
  path: ['maxAmountMsat'],
  error: 'expected at least minAmountMsat',
});
export type DemandInput = z.input<typeof demandSchema>;
