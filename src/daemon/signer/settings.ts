/** Reads `signer.toml`. The signer takes its policy from this file alone: no flag, variable or request changes it. */
import { join } from 'node:path';
import { TomlError } from 'smol-toml';
import { z } from 'zod';
import { RunnelError } from '../../../protocols/errors.ts';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import { userPath } from '../../adapters/files/paths.ts';
import { readTextFile } from '../../adapters/files/read-file.ts';
import { amount, file, hostPort, integer } from '../../api/setting-values.ts';
import { parseDescriptor } from '../../bitcoin/cold/descriptor.ts';
import { camelCase, readSetting } from '../../common/input/field-values.ts';
import { defaultSignerPolicy as usual, type SignerPolicy } from '../../features/signer/rules.ts';
import { ConfigError } from '../config/error.ts';
import { parseToml, tomlFault } from '../config/toml.ts';
import { inUsualForm, networks, SIGNER_PORT, usualRpcPort, withPort } from '../config/written-forms.ts';

export const SETTINGS_FILE = 'signer.toml';
const sat = amount(0n, MAX_SATOSHIS);
const text = z.string({ error: 'expected text in quotes' });

const shape = {
  network: z.enum(networks, { error: `expected one of ${networks.join(', ')}` }),
  descriptor: text.describe("The watch-only descriptor of your own wallet, to which every channel's close pays"),
  listen: hostPort.default(`127.0.0.1:${SIGNER_PORT}`).describe('Where the node reaches the signer'),
  dailyLimitSat: sat.default(usual.dailyLimitSat).describe('The most that payments may cost in 24 hours'),
  dailyFeeLimitSat: sat
    .default(usual.dailyFeeLimitSat)
    .describe("The most that the wallet's transactions and cooperative closes may pay in fees in 24 hours"),
  dailyChannels: integer(0, 100_000)
    .default(usual.dailyChannels)
    .describe('The most channels that the node may open in 24 hours, and that its peers may open'),
  maxForwardsSat: sat
    .default(usual.maxForwardsSat)
    .describe('The most that forwards may have in flight without counting as payments'),
  maxCommitmentFeeSat: sat
    .default(usual.maxCommitmentFeeSat)
    .describe('The most that one commitment may leave to miners, as its fee and as dust HTLCs'),
  maxHtlcs: integer(1, 483)
    .default(usual.maxHtlcs)
    .describe('The most HTLCs that a new channel allows in each direction; each makes a force close more expensive'),
  minToSelfDelay: integer(6, 2_016)
    .default(usual.minToSelfDelay)
    .describe('The fewest blocks that the signer must have to punish a breach'),
  minDepth: integer(1, 144)
    .default(usual.minDepth)
    .describe('The confirmations after which the signer relies on a channel'),
  rpcUrl: z
    .url({ protocol: /^http$/, error: 'expected an http URL such as http://127.0.0.1:8332' })
    .refine((url) => !url.includes('@'), { error: 'expected a URL without a login: set rpc_user and rpc_password' })
    .optional(),
  rpcCookieFile: file.optional(),
  rpcUser: text.optional(),
  rpcPassword: text.optional(),
  signetChallenge: text.toLowerCase().optional(),
  passphraseFile: file.optional(),
  rescanFrom: integer(0, 2 ** 31).optional(),
};
const schema = z.object(shape);

export type SignerSettings = z.output<typeof schema> & { readonly rpcUrl: string };

/** The other settings include the password of bitcoind, and so must stay out of the signer's report. */
export const policyOf = (settings: SignerSettings): SignerPolicy =>
  Object.fromEntries(Object.entries(settings).filter(([key]) => key in usual)) as unknown as SignerPolicy;

const nameOf = (key: string): string => key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

/** Throws `ConfigError` with all problems at once. Relative paths count from `folder`. */
export function checkSignerSettings(given: object, folder: string, source: string): SignerSettings {
  const problems = new Map<string, string>();
  const values: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(given).filter(([, each]) => each !== undefined)) {
    const key = camelCase(name);
    const keys = Object.keys(shape);
    if (!keys.includes(key)) problems.set(key, `there is no such key; expected one of ${keys.map(nameOf).join(', ')}`);
    else if (key in values) problems.set(key, 'it is given twice: remove one');
    else values[key] = attempt(problems, key, () => valueOf(key as keyof typeof shape, value, folder));
  }
  const { data, error } = schema.safeParse(values);
  for (const { path, message } of error?.issues ?? [])
    if (!problems.has(String(path[0]))) problems.set(String(path[0]), message);
  if (data !== undefined) {
    attempt(problems, 'descriptor', () => parseDescriptor(data.descriptor, data.network));
    if ((data.rpcCookieFile === undefined) === (data.rpcUser === undefined || data.rpcPassword === undefined))
      problems.set('rpcCookieFile', "expected either bitcoind's cookie file, or rpc_user and rpc_password");
  }
  if (data === undefined || problems.size > 0)
    throw new ConfigError([...problems].map(([key, problem]) => `${nameOf(key)} (${source}): ${problem}`));
  return { ...data, rpcUrl: data.rpcUrl ?? `http://127.0.0.1:${usualRpcPort[data.network]}` };
}

function valueOf(key: keyof typeof shape, written: unknown, folder: string): unknown {
  const value = readSetting(key, shape[key], written);
  if (typeof value !== 'string') return value;
  if (key.endsWith('File')) return userPath(value, [folder, '.']);
  if (key === 'listen') return withPort(value, SIGNER_PORT);
  return inUsualForm(key === 'rpcUrl' ? 'chain.rpc_url' : key, value, { valueOf: () => {}, bitcoinPort: () => 0 });
}

function attempt(problems: Map<string, string>, key: string, read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    return void problems.set(key, error.message);
  }
}

export function readSignerSettings(folder: string): SignerSettings {
  const path = join(folder, SETTINGS_FILE);
  const written = readTextFile(path, 2 ** 20);
  try {
    return checkSignerSettings(parseToml(written), folder, `in ${path}`);
  } catch (error) {
    throw error instanceof TomlError
      ? new ConfigError([`${path} is not valid TOML: ${tomlFault(error, written)}`])
      : error;
  }
}

/** Writes out the whole policy with its explanations, so that the owner sees what there is to choose. */
export const settingsText = (settings: SignerSettings): string =>
  Object.entries(shape)
    .flatMap(([key, { description }]) => {
      const value = settings[key as keyof typeof shape];
      const line = `${nameOf(key)} = ${typeof value === 'string' ? JSON.stringify(value) : value}\n`;
      return value === undefined ? [] : description === undefined ? line : `\n# ${description}.\n${line}`;
    })
    .join('')
    .replace('\nrpc_url', '\n\nrpc_url');
