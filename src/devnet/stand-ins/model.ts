/** The distributions from which the seed draws what a graph does not show, and the values that a test sets instead. */
import { z } from 'zod';
import { fields } from '../topology/fields.ts';

/**
 * How a channel's funds are split. `uniform`: each share of the capacity is equally likely. `probed`: a share x has the
 * density 128 (1/256 + 9 (x - 1/2)^8), so half of all channels have any share, and half nearly all or nothing. LDK's
 * developers found that this fits the results of probing mainnet best (rust-lightning's pull request 3495).
 */
export const balanceDistributions = ['probed', 'uniform', 'even'] as const;
export type BalanceDistribution = (typeof balanceDistributions)[number];

const between = (max: number, what: string) => {
  const error = `expected ${what} from 0 to ${max}`;
  return z.number({ error }).min(0, { error }).max(max, { error });
};
const share = between(1, 'a share');
const latencyMs = between(60_000, 'milliseconds');
const heldSeconds = between(14 * 86_400, 'seconds');

/** Latencies and hold times are log-uniform between their bounds. */
export const modelSchema = fields('a model', {
  balances: z.enum(balanceDistributions, { error: `expected ${balanceDistributions.join(', ')}` }).default('probed'),
  offlineShare: share.default(0.02),
  minLatencyMs: latencyMs.optional(),
  maxLatencyMs: latencyMs.optional(),
  heldShare: share.default(0.001),
  minHeldSeconds: heldSeconds.optional(),
  maxHeldSeconds: heldSeconds.optional(),
}).transform((model, context) => {
  const bounds = (key: string, [min, max]: (number | undefined)[], [usualMin, usualMax]: [number, number]) => {
    if (min !== undefined && max !== undefined && min > max)
      context.addIssue({ code: 'custom', path: [`max${key}`], message: `expected at least min${key}` });
    return [min ?? Math.min(usualMin, max ?? Infinity), max ?? Math.max(usualMax, min ?? 0)] as const;
  };
  const [minLatencyMs, maxLatencyMs] = bounds('LatencyMs', [model.minLatencyMs, model.maxLatencyMs], [10, 300]);
  const [minHeldSeconds, maxHeldSeconds] = bounds(
    'HeldSeconds',
    [model.minHeldSeconds, model.maxHeldSeconds],
    [10, 600],
  );
  return { ...model, minLatencyMs, maxLatencyMs, minHeldSeconds, maxHeldSeconds };
});
export type Model = z.output<typeof modelSchema>;
export type ModelInput = z.input<typeof modelSchema>;

/** The values for one node or channel. Those of a channel come before those of the node that it leads to. */
export const conditionsShape = {
  offline: z.boolean({ error: 'expected true or false' }).optional(),
  latencyMs: latencyMs.optional(),
  heldShare: share.optional(),
  heldSeconds: heldSeconds.optional(),
};
export const conditionsSchema = fields('the conditions', conditionsShape);
export type Conditions = z.output<typeof conditionsSchema>;
