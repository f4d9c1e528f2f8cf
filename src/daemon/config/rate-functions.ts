/** Lets an app put functions among the sources of exchange rates. This file loads no schemas. */
import type { z } from 'zod';
import type { RateAnswer, RateSource } from '../../lightning/rates/rate.ts';
import type { rateSettings } from './rate-settings.ts';

type Rate = number | string | bigint;
type Answer = Rate | { readonly rate: Rate; readonly time?: Date | number | string } | undefined;

/** Returns what one bitcoin costs in a currency such as `USD`, or undefined if it does not know. */
export type RateFunction = (currency: string) => Answer | Promise<Answer>;

type Settings = z.input<typeof rateSettings>;

/** The settings `rates`, whose sources may be functions too. */
export interface RateOptions extends Omit<Settings, 'sources' | 'bounds'> {
  readonly sources?: readonly (string | RateFunction)[] | undefined;
  readonly bounds?: readonly string[] | undefined;
}

/** Takes the functions out of the options. What is left is not checked yet. */
export function splitRateOptions(options: RateOptions | undefined): {
  settings: Settings | undefined;
  functions: RateFunction[];
} {
  if (!Array.isArray(options?.sources)) return { settings: options as Settings | undefined, functions: [] };
  const sources: readonly (string | RateFunction)[] = options.sources;
  return {
    settings: { ...(options as Settings), sources: sources.filter((source) => typeof source !== 'function') },
    functions: sources.filter((source) => typeof source === 'function'),
  };
}

export async function callRateFunction(rateOf: RateFunction | undefined, currency: string): Promise<RateAnswer> {
  const answer = await rateOf?.(currency);
  return typeof answer === 'object' && answer !== null ? { rate: answer.rate, time: answer.time } : { rate: answer };
}

/** Makes a source for each of so many functions, which `call` finds by their index. */
export const functionSources = (
  length: number,
  call: (index: number, currency: string, signal: AbortSignal) => Promise<RateAnswer>,
): RateSource[] =>
  Array.from({ length }, (_, index) => ({
    name: length === 1 ? 'function' : `function ${index + 1}`,
    ask: (currency, signal) => call(index, currency, signal),
  }));
