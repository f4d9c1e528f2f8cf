/** Finds the scenario that a person names: a shipped one, a YAML or JSON file, or a module. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import { readDataFile } from '../../../adapters/files/data-file.ts';
import { userPath } from '../../../adapters/files/paths.ts';
import { InputError } from '../../../common/input/errors.ts';
import { fieldProblems } from '../../../common/input/field-problems.ts';
import { isMap } from '../../topology/fields.ts';
import { readTopology } from '../../topology/file.ts';
import { scenarioOfSequence } from '../hostile/scenario.ts';
import { sequenceSchema } from '../hostile/sequence.ts';
import { scenarioSchema } from './plan.ts';
import type { Scenario } from './scenario.ts';
import { shippedScenarios } from './shipped.ts';

const refusal = (message: string): InputError => new InputError('invalid_file', message);

/** Checks a scenario that code gives. Throws `InputError`, whose message calls it `name`. */
export function scenarioOf(input: unknown, name = 'the scenario'): Scenario {
  const result = scenarioSchema.safeParse(input);
  if (result.success) return result.data;
  throw refusal(
    fieldProblems(result.error)
      .map(({ text }) => `${name}: ${text}`)
      .join('\n'),
  );
}

/** A file with `moves` is one sequence of the hostile world. */
async function readScenario(path: string): Promise<Scenario> {
  const data = await readDataFile(path, z.unknown());
  if (isMap(data) && 'moves' in data) return scenarioOf(scenarioOfSequence(await readDataFile(path, sequenceSchema)));
  const complete = await withTopology(data, path);
  return readDataFile(
    path,
    z.preprocess(() => complete, scenarioSchema),
  );
}

/** Reads a topology that the scenario at `path` names by its file. That name counts from the scenario's folder. */
async function withTopology(scenario: unknown, path: string): Promise<unknown> {
  if (!isMap(scenario) || typeof scenario['topology'] !== 'string') return scenario;
  return { ...scenario, topology: await readTopology(userPath(scenario['topology'], [dirname(path), '.'])) };
}

export async function loadScenario(name: string): Promise<Scenario> {
  if (Object.hasOwn(shippedScenarios, name)) return scenarioOf(shippedScenarios[name], name);
  const path = userPath(name);
  if (!existsSync(path))
    throw refusal(`${name} is neither a file nor one of the scenarios ${Object.keys(shippedScenarios).join(', ')}`);
  if (!/\.[cm]?[jt]s$/.test(path)) return readScenario(path);
  const module = (await import(pathToFileURL(resolve(path)).href).catch((error: NodeJS.ErrnoException) => {
    const isTypeScript = error.code === 'ERR_UNKNOWN_FILE_EXTENSION';
    const why = isTypeScript ? 'this Node.js runs no TypeScript: use 22.18 or later, or a .mjs file' : error.message;
    throw refusal(`${name} cannot be loaded: ${why}`);
  })) as { readonly default?: unknown };
  if (module.default === undefined) throw refusal(`${name}: expected the scenario as its default export`);
  return scenarioOf(await withTopology(module.default, path), name);
}
