/** Gives the option `rates` of `startMesh` to all nodes. */
import { sourcesOf } from '../../adapters/rates/sources.ts';
import { Dialer } from '../../adapters/tcp/dialer.ts';
import { configKeys } from '../../daemon/config/keys.ts';
import {
  callRateFunction,
  functionSources,
  splitRateOptions,
  type RateOptions,
} from '../../daemon/config/rate-functions.ts';
import { rateSettings } from '../../daemon/config/rate-settings.ts';
import type { RateSettings } from '../../lightning/rates/rate.ts';
import { MeshError } from './mesh-error.ts';

/** Returns the settings for nodes in this process. Throws `MeshError`. */
export function meshRates(options: RateOptions = {}): RateSettings {
  const { settings, functions } = splitRateOptions(options);
  const { data, error } = rateSettings.safeParse(settings);
  if (data === undefined) {
    const problems = error.issues.map(({ path, message }) => `${['rates', ...path].join('.')}: ${message}`);
    throw new MeshError('invalid_options', `${problems.join('; ')}. For example: { sources: ['fixed:100000usd'] }`);
  }
  const own = functionSources(functions.length, (index, currency) => callRateFunction(functions[index], currency));
  return { ...data, sources: [...sourcesOf(data.sources, new Dialer()), ...own] };
}

/** Returns the flags for nodes that are processes. Throws `MeshError` for a function. */
export function rateFlags(options: RateOptions = {}): string[] {
  if (splitRateOptions(options).functions.length > 0)
    throw new MeshError(
      'invalid_options',
      "rates.sources: a process cannot call a function: name a URL or 'fixed:100000usd'",
    );
  return configKeys.flatMap(({ path: [table, key], flag = '' }) => {
    const value = table === 'rates' ? options[key as keyof RateOptions] : undefined;
    return value === undefined ? [] : [flag, String(value)];
  });
}
