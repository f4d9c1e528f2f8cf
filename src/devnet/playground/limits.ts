/** States the playground's limits, and checks a stranger's link against them before anything runs. */
import { z } from 'zod';
import { ApiError } from '../../api/errors.ts';
import type { Step } from './contract.ts';

export const MAX_NODES = 20;
export const MAX_HEIGHT = 20_000;
export const MAX_STEPS = 2_000;
/** A link reaches this far on the timeline: a day of four nodes at rest, or some thousand payments. */
export const MAX_TIMERS = 500_000;
/** The path and the body of a step have at most so many characters each. */
export const MAX_TEXT = 65_536;
const MAX_SEED = 200;

const text = z.string().max(MAX_TEXT);
const place = z.strictObject({ at: z.int().min(0), check: z.string().max(64).optional() });
const request = place.extend({ method: z.enum(['GET', 'POST', 'DELETE']), path: text, body: text.optional() });
const stepSchema = z.union([request, place]);

const badLink = (why: string): ApiError =>
  new ApiError('invalid', 'invalid_link', `This link cannot be replayed: ${why}.`);

/** Returns the steps of a link. Throws `ApiError`. */
export function checkedLink(seed: unknown, steps: unknown = []): Step[] {
  if (typeof seed !== 'string' || seed.length > MAX_SEED)
    throw badLink(`its seed is not a string of at most ${MAX_SEED} characters`);
  if (!Array.isArray(steps)) throw badLink('it holds no list of steps');
  if (steps.length > MAX_STEPS) throw badLink(`it has ${steps.length} steps, and the limit is ${MAX_STEPS}`);
  let at = 0;
  return steps.map((given: unknown, index) => {
    const step = stepSchema.safeParse(given).data;
    if (step === undefined) throw badLink(`step ${index + 1} is damaged`);
    if (step.at < at) throw badLink(`step ${index + 1} is earlier than the one before it`);
    if (step.at > MAX_TIMERS) throw badLink(`step ${index + 1} lies beyond the limit of ${MAX_TIMERS} timers`);
    ({ at } = step);
    return step;
  });
}

export const notInPlayground = (what: string): ApiError =>
  new ApiError('refused', 'not_in_playground', `the playground cannot ${what}`, {
    hint: 'install Runnel, and start a cluster for that',
  });

export const playgroundFull = (limit: string): ApiError =>
  new ApiError('refused', 'playground_full', `a playground has at most ${limit}`, { hint: 'start a new one' });
