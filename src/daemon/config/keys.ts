/** Derives the names of each setting from the schema: in the file, in the environment and on the command line. */
import { z } from 'zod';
import { configSchema } from './schema.ts';
import { file } from './values.ts';

/** Keys that have no flag, since every user of the machine can read a program's flags. */
const secretKeys = new Set([
  'chain.rpcPassword',
  'tor.password',
  'postgres.url',
  'cold.descriptor',
  'liquidity.providerTokens',
]);

export interface ConfigKey {
  /** The path in the config object, such as `apiPort` or `chain.rpcUrl`. */
  readonly path: readonly string[];
  /** The name in the file, such as `api_port` or `chain.rpc_url`. */
  readonly name: string;
  readonly environment: string;
  /** The flag on the command line. Secrets have none. */
  readonly flag: string | undefined;
  readonly type: 'text' | 'number' | 'list' | 'file' | 'switch';
  readonly help: string;
  /** The heading above the key in the help. */
  readonly topic: string;
  readonly default: unknown;
}

const words = (text: string): string[] => text.split(/(?=[A-Z])/).map((word) => word.toLowerCase());

function keyOf(path: readonly string[], schema: z.ZodType, topic = 'The node, the mesh and the API'): ConfigKey {
  const help = schema.description ?? '';
  let inner: unknown = schema;
  let defaultValue: unknown;
  while (inner instanceof z.ZodOptional || inner instanceof z.ZodDefault) {
    if (inner instanceof z.ZodDefault) defaultValue = inner.def.defaultValue;
    inner = inner.def.innerType;
  }
  // The switch of a whole table is named as the table: `--tower`.
  const all = path.filter((part) => part !== 'enabled').flatMap(words);
  return {
    path,
    name: path.map((part) => words(part).join('_')).join('.'),
    environment: `RUNNEL_${all.join('_').toUpperCase()}`,
    flag: secretKeys.has(path.join('.')) ? undefined : `--${all.join('-')}`,
    type: typeOf(inner),
    help,
    topic,
    default: defaultValue,
  };
}

function typeOf(schema: unknown): ConfigKey['type'] {
  if (schema === file) return 'file';
  if (schema instanceof z.ZodBoolean) return 'switch';
  return schema instanceof z.ZodArray ? 'list' : schema instanceof z.ZodNumber ? 'number' : 'text';
}

/** Every key, in the order of the schema. */
export const configKeys: readonly ConfigKey[] = Object.entries(configSchema.shape).flatMap(([key, schema]) =>
  schema instanceof z.ZodObject
    ? Object.entries(schema.shape).map(([inner, innerSchema]) =>
        keyOf([key, inner], innerSchema, `${schema.description}, [${key}] in the file`),
      )
    : [keyOf([key], schema)],
);
