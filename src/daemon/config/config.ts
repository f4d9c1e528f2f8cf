/**
 * Reads the daemon's configuration. Flags come before environment variables, these before `runneld.toml`, and defaults
 * last.
 */
import { dirname, join } from 'node:path';
import { TomlError } from 'smol-toml';
import type { z } from 'zod';
import { userPath } from '../../adapters/files/paths.ts';
import { readTextFile } from '../../adapters/files/read-file.ts';
import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';
import { abridged } from '../../common/input/error-size.ts';
import { InputError } from '../../common/input/errors.ts';
import { readSetting } from '../../common/input/field-values.ts';
import { coldContradictions } from '../../features/cold/check-settings.ts';
import { ConfigError } from './error.ts';
import { adviceForKey, configKeys, keyNamed, type ConfigKey } from './keys.ts';
import { readPassphrase, type Passphrase } from './passphrase.ts';
import { publicContradictions } from './public-settings.ts';
import { configSchema } from './schema.ts';
import { parseToml, tomlFault } from './toml.ts';
import { torContradictions, withTorDefaults } from './tor-rules.ts';
import { inUsualForm, networkNamed, splitLogin, usualRpcPort } from './written-forms.ts';

/** The complete and valid configuration. Amounts are bigint, and paths absolute. */
export type Config = z.output<typeof configSchema> &
  Passphrase & {
    readonly dataDir: string;
    readonly chain: { readonly rpcUrl: string; readonly backend: 'p2p' | 'bitcoind' };
  };

export interface LoadedConfig {
  readonly config: Config;
  /** Oddities that are not errors. They belong in the log. */
  readonly warnings: readonly string[];
}

export { ConfigError };

export const CONFIG_FILE = 'runneld.toml';
const MAX_FILE_BYTES = 1024 * 1024;
const MAX_SHOWN_CHARACTERS = 300;

type Environment = Readonly<Record<string, string | undefined>>;

interface Entry {
  readonly value: unknown;
  readonly source: string;
}

/**
 * Loads and checks the configuration of the data folder `dataDir`. `flags` are by key name (`chain.rpc_url`), as text.
 * `options` are those of `openNode`, in the shape of the schema, and take the place of flags.
 * Throws `ConfigError` with all problems at once. A missing `runneld.toml` counts as an empty one.
 */
export function loadConfig(sources: {
  readonly dataDir: string;
  readonly flags?: Readonly<Record<string, string>>;
  readonly options?: Readonly<Record<string, unknown>>;
  /** The option of `openNode`, which takes the place of the variable and of `passphrase_file`. */
  readonly passphrase?: string | undefined;
  readonly environment?: Environment;
}): LoadedConfig {
  const { dataDir, flags = {}, options = {}, environment = {} } = sources;
  const problems: string[] = [];
  const fromFile = readConfigFile(join(dataDir, CONFIG_FILE), problems);
  const fromOptions = readOptions(options, problems);
  const entries = new Map<string, Entry>();
  for (const key of configKeys) {
    const entry =
      fromOptions.get(key.name) ?? fromFlag(key, flags) ?? fromEnvironment(key, environment) ?? fromFile.get(key.name);
    if (entry === undefined) continue;
    entries.set(key.name, entry);
    // Node.js has put U+FFFD in the place of bytes that are not UTF-8.
    if ([entry.value].flat().some((item) => typeof item === 'string' && item.includes('\ufffd'))) {
      problems.push(
        `${key.name} (from ${entry.source}): expected UTF-8, got characters in another encoding, which cannot be read`,
      );
    }
  }

  const warnings = unknownVariables(environment);
  takeRpcLogin(entries, problems, warnings);

  const result = configSchema.safeParse(assemble(entries));
  // A value of the wrong type also breaks the limits that follow. Only the first problem of each value is told.
  const told = new Set<string>();
  for (const issue of result.error?.issues ?? []) {
    const place = issue.path.join('.');
    if (!told.has(place)) problems.push(describeIssue(issue, entries));
    told.add(place);
  }
  if (result.data === undefined || problems.length > 0) throw new ConfigError(problems);
  const isSet = (name: string): boolean => entries.has(name);
  const config = withTorDefaults(result.data, isSet);
  problems.push(...contradictions(config), ...torContradictions(config, isSet));
  problems.push(...publicContradictions(config.public, config.tower.only));
  problems.push(...coldContradictions(config.cold, config.network));
  if (sources.passphrase !== undefined && options.passphraseFile !== undefined)
    problems.push('passphrase and passphraseFile: expected one of these options, got both');
  const passphrase =
    sources.passphrase !== undefined
      ? { passphrase: sources.passphrase, formerPassphrase: undefined }
      : readPassphrase(config.passphraseFile, environment.RUNNEL_PASSPHRASE, { problems, warnings });
  if (problems.length > 0) throw new ConfigError(problems);
  const rpcUrl = config.chain.rpcUrl ?? `http://127.0.0.1:${usualRpcPort[config.network]}`;
  return {
    config: { ...config, ...passphrase, chain: { ...config.chain, rpcUrl, backend: backendOf(config) }, dataDir },
    warnings,
  };
}

