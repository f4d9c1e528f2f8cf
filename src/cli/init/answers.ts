/** Reads the answers to `runnel init` as people type them. Each function throws `InputError` with what it expected. */
import type { z } from 'zod';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { userPath } from '../../adapters/files/paths.ts';
import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';
import { pastedWord, trimmed, withoutInvisible } from '../../common/input/clean.ts';
import { InputError } from '../../common/input/errors.ts';
import { configSchema } from '../../daemon/config/schema.ts';
import {
  networkNamed,
  splitLogin,
  withPort,
  type Network,
  type UrlWithLogin,
} from '../../daemon/config/written-forms.ts';

export type Backend = 'p2p' | 'bitcoind';

const wrong = (message: string): InputError => new InputError('invalid_answer', message);

/** Leaves out case, quotes and the marks of a list, as in `2)` or `Signet.` */
const plain = (text: string): string => trimmed(pastedWord(text.normalize('NFKC')), '.()[]').toLowerCase();

/** The question numbers the first three. */
const NETWORK_CHOICES: readonly Network[] = ['signet', 'main', 'regtest', 'testnet4', 'test'];
/** The number is the choice's place in the question. */
const BACKEND_NAMES: Readonly<Record<Backend, RegExp>> = {
  p2p: /^(1|p2p|light( node)?|neutrino)$/,
  bitcoind: /^(2|bitcoind|(bitcoin )?(core|knots)|full( node)?)$/,
};

export function readNetwork(text: string): Network {
  const word = plain(text);
  const network = /^[1-3]$/.test(word) ? NETWORK_CHOICES[Number(word) - 1] : networkNamed(word);
  if (network === undefined) throw wrong(`expected one of ${NETWORK_CHOICES.join(', ')}`);
  return network;
}

export function readBackend(text: string): Backend {
  const choices = Object.keys(BACKEND_NAMES) as Backend[];
  const found = choices.find((choice) => BACKEND_NAMES[choice].test(plain(text)));
  if (found === undefined) throw wrong(`expected one of ${choices.join(', ')}`);
  return found;
}

function checked<Value>(schema: z.ZodType<Value>, value: unknown): Value {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  throw wrong(result.error.issues[0]?.message ?? 'expected something else');
}

/** Takes away the quotes that a terminal or a person puts around a whole answer, and leaves other quotes alone. */
const unquoted = (text: string): string => text.trim().replace(/^["'“„‘](.*)["'”“’]$/, '$1');

/** Returns undefined for no name. The node then announces the first characters of its id. */
export function readAlias(text: string): string | undefined {
  const alias = unquoted(text.normalize('NFC'));
  if (/[\p{Cc}\ufffd]/u.test(alias)) throw wrong('expected a name in UTF-8, without control characters');
  return checked(configSchema.shape.alias, alias) || undefined;
}

/** A peer without a port has the usual one of its network. */
export function readPeers(text: string, network: Network): string[] {
  const words = text
    .normalize('NFKC')
    .split(/[\s,;]+/)
    .map(pastedWord)
    .filter((word) => word !== '');
  const { port } = BITCOIN_NETWORKS[network];
  const expected = wrong(`expected host:port, such as 127.0.0.1:${port}`);
  const peers = words.map((word) => {
    const peer = withPort(word, port);
    if ((fromHostPort(peer)?.port ?? 0) === 0) throw expected;
    return peer;
  });
  if (peers.length === 0) throw expected;
  return checked(configSchema.shape.chain.shape.peers, peers);
}

export function readRpcUrl(text: string): UrlWithLogin {
  const { url: written, ...login } = splitLogin(pastedWord(text));
  const word = written.normalize('NFKC');
  const url = word.includes('://') ? word : `http://${word}`;
  checked(configSchema.shape.chain.shape.rpcUrl, url);
  if (!/:[0-9]+(\/|$)/.test(url)) throw wrong('expected an address with its port, such as 127.0.0.1:8332');
  return { url, ...login };
}

/** Returns an absolute path, since the daemon may be started in any folder. */
export function readPath(text: string): string {
  const path = unquoted(withoutInvisible(text));
  if (path === '') throw wrong('expected a path');
  return userPath(path);
}

/** Takes a word also with its number before it, and by its first four letters, which BIP 39 makes unique. */
export function isWord(text: string, word: string): boolean {
  const typed = plain(text).replace(/^[0-9]+[\s.:)-]*/, '');
  return typed === word || typed === word.slice(0, 4);
}
