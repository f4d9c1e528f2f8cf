/** Derives the names of each setting from the schema: in the file, in the environment and on the command line. */
import { z } from 'zod';
import { file } from '../../api/setting-values.ts';
import { camelCase } from '../../common/input/field-values.ts';
import { configSchema } from './schema.ts';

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
  readonly schema: z.ZodType;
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
    schema,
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

const keysByPath: ReadonlyMap<string, ConfigKey> = new Map(configKeys.map((key) => [key.path.join('.'), key]));

/** Finds a key by its name in the file, in any spelling. */
export const keyNamed = (name: string): ConfigKey | undefined => keysByPath.get(camelCase(name));

const tableOf = (name: string): string => name.slice(0, Math.max(name.lastIndexOf('.'), 0));

/**
 * Says where a key belongs that the file has in the wrong place, or else which keys its table has. In TOML, a line at the
 * end of a file belongs to the last table, even if its key has a dot.
 */
export function adviceForKey(name: string, value: unknown): string {
  const [table, word] = [tableOf(name), camelCase(name.slice(name.lastIndexOf('.') + 1))];
  const [inner] = typeof value === 'object' && value !== null ? Object.keys(value) : [];
  const dotted = keyNamed(`${word}.${inner}`);
  const meant = dotted === undefined ? configKeys.filter(({ path }) => path.at(-1) === word) : [dotted];
  const places = meant.map((key) => (key.path.length > 1 ? `under [${key.path[0]}]` : 'above the first table'));
  if (meant[0] !== undefined) return `put ${meant[0].name.split('.').at(-1)} ${places.join(' or ')}`;
  const siblings = configKeys.filter((key) => tableOf(key.name) === table);
  return `expected one of ${siblings.map((key) => key.name).join(', ')}`;
}