/** Moves a login out of `chain.rpc_url` before anything can show or log that URL. */
function takeRpcLogin(entries: Map<string, Entry>, problems: string[], warnings: string[]): void {
  const { value, source = '' } = entries.get('chain.rpc_url') ?? {};
  if (typeof value !== 'string') return;
  const { url, user, password } = splitLogin(value);
  entries.set('chain.rpc_url', { value: url, source });
  const rivals = user === undefined ? [] : ['chain.rpc_cookie_file'].filter((name) => entries.has(name));
  for (const [name, part] of [
    ['chain.rpc_user', user],
    ['chain.rpc_password', password],
  ] as const) {
    if (part === undefined) continue;
    if ((entries.get(name)?.value ?? part) !== part) rivals.push(name);
    entries.set(name, { value: part, source });
  }
  if (rivals.length > 0)
    problems.push(
      `chain.rpc_url (from ${source}): it holds a login, and ${rivals.join(' and ')} gives another: remove one`,
    );
  if (password !== undefined && source.startsWith('--'))
    warnings.push(
      `every user of this machine can read the password in ${source}: move it to ${CONFIG_FILE} or a variable`,
    );
}

/** Whoever has configured a bitcoind keeps it. */
function backendOf({ chain, network }: z.output<typeof configSchema>): Config['chain']['backend'] {
  if (chain.backend !== undefined) return chain.backend;
  if ((chain.rpcUrl ?? chain.rpcCookieFile ?? chain.rpcUser) !== undefined) return 'bitcoind';
  return chain.peers.length > 0 || network === 'signet' || network === 'main' ? 'p2p' : 'bitcoind';
}

function readConfigFile(path: string, problems: string[]): Map<string, Entry> {
  const entries = new Map<string, Entry>();
  let table: Record<string, unknown>;
  let text = '';
  try {
    text = readTextFile(path, MAX_FILE_BYTES);
    table = parseToml(text);
  } catch (error) {
    if (error instanceof TomlError) problems.push(`${path} is not valid TOML: ${tomlFault(error, text)}`);
    else if (!(error instanceof InputError)) throw error;
    else if (error.details.reason !== 'ENOENT') problems.push(error.message);
    return entries;
  }
  const tables = new Set(configKeys.filter((key) => key.path.length > 1).map((key) => key.name.split('.')[0]));
  const put = (name: string, value: unknown): void => {
    const key = keyNamed(name);
    if (key === undefined) problems.push(`${name} (in ${path}): there is no such key; ${adviceForKey(name, value)}`);
    else if (entries.has(key.name)) problems.push(`${key.name} (in ${path}): it is given twice: remove one`);
    else entries.set(key.name, { value: fromTable(key, value, dirname(path)), source: path });
  };
  for (const [name, value] of Object.entries(table)) {
    if (!tables.has(name)) put(name, value);
    else if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      problems.push(`${name} (in ${path}): expected a table, [${name}], got ${show(value)}`);
    } else for (const [inner, innerValue] of Object.entries(value)) put(`${name}.${inner}`, innerValue);
  }
  return entries;
}

function readOptions(options: object, problems: string[], table: readonly string[] = []): Map<string, Entry> {
  const entries = new Map<string, Entry>();
  const keys = configKeys.filter(({ path }) => table.every((part, index) => path[index] === part));
  for (const [name, value] of Object.entries(options) as [string, unknown][]) {
    if (value === undefined) continue;
    const path = [...table, name];
    const option = path.join('.');
    const key = keys.find((each) => each.path[table.length] === name);
    if (key === undefined) {
      const names = new Set(keys.map((each) => each.path[table.length]));
      problems.push(`there is no option ${option}; the settings here are ${[...names].join(', ')}`);
    } else if (key.path.length === path.length) {
      entries.set(key.name, { value: fromTable(key, value, '.'), source: `the option ${option}` });
    } else if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      problems.push(`${option}: expected an object with settings such as ${key.path.at(-1)}, got ${show(value)}`);
    } else for (const [inner, entry] of readOptions(value, problems, path)) entries.set(inner, entry);
  }
  return entries;
}

/**
 * Completes a path in the file. It counts from the file's folder, or from the working directory if it is only there. A
 * list may be one text, as in a flag.
 */
function fromTable(key: ConfigKey, value: unknown, folder: string): unknown {
  if (key.type === 'list' && typeof value === 'string') return itemsOf(value);
  if (key.type !== 'file' || typeof value !== 'string' || value === '') return value;
  return userPath(value, [folder, '.']);
}

function fromFlag(key: ConfigKey, flags: Readonly<Record<string, string>>): Entry | undefined {
  const text = flags[key.name];
  if (text === undefined || key.flag === undefined) return undefined;
  return { value: fromText(key, text), source: key.flag };
}

function fromEnvironment(key: ConfigKey, environment: Environment): Entry | undefined {
  const text = environment[key.environment];
  // Shells and service files unset a variable by making it empty.
  if (text === undefined || text === '') return undefined;
  return { value: fromText(key, text), source: key.environment };
}

/** Converts the text of a flag or variable to the value that the file would hold. */
function fromText(key: ConfigKey, text: string): unknown {
  if (key.type === 'file' && text !== '') return userPath(text);
  if (key.type === 'list') return itemsOf(text);
  return key.type === 'number' && /^-?[0-9]{1,15}$/.test(text) ? Number(text) : text;
}

const itemsOf = (text: string): string[] => (text === '' ? [] : text.split(',').map((part) => part.trim()));

/**
 * Reads the words that stand for a whole list. A variable cannot give an empty list but by `none` or `[]`. With `all` a
 * flag or a variable can lift the file's list of the peers that may splice.
 */
function fromListWord(name: string, value: unknown): unknown {
  const [first, ...others] = [value].flat();
  const word = typeof first === 'string' && others.length === 0 ? first.trim().toLowerCase() : undefined;
  if (word === 'none' || word === '[]') return [];
  return word === 'all' && name === 'channel.splice_peers' ? undefined : value;
}

/** A value that cannot be read stays as it is. The schema then refuses it, and `problem` says why. */
function readEntry(
  { name, type, schema }: ConfigKey,
  given: unknown,
  entries: ReadonlyMap<string, Entry>,
): { value: unknown; problem?: string } {
  const valueOf = (other: string): unknown => entries.get(other)?.value;
  const bitcoinPort = (): number => BITCOIN_NETWORKS[networkNamed(String(valueOf('network'))) ?? 'regtest'].port;
  try {
    const value = type === 'list' ? fromListWord(name, given) : readSetting(name, schema, given);
    return { value: inUsualForm(name, value, { valueOf, bitcoinPort }) };
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    // The schema would take a multiaddr without a port.
    return { value: name === 'announce' ? null : given, problem: error.message };
  }
}

function assemble(entries: ReadonlyMap<string, Entry>): Record<string, unknown> {
  const config: Record<string, unknown> = {};
  for (const key of configKeys) {
    const [first = '', second] = key.path;
    const { value } = readEntry(key, entries.get(key.name)?.value, entries);
    if (second === undefined) config[first] = value;
    else config[first] = { ...(config[first] as object | undefined), [second]: value };
  }
  return config;
}

function describeIssue(issue: z.core.$ZodIssue, entries: ReadonlyMap<string, Entry>): string {
  const key = configKeys.find((candidate) => candidate.path.every((part, index) => issue.path[index] === part));
  const entry = key === undefined ? undefined : entries.get(key.name);
  if (key === undefined || entry === undefined) return `${issue.path.join('.')}: ${issue.message}`;
  const index = issue.path[key.path.length];
  const value = Array.isArray(entry.value) && typeof index === 'number' ? entry.value[index] : entry.value;
  const got = key.flag === undefined ? 'something else' : abridged(show(value), MAX_SHOWN_CHARACTERS);
  const problem = readEntry(key, value, entries).problem ?? issue.message;
  return `${key.name} (from ${entry.source}): ${problem}, got ${got}`;
}

function contradictions(config: z.output<typeof configSchema>): string[] {
  const problems: string[] = [];
  const { chain, channel, lightning, policy, remote } = config;
  if (chain.rpcCookieFile !== undefined && (chain.rpcUser !== undefined || chain.rpcPassword !== undefined)) {
    problems.push('chain.rpc_cookie_file: expected either a cookie file or rpc_user and rpc_password, got both');
  }
  if ((chain.rpcUser === undefined) !== (chain.rpcPassword === undefined)) {
    problems.push('chain.rpc_user and chain.rpc_password: expected both or neither, got one');
  }
  if (chain.backend === 'p2p' && config.network === 'regtest' && chain.peers.length === 0) {
    problems.push(
      'chain.peers: regtest has no DNS seeds, so specify a Bitcoin node, such as --chain-peers 127.0.0.1:18444',
    );
  }
  if (config.givenGraphFile !== undefined && config.network !== 'regtest')
    problems.push('given_graph_file: a made-up graph is for regtest only');
  if (config.sharedCluster && config.network !== 'regtest')
    problems.push('shared_cluster: this setting is for regtest only, since anybody can use any alias');
  if (chain.signetChallenge !== undefined && config.network !== 'signet') {
    problems.push('chain.signet_challenge: this setting applies only to signet, so remove it or set network to signet');
  }
  if (chain.signetBlockSeconds !== undefined && chain.signetChallenge === undefined) {
    problems.push(
      'chain.signet_block_seconds: this setting applies only to a custom signet, so remove it or set ' +
        'chain.signet_challenge',
    );
  }
  if (chain.peers.length > 0 && backendOf(config) === 'bitcoind') {
    problems.push('chain.peers: only the p2p backend uses them, so remove them or set chain.backend to p2p');
  }
  if ((remote.certificateFile === undefined) !== (remote.keyFile === undefined)) {
    problems.push('remote.certificate_file and remote.key_file: expected both or neither, got one');
  }
  if (config.postgres.url !== undefined && (config.tower.enabled || config.tower.only)) {
    problems.push(
      "postgres.url and tower: a tower's data is not replicated to PostgreSQL, so run the tower as a separate " +
        'daemon, with --tower-only',
    );
  }
  if (lightning.unlisted && lightning.announce.length > 0) {
    problems.push('lightning.announce and lightning.unlisted: expected at most one of them, got both');
  }
  const { followMinPpm, followMaxPpm } = policy;
  if ((followMinPpm === undefined) !== (followMaxPpm === undefined)) {
    problems.push('policy.follow_min_ppm and policy.follow_max_ppm: expected both or neither, got one');
  }
  if (followMinPpm !== undefined && followMaxPpm !== undefined && followMinPpm > followMaxPpm) {
    problems.push(`policy.follow_min_ppm: expected at most ${followMaxPpm} (follow_max_ppm), got ${followMinPpm}`);
  }
  if (channel.minFundingSat > channel.maxFundingSat) {
    problems.push(
      `channel.min_funding_sat: expected at most ${channel.maxFundingSat} (max_funding_sat), got ${channel.minFundingSat}`,
    );
  }
  return problems;
}

/**
 * Returns the unknown variables. They only give a warning, since Runnel's other programs have variables of their own.
 */
function unknownVariables(environment: Environment): string[] {
  const known = new Set([
    ...configKeys.map((key) => key.environment),
    'RUNNEL_DIR',
    'RUNNEL_PASSPHRASE',
    'RUNNEL_BITCOIND',
    'RUNNEL_POSTGRES_BIN',
    'RUNNEL_CLUSTER',
    'RUNNEL_HOST',
    'RUNNEL_TOKEN',
    'RUNNEL_TOKEN_FILE',
    'RUNNEL_FINGERPRINT',
    'RUNNEL_CERTIFICATE',
  ]);
  return Object.keys(environment)
    .filter((name) => name.startsWith('RUNNEL_') && !known.has(name))
    .map(
      (name) => `the environment variable ${name} is unknown and has no effect (runneld --help lists all variables)`,
    );
}

/** Shows a wrong value, but neither a table nor the login in a URL: a slip may have put a password there. */
function show(value: unknown): string {
  if (value === undefined || value === null) return 'nothing';
  if (Array.isArray(value)) return `[${value.map(show).join(', ')}]`;
  if (typeof value === 'object' && !(value instanceof Date)) return 'a table';
  if (typeof value === 'string') return JSON.stringify(value.replace(/\/\/.*@/s, '//…@'));
  return String(value);
}
